# For promtool test rules. Each rule has a case that must fire, and one that must not.
rule_files: [../../../../deploy/prometheus-rules.yml]
evaluation_interval: 10s
tests:
  - interval: 1m
    input_series:
      # c is cut off, and believes that a and b have failed. In the job "recent" a member has only just failed.
      - {series: 'memberlist_members{job="prod", instance="a", state="failed"}', values: 1x20}
      - {series: 'memberlist_members{job="prod", instance="b", state="failed"}', values: 1x20}
      - {series: 'memberlist_members{job="prod", instance="c", state="failed"}', values: 2x20}
      - {series: 'up{job="prod", instance="c"}', values: 0x20}
      - {series: 'memberlist_members{job="replaced", instance="a", state="failed"}', values: 0 1x19}
      - {series: 'up{job="replaced", instance="starting"}', values: _x17 0x3}
      - {series: 'memberlist_members{job="recent", instance="a", state="failed"}', values: 0x18 1 1}
      - {series: 'memberlist_trouble{job="prod", instance="a", kind="link", symptom="slow", where="eu | us"}', values: 1x20}
      - {series: 'memberlist_trouble{job="prod", instance="b", kind="link", symptom="slow", where="eu | us"}', values: 1x20}
      - {series: 'memberlist_trouble{job="prod", instance="a", kind="host", symptom="down", where="c"}', values: 1x20}
      - {series: 'memberlist_probes_total{job="prod", instance="a", result="first"}', values: 0+54x20}
      - {series: 'memberlist_probes_total{job="prod", instance="a", result="again"}', values: 0+6x20}
      - {series: 'memberlist_probes_total{job="prod", instance="b", result="first"}', values: 0+39x20}
      - {series: 'memberlist_probes_total{job="prod", instance="b", result="again"}', values: 0+1x20}
      - {series: 'memberlist_probes_total{job="prod", instance="b", result="none"}', values: 0+20x20}
      - {series: 'memberlist_health_score{job="prod", instance="a"}', values: 0x14 2 0x5}
      - {series: 'memberlist_health_score{job="prod", instance="c"}', values: 7x20}
      - {series: 'memberlist_problem{job="prod", instance="a", code="no-seed"}', values: 0x18 1 1}
      - {series: 'memberlist_problem{job="prod", instance="c", code="isolated"}', values: 1x20}
    alert_rule_test:
      - alertname: MemberlistProblem
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: prod, instance: c, code: isolated, severity: warning}
            exp_annotations: {summary: "c has the problem isolated. Its log has the remedy, or run there: memberlist info"}
      - alertname: MemberlistMembersFailed
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: prod, severity: warning}
            exp_annotations: {summary: "Failed members in prod: 1. Run: memberlist members -state failed"}
      - alertname: MemberlistTrouble
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: prod, kind: link, symptom: slow, where: "eu | us", severity: critical}
            exp_annotations: {summary: "link eu | us: slow. Run: memberlist map"}
      - alertname: MemberlistPacketLoss
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: prod, instance: a, severity: warning}
            exp_annotations: {summary: "a loses 10% of its pings. Run there: memberlist rtt"}
      - alertname: MemberlistUnhealthy
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: prod, instance: c, severity: warning}
            exp_annotations: {summary: "c is overloaded or badly connected. Run there: memberlist info"}
  - interval: 10s
    input_series:
      # b has been without a lease for 20 s, and c for 30 s.
      - {series: 'memberlist_view_lease_left{job="prod", instance="a"}', values: 2500x6}
      - {series: 'memberlist_view_lease_left{job="prod", instance="b"}', values: 2500x3 0x2}
      - {series: 'memberlist_view_lease_left{job="prod", instance="c"}', values: 2500x2 0x3}
    alert_rule_test:
      - alertname: MemberlistViewNoLease
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: prod, instance: c, severity: critical}
            exp_annotations: {summary: "c has no lease, so it cannot lead or hold a key. Run: memberlist view -agent URL"}
  - interval: 1m
    input_series:
      - {series: 'memberlist_view_voters_spare{job="prod", instance="a"}', values: 1x19 0x10}
      - {series: 'memberlist_view_voters_spare{job="recent", instance="a"}', values: 1x20 0x9}
      - {series: 'memberlist_view_voters_spare{job="cut", instance="a"}', values: 2x30}
      - {series: 'memberlist_view_voters_spare{job="cut", instance="b"}', values: -3x30}
      # In "new" the epochs met before the first scrape. In "old" they met long ago, and some scrapes failed since.
      - {series: 'memberlist_view_epochs{job="prod", instance="a", reason="met"}', values: 0x28 1 1}
      - {series: 'memberlist_view_epochs{job="new", instance="a", reason="met"}', values: _x29 1 1}
      - {series: 'memberlist_view_epochs{job="old", instance="a", reason="met"}', values: 0 1x4 _x12 1x12}
      - {series: 'memberlist_view_epochs{job="old", instance="a", reason="founded"}', values: 0x28 1 1}
      - {series: 'memberlist_view_epochs{job="old", instance="b", reason="met"}', values: _x29 0 0}
    alert_rule_test:
      - alertname: MemberlistViewNoSpareVoter
        eval_time: 30m
        exp_alerts:
          - exp_labels: {job: prod, severity: warning}
            exp_annotations: {summary: "prod has no voter to spare. Run: memberlist view -agent URL"}
      - alertname: MemberlistViewEpochsMet
        eval_time: 30m
        exp_alerts:
          - exp_labels: {job: prod, severity: critical}
            exp_annotations: {summary: "Two epochs ran at once in prod, so there may have been two leaders. Check what they wrote."}
          - exp_labels: {job: new, severity: critical}
            exp_annotations: {summary: "Two epochs ran at once in new, so there may have been two leaders. Check what they wrote."}
  - interval: 1m
    input_series:
      - {series: 'memberlist_view_idle_keys{job="prod", instance="a"}', values: 0x18 2 2}
      - {series: 'memberlist_view_idle_keys{job="prod", instance="stopping"}', values: 0x19 2}
      - {series: 'memberlist_view_overdue_jobs{job="prod", instance="a"}', values: 0x19 1}
      - {series: 'memberlist_view_roster_failing{job="prod", instance="a"}', values: 1x20}
      - {series: 'memberlist_view_roster_failing{job="prod", instance="b"}', values: 0x15 1x4}
      - {series: 'memberlist_view_leader{job="prod", instance="a"}', values: 0x20}
      - {series: 'memberlist_view_lease_left{job="prod", instance="a"}', values: 2500x20}
      - {series: 'memberlist_view_leader{job="led", instance="a"}', values: 1x20}
      - {series: 'memberlist_view_lease_left{job="led", instance="a"}', values: 2500x20}
    alert_rule_test:
      - alertname: MemberlistViewIdleKeys
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: prod, instance: a, severity: critical}
            exp_annotations: {summary: "a holds keys whose jobs no member runs. Run: memberlist view -agent URL"}
      - alertname: MemberlistViewOverdueJob
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: prod, instance: a, severity: warning}
            exp_annotations: {summary: "A cancelled job on a has outlasted Drain, and may run twice. Run: memberlist view -agent URL"}
      - alertname: MemberlistViewRosterFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: prod, instance: a, severity: warning}
            exp_annotations: {summary: "a cannot use its roster, so the group may not recover from a lost quorum. Run: memberlist view -agent URL"}
      - alertname: MemberlistViewNoLeader
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: prod, severity: critical}
            exp_annotations: {summary: "prod has a quorum but no leader. Are all members on standby?"}
