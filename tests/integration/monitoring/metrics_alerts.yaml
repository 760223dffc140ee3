# For `promtool test rules`: each alert is about what is bad or down, and about nothing that is good.
rule_files: [../../../deploy/monitoring/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="orlop",instance="good"}', values: 1x20}
      - {series: 'up{job="orlop",instance="bad"}', values: 0x20}
      - {series: 'orlop_log_term{instance="good"}', values: 2x10 3x9}
      - {series: 'orlop_log_term{instance="bad"}', values: 2+1x20}
      - {series: 'orlop_node_up{node="good"}', values: 1x20}
      - {series: 'orlop_node_up{node="bad"}', values: 1x20}
      - {series: 'orlop_node_up{node="down"}', values: 0x20}
      - {series: 'orlop_node_scrape_success{node="good"}', values: 1x20}
      - {series: 'orlop_node_scrape_success{node="bad"}', values: 0x20}
      - {series: 'orlop_node_scrape_success{node="down"}', values: 0x20}
      - {series: 'machine_memory_bytes{node="good"}', values: 100x20}
      - {series: 'machine_memory_bytes{node="bad"}', values: 100x20}
      - {series: 'orlop_node_memory_used_bytes{node="good"}', values: 94x20}
      - {series: 'orlop_node_memory_used_bytes{node="bad"}', values: 96x20}
      - {series: 'orlop_route_certificate_end_time_seconds{host="good"}', values: 1296000x20}
      - {series: 'orlop_route_certificate_end_time_seconds{host="bad"}', values: 1123200x20}
      - {series: 'orlop_container_restarts_total{name="good"}', values: 9x20}
      - {series: 'orlop_container_restarts_total{name="bad"}', values: 0+1x20}
      - {series: 'container_memory_working_set_bytes{id="/orlop/good",name="good"}', values: 80x20}
      - {series: 'container_memory_working_set_bytes{id="/orlop/unlimited",name="unlimited"}', values: 95x20}
      - {series: 'container_memory_working_set_bytes{id="/orlop/bad",name="bad"}', values: 95x20}
      - {series: 'container_spec_memory_limit_bytes{id="/orlop/good",name="good"}', values: 100x20}
      - {series: 'container_spec_memory_limit_bytes{id="/orlop/unlimited",name="unlimited"}', values: 0x20}
      - {series: 'container_spec_memory_limit_bytes{id="/orlop/bad",name="bad"}', values: 100x20}
      - {series: 'orlop_webhook_waiting{webhook="good"}', values: 3x20}
      - {series: 'orlop_webhook_waiting{webhook="idle"}', values: 0x20}
      - {series: 'orlop_webhook_waiting{webhook="bad"}', values: 3x20}
      - {series: 'orlop_webhook_delivered_total{webhook="good"}', values: 0+5x20}
      - {series: 'orlop_webhook_delivered_total{webhook="idle"}', values: 7x20}
      - {series: 'orlop_webhook_delivered_total{webhook="bad"}', values: 7x20}
      - {series: 'orlop_problem_start_time_seconds{code="cluster.no_leader",severity="critical",instance="bad"}', values: 1x20}
      - {series: 'orlop_problem_start_time_seconds{code="scheduler.down",severity="warning",node="bad"}', values: 1x20}
      - {series: 'orlop_problem_start_time_seconds{code="node.down",severity="critical",node="down"}', values: 1x20}
      - {series: 'orlop_problem_start_time_seconds{code="node.inodes_low",severity="warning",node="bad"}', values: 1x20}
      - {series: 'orlop_problem_start_time_seconds{code="node.disk_full",severity="critical",node="bad"}', values: 1x20}
      - {series: 'orlop_problem_start_time_seconds{code="service.unavailable",severity="critical",app="shop",service="down"}', values: 1x20}
      - {series: 'orlop_problem_start_time_seconds{code="service.degraded",severity="warning",app="shop",service="bad"}', values: 1x20}
      - {series: 'orlop_problem_start_time_seconds{code="rollout.failed",severity="warning",app="shop",service="bad"}', values: 1x20}
      - {series: 'orlop_problem_start_time_seconds{code="job.failed",severity="warning",app="shop",service="bad"}', values: 1x20}
      - {series: 'orlop_problem_start_time_seconds{code="route.errors",severity="critical",tenant="acme",app="shop",service="bad"}', values: 1x20}
    alert_rule_test:
      - alertname: OrlopRouteErrors
        eval_time: 20m
        exp_alerts:
          - exp_labels: {code: route.errors, severity: critical, tenant: acme, app: shop, service: bad}
            exp_annotations: {summary: "bad responds with 5xx: orlop --tenant acme -p shop why"}
      - alertname: OrlopProblem
        eval_time: 20m
        exp_alerts:
          - exp_labels: {code: node.disk_full, severity: critical, node: bad}
            exp_annotations: {summary: "node.disk_full of bad: orlop status"}
          - exp_labels: {code: job.failed, severity: warning, app: shop, service: bad}
            exp_annotations: {summary: "job.failed of bad: orlop status"}
      - alertname: OrlopUnreachable
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, job: orlop, instance: bad}
            exp_annotations: {summary: "Orlop's metrics cannot be read at bad"}
      - alertname: OrlopNoLeader
        eval_time: 20m
        exp_alerts:
          - exp_labels: {code: cluster.no_leader, severity: critical, instance: bad}
            exp_annotations: {summary: "The cluster has no leader: containers keep running, but nothing is changed or rescheduled"}
      - alertname: OrlopSchedulerDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {code: scheduler.down, severity: warning, node: bad, scheduler: bad}
            exp_annotations: {summary: "The scheduler on bad is unreachable"}
      - alertname: OrlopElections
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, instance: bad}
            exp_annotations: {summary: "The leader changes frequently: check the schedulers' disks and network"}
      - alertname: OrlopNodeDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {code: node.down, severity: critical, node: down}
            exp_annotations: {summary: "Node down is down"}
      - alertname: OrlopNodeWithoutFigures
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, node: bad}
            exp_annotations: {summary: "Node bad does not report its metrics in time"}
      - alertname: OrlopNodeDiskFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, node: bad}
            exp_annotations: {summary: "The disk of bad is full or nearly full: orlop system df"}
      - alertname: OrlopNodeMemoryFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, node: bad}
            exp_annotations: {summary: "Node bad has almost no memory left"}
      - alertname: OrlopServiceDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {code: service.unavailable, severity: critical, app: shop, service: down}
            exp_annotations: {summary: "No replica of down is ready: orlop -p shop why"}
      - alertname: OrlopServiceDegraded
        eval_time: 20m
        exp_alerts:
          - exp_labels: {code: service.degraded, severity: warning, app: shop, service: bad}
            exp_annotations: {summary: "bad lacks replicas: orlop -p shop why"}
      - alertname: OrlopUpdateFailed
        eval_time: 20m
        exp_alerts:
          - exp_labels: {code: rollout.failed, severity: warning, app: shop, service: bad}
            exp_annotations: {summary: "The update of bad has failed: orlop -p shop why"}
      - alertname: OrlopContainerRestarts
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, name: bad}
            exp_annotations: {summary: "bad is in a crash loop"}
      - alertname: OrlopContainerNearMemoryLimit
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, id: /orlop/bad, name: bad}
            exp_annotations: {summary: "bad is close to its memory limit"}
      - alertname: OrlopCertificateEnds
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, host: bad}
            exp_annotations: {summary: "The certificate of bad has less than 14 days left: orlop route ls"}
      - alertname: OrlopWebhookStuck
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, webhook: bad}
            exp_annotations: {summary: "Webhook bad is failing: orlop webhook ls"}
