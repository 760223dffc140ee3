// SPDX-License-Identifier: Apache-2.0
#include "kinds.h"

static const char free_disk[] = "find the cause with `orlop system df`, which also names the "
                                "command that frees each kind of data";
static const char free_volumes_disk[] =
    "enlarge that disk, or delete data; `orlop system df -v` lists the largest volumes";
static const char retake_snapshot[] = "fix the cause, and check with `orlop snapshot create APP`; "
                                      "the next scheduled snapshot clears this";
static const char fix_proxy[] =
    "fix the cause on NODE, or select other nodes with `orlop route set --node NAME`";
static const char inspect_disk[] = "check the disk and the kernel's log on NODE";
static const char repair_disk[] = "check the kernel's log on NODE, repair or replace the disk, and "
                                  "restart the machine";
static const char check_network[] = "check the network between the nodes";
static const char check_replicas[] = "fix the cause, then run `orlop up`";

const struct problem_def problem_defs[PROBLEM__KINDS] = {
    [PROBLEM_NO_LEADER] = {"cluster.no_leader", PROBLEM_CRITICAL,
                           "start or reconnect a majority of the schedulers; if they are "
                           "permanently lost, run `orlop recover`"},
    [PROBLEM_SCHEDULER_DOWN] =
        {"scheduler.down", PROBLEM_WARNING,
         "check that Orlop runs on NODE and that the other schedulers can reach it"},
    [PROBLEM_NODE_DOWN] = {"node.down", PROBLEM_CRITICAL,
                           "start or reconnect NODE; if it is permanently lost, run `orlop node rm "
                           "NODE` (for a scheduler, `orlop node demote NODE` first)"},
    [PROBLEM_DISK_LOW] = {"node.disk_low", PROBLEM_WARNING, free_disk},
    [PROBLEM_DISK_FULL] = {"node.disk_full", PROBLEM_CRITICAL, free_disk},
    [PROBLEM_INODES_LOW] = {"node.inodes_low", PROBLEM_WARNING, free_disk},
    [PROBLEM_INODES_FULL] = {"node.inodes_full", PROBLEM_CRITICAL, free_disk},
    [PROBLEM_CLOCK_SKEW] = {"node.clock_skew", PROBLEM_WARNING,
                            "synchronize the clocks of NODE and of the leader with NTP"},
    [PROBLEM_NODE_CERTIFICATE] =
        {"node.certificate_expiring", PROBLEM_WARNING,
         "check the clock, the free disk space and the agent's log on NODE"},
    [PROBLEM_PATH_BLOCKED] = {"node.path_blocked", PROBLEM_CRITICAL, check_network},
    [PROBLEM_PATH_ONE_WAY] = {"node.path_one_way", PROBLEM_CRITICAL, check_network},
    [PROBLEM_PATH_MTU] = {"node.path_mtu", PROBLEM_CRITICAL, check_network},
    [PROBLEM_UNAVAILABLE] = {"service.unavailable", PROBLEM_CRITICAL, check_replicas},
    [PROBLEM_DEGRADED] = {"service.degraded", PROBLEM_WARNING, check_replicas},
    [PROBLEM_UNREACHABLE] = {"service.unreachable", PROBLEM_WARNING, check_network},
    [PROBLEM_PORT_CLOSED] = {"service.port_closed", PROBLEM_WARNING,
                             "open the port, or correct `ports` and run `orlop up`; publish a port "
                             "that is only for local clients on 127.0.0.1"},
    [PROBLEM_IMPAIRED] = {"service.impaired", PROBLEM_WARNING,
                          "fix the cause; `orlop -p APP why SERVICE` lists the affected replicas"},
    [PROBLEM_UNSCHEDULABLE] = {"service.unschedulable", PROBLEM_WARNING,
                               "add or free a suitable node, or reduce the service's replicas, "
                               "reservations or constraints"},
    [PROBLEM_CRASH_LOOP] = {"service.crash_loop", PROBLEM_WARNING,
                            "fix the error in `orlop -p APP logs SERVICE`, then run `orlop up`"},
    [PROBLEM_OOM_KILLED] =
        {"service.oom_killed", PROBLEM_WARNING,
         "raise the service's memory limit or reduce its memory use, then run `orlop up`"},
    [PROBLEM_JOB_FAILED] = {"job.failed", PROBLEM_WARNING,
                            "fix the error in `orlop -p APP logs SERVICE`, then run `orlop up`; "
                            "the next successful run clears this"},
    [PROBLEM_JOB_TIMED_OUT] =
        {"job.timed_out", PROBLEM_WARNING,
         "raise the job's timeout, or find the delay in `orlop -p APP logs SERVICE`"},
    [PROBLEM_ROLLOUT_BLOCKED] =
        {"rollout.blocked", PROBLEM_WARNING,
         "fix the cause and run `orlop up`, or revert with `orlop app rollback APP --code-only`"},
    [PROBLEM_ROLLOUT_FAILED] = {"rollout.failed", PROBLEM_WARNING,
                                "deploy a fix with `orlop up`, or abandon the release with `orlop "
                                "app rollback APP --code-only`"},
    [PROBLEM_PROXY_DOWN] = {"route.proxy_down", PROBLEM_CRITICAL, fix_proxy},
    [PROBLEM_PROXY_DEGRADED] = {"route.proxy_degraded", PROBLEM_WARNING, fix_proxy},
    [PROBLEM_ROUTE_UNAVAILABLE] = {"route.unavailable", PROBLEM_CRITICAL,
                                   "check the proxies and certificates with `orlop route ls`"},
    [PROBLEM_ROUTE_ERRORS] =
        {"route.errors", PROBLEM_CRITICAL,
         "find the cause in `orlop -p APP logs SERVICE` and `orlop -p APP why`"},
    [PROBLEM_ROUTE_LABELS] = {"route.labels_unsupported", PROBLEM_WARNING,
                              "correct the labels, or set `x-orlop.route` to a route or to `none`; "
                              "then run `orlop up`"},
    [PROBLEM_ROUTE_CERTIFICATE] = {"route.certificate_expiring", PROBLEM_WARNING,
                                   "replace the certificate's secret and run `orlop up`; with "
                                   "ACME, fix the cause and run `orlop route retry`"},
    [PROBLEM_BACKUP_NO_ROOM] = {"backup.no_room", PROBLEM_WARNING,
                                "free or add disk space on NODE; until then, restore only single "
                                "paths there, or the app onto another node"},
    [PROBLEM_BACKUP_FAILED] =
        {"backup.failed", PROBLEM_WARNING,
         "fix the cause shown by `orlop backup status`, then run `orlop backup run`"},
    [PROBLEM_BACKUP_OVERDUE] = {"backup.overdue", PROBLEM_WARNING,
                                "check `orlop backup status`, then run `orlop backup run`"},
    [PROBLEM_SNAPSHOT_FAILED] = {"snapshot.failed", PROBLEM_WARNING, retake_snapshot},
    [PROBLEM_SNAPSHOT_OVERDUE] = {"snapshot.overdue", PROBLEM_WARNING, retake_snapshot},
    [PROBLEM_COPY_FAILED] = {"snapshot.copy_failed", PROBLEM_WARNING,
                             "fix the cause; the copy is retried"},
    [PROBLEM_COPY_OVERDUE] = {"snapshot.copy_overdue", PROBLEM_WARNING,
                              "check the connection to the target, or take snapshots less often"},
    [PROBLEM_COPY_SAME_NODE] =
        {"snapshot.copy_same_node", PROBLEM_WARNING,
         "add another node or an object store to `copies`, or move the service"},
    [PROBLEM_VERIFY_FAILED] =
        {"snapshot.verify_failed", PROBLEM_WARNING,
         "fix the cause, then run `orlop snapshot verify -p APP` or `orlop backup verify APP`"},
    [PROBLEM_STANDBY_MISSING] = {"standby.missing", PROBLEM_WARNING,
                                 "fix the cause, or add a node that can run the service"},
    [PROBLEM_STANDBY_LATE] = {"standby.late", PROBLEM_WARNING,
                              "check the disks of both nodes and the network between them"},
    [PROBLEM_STANDBY_NO_ROOM] = {"standby.no_room", PROBLEM_WARNING,
                                 "free capacity on the standby node, or add a node"},
    [PROBLEM_STANDBY_NO_QUORUM] = {"standby.no_quorum", PROBLEM_WARNING,
                                   "start the schedulers that `orlop node ls` shows as down, or "
                                   "add a scheduler"},
    [PROBLEM_VOLUME_MISSING] = {"volume.missing", PROBLEM_CRITICAL, "see `orlop data ls`"},
    [PROBLEM_DISK_STALLED] = {"node.disk_stalled", PROBLEM_CRITICAL, inspect_disk},
    [PROBLEM_DISK_READ_ONLY] = {"node.disk_read_only", PROBLEM_CRITICAL, repair_disk},
    [PROBLEM_VOLUME_DISK_STALLED] = {"volume.disk_stalled", PROBLEM_CRITICAL, inspect_disk},
    [PROBLEM_VOLUME_DISK_READ_ONLY] = {"volume.disk_read_only", PROBLEM_CRITICAL, repair_disk},
    [PROBLEM_MEMORY_LOW] = {"node.memory_low", PROBLEM_WARNING,
                            "give the largest users a memory limit, move them, or add memory"},
    [PROBLEM_LIMIT_NEAR] = {"limit.near", PROBLEM_WARNING, "remove what is no longer needed"},
    [PROBLEM_VOLUME_DISK_LOW] = {"volume.disk_low", PROBLEM_WARNING, free_volumes_disk},
    [PROBLEM_VOLUME_DISK_FULL] = {"volume.disk_full", PROBLEM_CRITICAL, free_volumes_disk},
    [PROBLEM_FAILOVER_BLOCKED] = {"failover.blocked", PROBLEM_WARNING,
                                  "fix the cause, or run `orlop failover -p APP SERVICE`"},
    [PROBLEM_FAILOVER_WRITES_LOST] =
        {"failover.writes_lost", PROBLEM_WARNING,
         "start that node if it is down; Orlop then saves its volumes as a snapshot"},
    [PROBLEM_DATA_DIVERGED] = {"data.diverged", PROBLEM_WARNING, "see `orlop data ls`"},
    [PROBLEM_DATA_SECOND_COPY] = {"data.second_copy", PROBLEM_WARNING, "see `orlop data ls`"},
    [PROBLEM_DATA_LOST] = {"data.lost", PROBLEM_WARNING, "see `orlop data ls`"},
    [PROBLEM_DATA_UNSAVED] = {"data.unsaved", PROBLEM_WARNING, "see `orlop data ls`"},
    [PROBLEM_IMAGE_MISSING] = {"image.missing", PROBLEM_WARNING,
                               "build or import the image again, then run `orlop up`"},
    [PROBLEM_SOURCE_FAILED] = {"source.failed", PROBLEM_WARNING,
                               "check the repository and its credential, then run `orlop source "
                               "sync APP`"},
    [PROBLEM_SOURCE_STALE] = {"source.stale", PROBLEM_WARNING,
                              "find the sources that are slow in `orlop source ls`"},
    [PROBLEM_FILES_DISPLACED] =
        {"source.files_displaced", PROBLEM_WARNING,
         "compare those files with the ones in use, and rename them if they shall replace those"},
    [PROBLEM_SOURCE_REJECTED] =
        {"source.rejected", PROBLEM_WARNING,
         "read `orlop source logs APP` and push a fix, or retry with `orlop "
         "source sync --redeploy APP`"},
    [PROBLEM_SYSLOG_FAILING] =
        {"node.syslog_failing", PROBLEM_WARNING,
         "check the syslog server and its certificates; see `orlop syslog status`"},
    [PROBLEM_PROGRAM_MISSING] = {"scheduler.program_missing", PROBLEM_WARNING,
                                 "install it on NODE; `orlop doctor` there says how"},
};
