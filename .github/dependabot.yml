version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]

  # Only security updates, to which the limit does not apply. Raise other versions in all modules together.
  - package-ecosystem: gomod
    directories: [/, /dropin, /dropin/serf, /test, /test/compat/consumers, /promcollector, /quictransport, /view]
    schedule:
      interval: weekly
    open-pull-requests-limit: 0
    groups:
      security: # one pull request, because the nested modules must follow the root
        applies-to: security-updates
        patterns: ["*"]
