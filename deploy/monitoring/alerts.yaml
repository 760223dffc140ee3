# Alert rules for Prometheus: name this file in `rule_files`. The first expects the job to be called "orlop".
# Rules on orlop_problem_start_time_seconds read the list that `orlop status` shows.
groups:
  - name: orlop
    rules:
      - alert: OrlopUnreachable
        expr: up{job="orlop"} == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "Orlop's metrics cannot be read at {{ $labels.instance }}"}
      - alert: OrlopNoLeader
        expr: orlop_problem_start_time_seconds{code="cluster.no_leader"}
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The cluster has no leader: containers keep running, but nothing is changed or rescheduled"}
      - alert: OrlopSchedulerDown
        expr: label_replace(orlop_problem_start_time_seconds{code="scheduler.down"}, "scheduler", "$1", "node", "(.+)")
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The scheduler on {{ $labels.scheduler }} is unreachable"}
      - alert: OrlopElections
        expr: changes(orlop_log_term[15m]) > 3
        labels: {severity: warning}
        annotations: {summary: "The leader changes frequently: check the schedulers' disks and network"}
      - alert: OrlopNodeDown
        expr: orlop_problem_start_time_seconds{code="node.down"}
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "Node {{ $labels.node }} is down"}
      - alert: OrlopNodeWithoutFigures
        expr: orlop_node_scrape_success == 0 unless on (node) orlop_node_up == 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Node {{ $labels.node }} does not report its metrics in time"}
      - alert: OrlopNodeDiskFull
        # On a large disk the ratio warns long before Orlop reports a problem.
        expr: >-
          min without (code, severity) (orlop_problem_start_time_seconds{code=~"node.(disk|inodes)_(low|full)"})
          or orlop_node_disk_free_bytes / orlop_node_disk_size_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.node }} is full or nearly full: orlop system df"}
      - alert: OrlopNodeMemoryFull
        expr: orlop_node_memory_used_bytes / machine_memory_bytes > 0.95
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Node {{ $labels.node }} has almost no memory left"}
      - alert: OrlopServiceDown
        expr: orlop_problem_start_time_seconds{code="service.unavailable"}
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "No replica of {{ $labels.service }} is ready: orlop {{ with $labels.tenant }}--tenant {{ . }} {{ end }}-p {{ $labels.app }} why"}
      - alert: OrlopServiceDegraded
        expr: orlop_problem_start_time_seconds{code="service.degraded"}
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.service }} lacks replicas: orlop {{ with $labels.tenant }}--tenant {{ . }} {{ end }}-p {{ $labels.app }} why"}
      - alert: OrlopUpdateFailed
        expr: orlop_problem_start_time_seconds{code="rollout.failed"}
        labels: {severity: warning}
        annotations: {summary: "The update of {{ $labels.service }} has failed: orlop {{ with $labels.tenant }}--tenant {{ . }} {{ end }}-p {{ $labels.app }} why"}
      - alert: OrlopRouteErrors
        # A route's `error_threshold` sets the share.
        expr: orlop_problem_start_time_seconds{code="route.errors"}
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.service }} responds with 5xx: orlop {{ with $labels.tenant }}--tenant {{ . }} {{ end }}-p {{ $labels.app }} why"}
      # Every other problem, including those that later releases add, with the problem's own severity.
      - alert: OrlopProblem
        expr: orlop_problem_start_time_seconds{code!~"cluster.no_leader|(scheduler|node).down|node.(disk|inodes)_low|service.(unavailable|degraded)|rollout.failed|route.errors"}
        for: 2m
        annotations: {summary: "{{ $labels.code }} of {{ $labels.node }}{{ $labels.service }}: orlop status"}
      - alert: OrlopContainerRestarts
        expr: increase(orlop_container_restarts_total[15m]) > 3
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.name }} is in a crash loop"}
      - alert: OrlopContainerNearMemoryLimit
        expr: container_memory_working_set_bytes{id=~"/orlop/.+"} / (container_spec_memory_limit_bytes > 0) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.name }} is close to its memory limit"}
      - alert: OrlopCertificateEnds
        expr: orlop_route_certificate_end_time_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The certificate of {{ $labels.host }} has less than 14 days left: orlop route ls"}
      - alert: OrlopWebhookStuck
        expr: orlop_webhook_waiting > 0 and increase(orlop_webhook_delivered_total[10m]) == 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Webhook {{ $labels.webhook }} is failing: orlop webhook ls"}
