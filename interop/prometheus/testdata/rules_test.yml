# For promtool test rules. Each rule has a case that must fire, and one that must not.
rule_files: [../../../deploy/prometheus-rules.yml]
tests:
  - interval: 1m
    input_series:
      # c is cut off, and believes that a and b have failed. In the job "recent" a member has only just failed.
      - {series: 'memberlist_members{job="prod", instance="a", state="failed"}', values: 1x20}
      - {series: 'memberlist_members{job="prod", instance="b", state="failed"}', values: 1x20}
      - {series: 'memberlist_members{job="prod", instance="c", state="failed"}', values: 2x20}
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
    alert_rule_test:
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
