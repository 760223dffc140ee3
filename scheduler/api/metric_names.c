// SPDX-License-Identifier: Apache-2.0
#include "metric_names.h"

#define ETH0 "interface=\"eth0\"" /* all of its links together */

static const struct exposed of_cluster[] = {
    {"orlop_cluster_has_leader", "gauge", "Whether a scheduler leads.", .at = M_HAS_LEADER},
    {"orlop_log_term", "gauge", "The term of the replicated log. It rises with each election.",
     .at = M_TERM},
    {"orlop_log_applied_index", "gauge", "The last entry of the log that is applied.",
     .at = M_APPLIED},
    {0}};

static const struct exposed of_build[] = {
    {"orlop_build_info", "gauge", "The version of the scheduler that answers.", .at = 0}, {0}};

static const struct exposed of_members[] = {
    {"orlop_scheduler_up", "gauge", "Whether the scheduler that answers hears this one.",
     .at = M_HEARD},
    {"orlop_scheduler_leader", "gauge", "Whether it leads.", .at = M_LEADS},
    {"orlop_scheduler_voter", "gauge", "Whether it has a vote.", .at = M_VOTES},
    {0}};

static const struct exposed of_scheduler[] = {
    {"orlop_scheduler_cpu_seconds_total", "counter",
     "Processor time of the scheduler that answers.", .at = M_CPU, .millionths = true},
    {"orlop_scheduler_resident_memory_bytes", "gauge", "Its memory.", .at = M_RESIDENT},
    {"orlop_plan_cpu_seconds", "histogram", "Processor time of a plan.", .at = M_WITHIN,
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

static const struct exposed of_webhooks[] = {
    {"orlop_webhook_delivered_total", "counter", "Events that the receiver has taken.",
     .at = M_DELIVERED},
    {"orlop_webhook_dropped_total", "counter", "Events that were given up.", .at = M_DROPPED},
    {"orlop_webhook_waiting", "gauge", "Events in the queue.", .at = M_WAITING},
    {0}};

static const struct exposed of_nodes[] = {
    {"orlop_node_up", "gauge", "Whether the node is up.", .at = M_UP},
    {"orlop_node_schedulable", "gauge", "Whether it is neither cordoned nor draining.",
     .at = M_SCHEDULABLE},
    {"orlop_node_tasks", "gauge", "Containers that hold something there.", .at = M_HOLDS},
    {"orlop_node_cpu_reserved_cores", "gauge", "What they have reserved.", .at = M_CPU_RESERVED,
     .millionths = true},
    {"orlop_node_memory_reserved_bytes", "gauge", "What they have reserved.",
     .at = M_MEMORY_RESERVED},
    {0}};

static const struct exposed of_services[] = {
    {"orlop_service_replicas_wanted", "gauge", "Replicas that should be ready.", .at = M_WANTED},
    {"orlop_service_replicas_ready", "gauge", "Replicas that are, of any revision.", .at = M_READY},
    {"orlop_service_update_failed", "gauge", "Whether its last update is paused or went back.",
     .at = M_UPDATE_FAILED},
    {"orlop_service_tasks", "gauge", "Its containers by state.", .at = M_PENDING,
     .label = "state=\"pending\""},
    {"orlop_service_tasks", NULL, NULL, .at = M_STARTING, .label = "state=\"starting\""},
    {"orlop_service_tasks", NULL, NULL, .at = M_RUNNING, .label = "state=\"running\""},
    {"orlop_service_tasks", NULL, NULL, .at = M_STOPPING, .label = "state=\"stopping\""},
    {"orlop_service_tasks", NULL, NULL, .at = M_ENDED, .label = "state=\"ended\""},
    {0}};

static const struct exposed of_severities[] = {
    {"orlop_problems", "gauge", "Number of current problems.", .at = 0}, {0}};

static const struct exposed of_problems[] = {{"orlop_problem_start_time_seconds", "gauge",
                                              "When a current problem started, since 1970.",
                                              .at = 0},
                                             {0}};

static const struct exposed of_routes[] = {{"orlop_route_certificate_end_time_seconds", "gauge",
                                            "When its certificate ends, since 1970.", .at = 0},
                                           {0}};

static const struct exposed of_tasks[] = {
    {"orlop_container_restarts_total", "counter", "How often its node has started it again.",
     .at = M_RESTARTS},
    {"orlop_container_healthy", "gauge", "Whether its health check succeeds.", .at = M_HEALTHY},
    {0}};

static const struct exposed of_agents[] = {
    {"orlop_node_scrape_success", "gauge", "Whether the node has told its figures in time.",
     .at = M_ANSWERS},
    {"machine_cpu_cores", "gauge", "Logical processors.", .at = NODE_COUNTER_CORES},
    {"machine_memory_bytes", "gauge", "Memory of the machine.", .at = NODE_COUNTER_MEMORY_BYTES},
    {"orlop_node_memory_used_bytes", "gauge", "Memory that is not available.",
     .at = NODE_COUNTER_MEMORY_USED_BYTES},
    {"orlop_node_cpu_busy_seconds_total", "counter", "Processor time of all that runs there.",
     .at = NODE_COUNTER_BUSY_USEC, .millionths = true},
    {"orlop_node_network_receive_bytes_total", "counter", "Received by its network cards.",
     .at = NODE_COUNTER_RECEIVED_BYTES},
    {"orlop_node_network_transmit_bytes_total", "counter", "Sent by its network cards.",
     .at = NODE_COUNTER_SENT_BYTES},
    {"orlop_node_disk_size_bytes", "gauge", "The file system with its images and volumes.",
     .at = NODE_COUNTER_DISK_BYTES},
    {"orlop_node_disk_free_bytes", "gauge", "What is free of it.",
     .at = NODE_COUNTER_DISK_FREE_BYTES},
    {"orlop_agent_cpu_seconds_total", "counter", "Processor time of the agent.",
     .at = NODE_COUNTER_AGENT_CPU_USEC, .millionths = true},
    {"orlop_agent_resident_memory_bytes", "gauge", "Memory of the agent.",
     .at = NODE_COUNTER_AGENT_RESIDENT_BYTES},
    {0}};

static const struct exposed of_containers[] = {
    {"container_cpu_usage_seconds_total", "counter", "Processor time.", .at = COUNTER_CPU_USEC,
     .millionths = true, .label = "cpu=\"total\""},
    {"container_cpu_user_seconds_total", "counter", "Processor time in programs.",
     .at = COUNTER_CPU_USER_USEC, .millionths = true},
    {"container_cpu_system_seconds_total", "counter", "Processor time in the kernel.",
     .at = COUNTER_CPU_SYSTEM_USEC, .millionths = true},
    {"container_cpu_cfs_periods_total", "counter", "Periods under a limit.", .at = COUNTER_PERIODS},
    {"container_cpu_cfs_throttled_periods_total", "counter",
     "Periods in which it reached the limit.", .at = COUNTER_THROTTLED_PERIODS},
    {"container_cpu_cfs_throttled_seconds_total", "counter", "How long it was held back.",
     .at = COUNTER_THROTTLED_USEC, .millionths = true},
    {"container_memory_usage_bytes", "gauge", "Memory with all cache.", .at = COUNTER_MEMORY_BYTES},
    {"container_memory_working_set_bytes", "gauge", "Memory without inactive cache.",
     .at = COUNTER_WORKING_SET_BYTES},
    {"container_memory_rss", "gauge", "Anonymous memory, in bytes.", .at = COUNTER_RSS_BYTES},
    {"container_memory_cache", "gauge", "Page cache, in bytes.", .at = COUNTER_CACHE_BYTES},
    {"container_memory_swap", "gauge", "Swap, in bytes.", .at = COUNTER_SWAP_BYTES},
    {"container_oom_events_total", "counter", "Processes that were killed for memory.",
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
    {"container_start_time_seconds", "gauge", "When it started, since 1970.", .at = M_STARTED},
    {"container_last_seen", "gauge", "When it was read, in seconds since 1970.", .at = M_SEEN},
    {"container_spec_memory_limit_bytes", "gauge", "Its limit; 0 without one.",
     .at = M_MEMORY_LIMIT},
    {"container_spec_cpu_quota", "gauge", "Microseconds that it may have of a period.",
     .at = M_CPU_QUOTA},
    {"container_spec_cpu_period", "gauge", "That period, in microseconds.", .at = M_CPU_PERIOD},
    {0}};

const struct exposition_table metric_tables[METRICS__TABLES] = {
    [METRICS_OF_CLUSTER] = {.columns = of_cluster, .n_values = M__CLUSTER},
    [METRICS_OF_BUILD] = {.columns = of_build, .n_values = 1},
    [METRICS_OF_MEMBERS] = {.columns = of_members, .n_values = M__MEMBER},
    [METRICS_OF_SCHEDULER] = {.columns = of_scheduler, .n_values = M__SCHEDULER},
    [METRICS_OF_WEBHOOKS] = {.columns = of_webhooks, .n_values = M__WEBHOOK},
    [METRICS_OF_SEVERITIES] = {.columns = of_severities, .n_values = 1},
    [METRICS_OF_PROBLEMS] = {.columns = of_problems, .n_values = 1},
    [METRICS_OF_NODES] = {.columns = of_nodes, .n_values = M__NODE},
    [METRICS_OF_SERVICES] = {.columns = of_services, .n_values = M__SERVICE},
    [METRICS_OF_ROUTES] = {.columns = of_routes, .n_values = 1},
    [METRICS_OF_TASKS] = {.columns = of_tasks, .n_values = M__TASK},
    [METRICS_OF_AGENTS] = {.columns = of_agents, .n_values = M__AGENT},
    [METRICS_OF_CONTAINERS] = {.columns = of_containers, .n_values = M__CONTAINER},
};
