// SPDX-License-Identifier: Apache-2.0
#include "metric_names.h"

#define ETH0 "interface=\"eth0\"" /* the sum of all interfaces */

static const struct exposition_column of_cluster[] = {
    {"orlop_cluster_has_leader", "gauge", "Whether the cluster has a leader.", .at = M_HAS_LEADER},
    {"orlop_log_term", "gauge", "Current Raft term. It increases with each election.",
     .at = M_TERM},
    {"orlop_log_applied_index", "gauge", "Index of the last applied Raft log entry.",
     .at = M_APPLIED},
    {0}};

static const struct exposition_column of_build[] = {
    {"orlop_build_info", "gauge", "Version of the responding scheduler.", .at = 0}, {0}};

static const struct exposition_column of_members[] = {
    {"orlop_scheduler_up", "gauge", "Whether the responding scheduler can reach this one.",
     .at = M_HEARD},
    {"orlop_scheduler_leader", "gauge", "Whether it is the leader.", .at = M_LEADS},
    {"orlop_scheduler_voter", "gauge", "Whether it is a Raft voter.", .at = M_VOTES},
    {0}};

static const struct exposition_column of_scheduler[] = {
    {"orlop_scheduler_cpu_seconds_total", "counter", "CPU time of the responding scheduler.",
     .at = M_CPU, .millionths = true},
    {"orlop_scheduler_resident_memory_bytes", "gauge", "Scheduler RSS.", .at = M_RESIDENT},
    {"orlop_plan_cpu_seconds", "histogram", "CPU time per planner run.", .at = M_WITHIN,
     .label = "le=\"0.0001\"", .suffix = "_bucket"},
    {"orlop_plan_cpu_seconds", NULL, NULL, .at = M_WITHIN + 1, .label = "le=\"0.001\"",
     .suffix = "_bucket"},
    {"orlop_plan_cpu_seconds", NULL, NULL, .at = M_WITHIN + 2, .label = "le=\"0.01\"",
     .suffix = "_bucket"},
    {"orlop_plan_cpu_seconds", NULL, NULL, .at = M_WITHIN + 3, .label = "le=\"0.1\"",
     .suffix = "_bucket"},
    {"orlop_plan_cpu_seconds", NULL, NULL, .at = M_WITHIN + 4, .label = "le=\"1\"",
     .suffix = "_bucket"},
    {"orlop_plan_cpu_seconds", NULL, NULL, .at = M_WITHIN + 5, .label = "le=\"10\"",
     .suffix = "_bucket"},
    {"orlop_plan_cpu_seconds", NULL, NULL, .at = M_PLANS, .label = "le=\"+Inf\"",
     .suffix = "_bucket"},
    {"orlop_plan_cpu_seconds", NULL, NULL, .at = M_PLANS_CPU, .millionths = true, .suffix = "_sum"},
    {"orlop_plan_cpu_seconds", NULL, NULL, .at = M_PLANS, .suffix = "_count"},
    {0}};

static const struct exposition_column of_webhooks[] = {
    {"orlop_webhook_delivered_total", "counter", "Events accepted by the receiver.",
     .at = M_DELIVERED},
    {"orlop_webhook_dropped_total", "counter", "Events dropped undelivered.", .at = M_DROPPED},
    {"orlop_webhook_waiting", "gauge", "Events in the queue.", .at = M_WAITING},
    {0}};

static const struct exposition_column of_syslog[] = {
    {"orlop_syslog_sending", "gauge", "1 if the node can send to the syslog server.",
     .at = M_SYSLOG_SENDING},
    {"orlop_syslog_sent_lines_total", "counter", "Log lines delivered to the syslog server.",
     .at = M_SYSLOG_SENT},
    {"orlop_syslog_dropped_lines_total", "counter", "Log lines deleted before they were sent.",
     .at = M_SYSLOG_DROPPED},
    {"orlop_syslog_dropped_uncounted", "gauge", "1 if further lines may have been lost uncounted.",
     .at = M_SYSLOG_DROPPED_MORE},
    {0}};

static const struct exposition_column of_backups[] = {
    {"orlop_backup_last_success_timestamp_seconds", "gauge",
     "When the last complete backup started; 0 if there is none.", .at = 0},
    {0}};

