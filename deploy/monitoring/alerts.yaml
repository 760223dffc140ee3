# Alert rules for Prometheus: name this file in `rule_files`. The first expects the job to be called "orlop".
groups:
  - name: orlop
    rules:
      - alert: OrlopUnreachable
        expr: up{job="orlop"} == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "Orlop's metrics cannot be read at {{ $labels.instance }}"}
      - alert: OrlopNoLeader
        expr: orlop_cluster_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "No scheduler leads: containers run on, but nothing is changed or mended"}
      - alert: OrlopSchedulerDown
        expr: orlop_scheduler_up == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The scheduler on {{ $labels.scheduler }} is not heard"}
      - alert: OrlopElections
        expr: changes(orlop_log_term[15m]) > 3
        labels: {severity: warning}
        annotations: {summary: "The schedulers elect again and again: look at their disks and their network"}
      - alert: OrlopNodeDown
        expr: orlop_node_up == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "Node {{ $labels.node }} is down"}
      - alert: OrlopNodeWithoutFigures
        expr: orlop_node_scrape_success == 0 unless on (node) orlop_node_up == 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Node {{ $labels.node }} does not tell its figures in time"}
      - alert: OrlopNodeDiskFull
        expr: orlop_node_disk_free_bytes / orlop_node_disk_size_bytes < 0.1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Less than a tenth of the disk of {{ $labels.node }} is free"}
      - alert: OrlopNodeMemoryFull
        expr: orlop_node_memory_used_bytes / machine_memory_bytes > 0.95
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Node {{ $labels.node }} has almost no memory left"}
      - alert: OrlopServiceDown
        expr: orlop_service_replicas_ready == 0 and orlop_service_replicas_wanted > 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "No replica of {{ $labels.service }} is ready: orlop -p {{ $labels.app }} why"}
      - alert: OrlopServiceDegraded
        expr: (orlop_service_replicas_ready > 0) < orlop_service_replicas_wanted
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.service }} lacks replicas: orlop -p {{ $labels.app }} why"}
      - alert: OrlopUpdateFailed
        expr: orlop_service_update_failed == 1
        labels: {severity: warning}
        annotations: {summary: "The update of {{ $labels.service }} has failed: orlop -p {{ $labels.app }} why"}
      - alert: OrlopContainerRestarts
        expr: increase(orlop_container_restarts_total[15m]) > 3
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.name }} ends again and again"}
      - alert: OrlopContainerNearMemoryLimit
        expr: container_memory_working_set_bytes{id=~"/orlop/.+"} / (container_spec_memory_limit_bytes > 0) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.name }} has nearly all the memory that it may have"}
      - alert: OrlopCertificateEnds
        expr: orlop_route_certificate_end_time_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The certificate of {{ $labels.host }} has less than 14 days left: orlop route ls"}
      - alert: OrlopWebhookStuck
        expr: orlop_webhook_waiting > 0 and increase(orlop_webhook_delivered_total[10m]) == 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Webhook {{ $labels.webhook }} takes no events: orlop webhook ls"}
