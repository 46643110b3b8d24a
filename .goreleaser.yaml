# The archives and Debian packages of a release. This builds them into dist, and publishes nothing:
#
#   goreleaser release --snapshot --clean
version: 2
project_name: memberlist

# The tags of the nested modules, such as view/v0.2.0, are no versions of the command.
git:
  # On a later commit, this leaves them out.
  ignore_tags: ["*/*"]
  # On the tagged commit GoReleaser applies no pattern, and takes the first tag. This sorts the tags by their folder.
  tag_sort: "refname:rstrip=1"

before:
  hooks:
    - sh deploy/prepare.sh bin/package

builds:
  - main: ./cmd/memberlist
    env: [CGO_ENABLED=0]
    flags: [-trimpath]
    ldflags: ["-s -w -X github.com/swimguard/memberlist/internal/version.stamp=v{{ .Version }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
    targets:
      - linux_amd64
      - linux_arm64
      - linux_arm_7
      - darwin_amd64
      - darwin_arm64
      - freebsd_amd64
      - freebsd_arm64
      - windows_amd64
      - windows_arm64

# macOS quarantines an archive from a browser, and refuses to run its command. Users must download
# it with curl, or run "xattr -d com.apple.quarantine memberlist".
archives:
  - wrap_in_directory: true
    format_overrides:
      - {goos: windows, formats: [zip]}
    files:
      - src: README.md
      - src: CHANGELOG.md
      - src: LICENSE
      - src: THIRD_PARTY.md
      - {src: status/web/dist/licenses.txt, strip_parent: true}
      - {src: bin/package/completions/*, dst: completions}
      - src: deploy/memberlist.service
      - src: deploy/kubernetes.yaml
      - src: deploy/prometheus-rules.yml
      - src: deploy/grafana-dashboard.json

# The package has no link named serf, because /usr/bin/serf belongs to Serf's package.
# The package does not start the agent, but an upgrade restarts a running one. Its 00-key.json
# requires a key file, so users whose settings contain the key itself must delete it. A purge
# deletes /var/lib/memberlist, including the keys. Serf's package can stay installed.
nfpms:
  - formats: [deb]
    file_name_template: "{{ .ConventionalFileName }}"
    section: net
    maintainer: The memberlist authors <swimguard@users.noreply.github.com>
    homepage: https://github.com/swimguard/memberlist
    license: Apache-2.0
    description: |-
      agent for cluster membership and failure detection
      The agent tells which servers are alive, sends events and queries to them,
      runs handlers, and names the host, rack or link that is broken.
    dependencies: [ca-certificates, passwd]
    scripts:
      postinstall: deploy/debian/postinst
      preremove: deploy/debian/prerm
      postremove: deploy/debian/postrm
    contents:
      - {src: deploy/debian/00-key.json, dst: /etc/memberlist/00-key.json, type: config|noreplace}
      - {src: bin/package/memberlist.service, dst: /usr/lib/systemd/system/memberlist.service}
      - {src: bin/package/completions/memberlist.bash, dst: /usr/share/bash-completion/completions/memberlist}
      - {src: bin/package/completions/_memberlist, dst: /usr/share/zsh/vendor-completions/_memberlist}
      - {src: bin/package/completions/memberlist.fish, dst: /usr/share/fish/vendor_completions.d/memberlist.fish}
      - {src: deploy/prometheus-rules.yml, dst: /usr/share/memberlist/prometheus-rules.yml}
      - {src: deploy/grafana-dashboard.json, dst: /usr/share/memberlist/grafana-dashboard.json}
      - {src: LICENSE, dst: /usr/share/doc/memberlist/copyright}
      - {src: THIRD_PARTY.md, dst: /usr/share/doc/memberlist/THIRD_PARTY.md}
      - {src: status/web/dist/licenses.txt, dst: /usr/share/doc/memberlist/licenses.txt}

# CHANGELOG.md is written by hand.
changelog:
  disable: true

# The release goes to the repository of the remote origin.
release:
  prerelease: auto
  footer: "[What has changed](https://github.com/swimguard/memberlist/blob/{{ .Tag }}/CHANGELOG.md)"