static const struct exposition_column of_nodes[] = {
    {"orlop_node_up", "gauge", "Whether the node is up.", .at = M_UP},
    {"orlop_node_schedulable", "gauge", "Whether it is neither cordoned nor draining.",
     .at = M_SCHEDULABLE},
    {"orlop_node_tasks", "gauge", "Containers holding node resources.", .at = M_HOLDS},
    {"orlop_node_cpu_reserved_cores", "gauge", "Total reserved by containers.",
     .at = M_CPU_RESERVED, .millionths = true},
    {"orlop_node_memory_reserved_bytes", "gauge", "Total reserved by containers.",
     .at = M_MEMORY_RESERVED},
    {0}};

static const struct exposition_column of_services[] = {
    {"orlop_service_replicas_wanted", "gauge", "Desired number of replicas.", .at = M_WANTED},
    {"orlop_service_replicas_ready", "gauge", "Ready replicas of any revision.", .at = M_READY},
    {"orlop_service_update_failed", "gauge", "Whether the last update was paused or rolled back.",
     .at = M_UPDATE_FAILED},
    {"orlop_service_tasks", "gauge", "Containers by state.", .at = M_PENDING,
     .label = "state=\"pending\""},
    {"orlop_service_tasks", NULL, NULL, .at = M_STARTING, .label = "state=\"starting\""},
    {"orlop_service_tasks", NULL, NULL, .at = M_RUNNING, .label = "state=\"running\""},
    {"orlop_service_tasks", NULL, NULL, .at = M_STOPPING, .label = "state=\"stopping\""},
    {"orlop_service_tasks", NULL, NULL, .at = M_ENDED, .label = "state=\"ended\""},
    {0}};

static const struct exposition_column of_severities[] = {
    {"orlop_problems", "gauge", "Number of current problems.", .at = 0}, {0}};

static const struct exposition_column of_problems[] = {{"orlop_problem_start_time_seconds", "gauge",
                                                        "Unix time at which the problem started.",
                                                        .at = 0},
                                                       {0}};

static const struct exposition_column of_routes[] = {{"orlop_route_certificate_end_time_seconds",
                                                      "gauge", "Unix time of certificate expiry.",
                                                      .at = 0},
                                                     {0}};

#define STATUS_CLASS(n)                                                                            \
    { "orlop_route_requests_total", NULL, NULL, .at = M_CLASS + (n), .label = "code=\"" #n "xx\"" }
#define LATENCY_BUCKET(n, bound)                                                                   \
    {                                                                                              \
        "orlop_route_latency_seconds", NULL, NULL,                                                 \
            .at = M_LATENCY + (n), .label = "le=\"" bound "\"", .suffix = "_bucket"                \
    }

static const struct exposition_column of_requests[] = {
    {"orlop_route_requests_total", "counter",
     "Requests by status class; none: the client left first.", .at = M_CLASS,
     .label = "code=\"none\""},
    STATUS_CLASS(1),
    STATUS_CLASS(2),
    STATUS_CLASS(3),
    STATUS_CLASS(4),
    STATUS_CLASS(5),
    {"orlop_route_latency_seconds", "histogram", "Time until the response headers.",
     .at = M_LATENCY, .label = "le=\"0.005\"", .suffix = "_bucket"},
    LATENCY_BUCKET(1, "0.01"),
    LATENCY_BUCKET(2, "0.025"),
    LATENCY_BUCKET(3, "0.05"),
    LATENCY_BUCKET(4, "0.1"),
    LATENCY_BUCKET(5, "0.25"),
    LATENCY_BUCKET(6, "0.5"),
    LATENCY_BUCKET(7, "1"),
    LATENCY_BUCKET(8, "2.5"),
    LATENCY_BUCKET(9, "5"),
    LATENCY_BUCKET(10, "10"),
    LATENCY_BUCKET(11, "+Inf"),
    {"orlop_route_latency_seconds", NULL, NULL, .at = M_LATENCY_SUM, .millionths = true,
     .suffix = "_sum"},
    {"orlop_route_latency_seconds", NULL, NULL, .at = M_LATENCY + REQUEST_BUCKETS - 1,
     .suffix = "_count"},
    {"orlop_route_response_bytes_total", "counter", "Bytes sent to clients.",
     .at = M_RESPONSE_BYTES},
    {0}};

static const struct exposition_column of_standbys[] = {
    {"orlop_standby_ready", "gauge", "1 if the service has a recent standby copy that can start.",
     .at = 0},
    {"orlop_standby_lag_seconds", "gauge", "The age of the standby copy; absent if it is unknown.",
     .at = 1, .millionths = true},
    {0}};

static const struct exposition_column of_snapshots[] = {
    {"orlop_snapshot_last_success_timestamp_seconds", "gauge",
     "When the last scheduled snapshot was taken; 0 if there is none.", .at = 0},
    {0}};

static const struct exposition_column of_copies[] = {
    {"orlop_snapshot_copy_last_success_timestamp_seconds", "gauge",
     "When the newest snapshot on the target was taken; 0 if there is none.", .at = 0},
    {0}};

static const struct exposition_column of_verifications[] = {
    {"orlop_verify_last_success_timestamp_seconds", "gauge",
     "When a test restore last succeeded; 0 if all have failed.", .at = 0},
    {0}};

static const struct exposition_column of_tasks[] = {
    {"orlop_container_restarts_total", "counter", "Restarts of the container by its node.",
     .at = M_RESTARTS},
    {"orlop_container_healthy", "gauge", "Whether its health check succeeds.", .at = M_HEALTHY},
    {0}};

static const struct exposition_column of_agents[] = {
    {"orlop_node_scrape_success", "gauge", "Whether the node reported its metrics in time.",
     .at = M_ANSWERS},
    {"machine_cpu_cores", "gauge", "Logical CPUs.", .at = NODE_COUNTER_CORES},
    {"machine_memory_bytes", "gauge", "Total node memory.", .at = NODE_COUNTER_MEMORY_BYTES},
    {"orlop_node_memory_used_bytes", "gauge", "Total minus available memory.",
     .at = NODE_COUNTER_MEMORY_USED_BYTES},
    {"orlop_node_cpu_busy_seconds_total", "counter", "Busy CPU time of the node.",
     .at = NODE_COUNTER_BUSY_USEC, .millionths = true},
    {"orlop_node_network_receive_bytes_total", "counter", "Bytes received by the node's NICs.",
     .at = NODE_COUNTER_RECEIVED_BYTES},
    {"orlop_node_network_transmit_bytes_total", "counter", "Bytes sent by the node's NICs.",
     .at = NODE_COUNTER_SENT_BYTES},
    {"orlop_node_disk_size_bytes", "gauge", "Size of the file system for images and volumes.",
     .at = NODE_COUNTER_DISK_BYTES},
    {"orlop_node_disk_free_bytes", "gauge", "Free space for images and volumes.",
     .at = NODE_COUNTER_DISK_FREE_BYTES},
    {"orlop_agent_cpu_seconds_total", "counter", "CPU time of the agent.",
     .at = NODE_COUNTER_AGENT_CPU_USEC, .millionths = true},
    {"orlop_agent_resident_memory_bytes", "gauge", "Memory of the agent.",
     .at = NODE_COUNTER_AGENT_RESIDENT_BYTES},
    {0}};

static const struct exposition_column of_containers[] = {
    {"container_cpu_usage_seconds_total", "counter", "Total CPU time.", .at = COUNTER_CPU_USEC,
     .millionths = true, .label = "cpu=\"total\""},
    {"container_cpu_user_seconds_total", "counter", "User CPU time.", .at = COUNTER_CPU_USER_USEC,
     .millionths = true},
    {"container_cpu_system_seconds_total", "counter", "System CPU time.",
     .at = COUNTER_CPU_SYSTEM_USEC, .millionths = true},
    {"container_cpu_cfs_periods_total", "counter", "Elapsed CPU periods.", .at = COUNTER_PERIODS},
    {"container_cpu_cfs_throttled_periods_total", "counter", "Throttled CPU periods.",
     .at = COUNTER_THROTTLED_PERIODS},
    {"container_cpu_cfs_throttled_seconds_total", "counter", "Time spent throttled.",
     .at = COUNTER_THROTTLED_USEC, .millionths = true},
    {"container_memory_usage_bytes", "gauge", "Memory including cache.",
     .at = COUNTER_MEMORY_BYTES},
    {"container_memory_working_set_bytes", "gauge", "Memory without inactive cache.",
     .at = COUNTER_WORKING_SET_BYTES},
    {"container_memory_rss", "gauge", "Anonymous memory, in bytes.", .at = COUNTER_RSS_BYTES},
    {"container_memory_cache", "gauge", "Page cache, in bytes.", .at = COUNTER_CACHE_BYTES},
    {"container_memory_swap", "gauge", "Swap, in bytes.", .at = COUNTER_SWAP_BYTES},
    {"container_oom_events_total", "counter", "Processes killed by the OOM killer.",
     .at = COUNTER_OOM_KILLS},
    {"container_threads", "gauge", "Threads.", .at = COUNTER_THREADS},
    {"container_fs_reads_bytes_total", "counter", "Read from all disks.", .at = COUNTER_READ_BYTES},
    {"container_fs_writes_bytes_total", "counter", "Written to all disks.",
     .at = COUNTER_WRITTEN_BYTES},
    {"container_network_receive_bytes_total", "counter", "Bytes received.",
     .at = COUNTER_RECEIVED_BYTES, .label = ETH0},
    {"container_network_receive_packets_total", "counter", "Packets received.",
     .at = COUNTER_RECEIVED_PACKETS, .label = ETH0},
    {"container_network_receive_errors_total", "counter", "Errors.", .at = COUNTER_RECEIVE_ERRORS,
     .label = ETH0},
    {"container_network_receive_packets_dropped_total", "counter", "Packets dropped.",
     .at = COUNTER_RECEIVE_DROPS, .label = ETH0},
    {"container_network_transmit_bytes_total", "counter", "Bytes sent.", .at = COUNTER_SENT_BYTES,
     .label = ETH0},
    {"container_network_transmit_packets_total", "counter", "Packets sent.",
     .at = COUNTER_SENT_PACKETS, .label = ETH0},
    {"container_network_transmit_errors_total", "counter", "Errors.", .at = COUNTER_SEND_ERRORS,
     .label = ETH0},
    {"container_network_transmit_packets_dropped_total", "counter", "Packets dropped.",
     .at = COUNTER_SEND_DROPS, .label = ETH0},
    {"container_start_time_seconds", "gauge", "Unix time of the start.", .at = M_STARTED},
    {"container_last_seen", "gauge", "Unix time of the last sample.", .at = M_SEEN},
    {"container_spec_memory_limit_bytes", "gauge", "Memory limit; 0 if unlimited.",
     .at = M_MEMORY_LIMIT},
    {"container_spec_cpu_quota", "gauge", "CPU quota per period, in microseconds.",
     .at = M_CPU_QUOTA},
    {"container_spec_cpu_period", "gauge", "CPU period, in microseconds.", .at = M_CPU_PERIOD},
    {0}};

const struct exposition_table metric_tables[METRICS__TABLES] = {
    [METRICS_OF_CLUSTER] = {.columns = of_cluster, .n_values = M__CLUSTER},
    [METRICS_OF_BUILD] = {.columns = of_build, .n_values = 1},
    [METRICS_OF_MEMBERS] = {.columns = of_members, .n_values = M__MEMBER},
    [METRICS_OF_SCHEDULER] = {.columns = of_scheduler, .n_values = M__SCHEDULER},
    [METRICS_OF_WEBHOOKS] = {.columns = of_webhooks, .n_values = M__WEBHOOK},
    [METRICS_OF_BACKUPS] = {.columns = of_backups, .n_values = 1},
    [METRICS_OF_SEVERITIES] = {.columns = of_severities, .n_values = 1},
    [METRICS_OF_PROBLEMS] = {.columns = of_problems, .n_values = 1},
    [METRICS_OF_NODES] = {.columns = of_nodes, .n_values = M__NODE},
    [METRICS_OF_SYSLOG] = {.columns = of_syslog, .n_values = M__SYSLOG},
    [METRICS_OF_SERVICES] = {.columns = of_services, .n_values = M__SERVICE},
    [METRICS_OF_ROUTES] = {.columns = of_routes, .n_values = 1},
    [METRICS_OF_REQUESTS] = {.columns = of_requests, .n_values = M__REQUESTS},
    [METRICS_OF_SNAPSHOTS] = {.columns = of_snapshots, .n_values = 1},
    [METRICS_OF_STANDBYS] = {.columns = of_standbys, .n_values = 2},
    [METRICS_OF_COPIES] = {.columns = of_copies, .n_values = 1},
    [METRICS_OF_VERIFICATIONS] = {.columns = of_verifications, .n_values = 1},
    [METRICS_OF_TASKS] = {.columns = of_tasks, .n_values = M__TASK},
    [METRICS_OF_AGENTS] = {.columns = of_agents, .n_values = M__AGENT},
    [METRICS_OF_CONTAINERS] = {.columns = of_containers, .n_values = M__CONTAINER},
};
