// SPDX-License-Identifier: Apache-2.0
/* Problems of schedulers and nodes. */
#include "derive.h"

#include <stdio.h>

#include "limits.h"
#include "proto/base/buf.h"
#include "proto/model/node_path.h"
#include "proto/model/upgrade.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/nodes/disk_fault.h"
#include "scheduler/state/state_feature.h"

enum {
    DAY_S = 86400,
    RECONNECT_MS = 5000,    /* a new leader has not reached its peers yet */
    SKEW_CONFIRM_MS = 3000, /* a heartbeat that was delayed looks like a slow clock */
    PATH_CONFIRM_MS = 3000, /* a node that has just returned still reports its old faults */
};

/* Writes the exact command to B. Returns NULL if `recover` would be refused, or if the names do not fit. */
static const char *takeover_remedy(const struct scheduler_facts *facts, struct buf *b) {
    if (!facts->n_down || facts->n_down + 1 != facts->n) return NULL;
    const bool one = facts->n_down == 1;
    buf_printf(b,
               "start or reconnect %s; if %s switched off%s, take over on %s with `orlop recover",
               one ? facts->down[0] : "the other schedulers", one ? "it is" : "they are",
               facts->awaits_learner ? " and did not take over" : "", facts->self);
    for (uint32_t i = 0; i < facts->n_down; i++) buf_printf(b, " --lost %s", facts->down[i]);
    buf_puts(b, " --failover`");
    return buf_error(b) ? NULL : buf_str(b);
}

/* NULL if no scheduler is too old. */
static const char *upgrade_remedy(const struct scheduler_facts *facts) {
    for (uint32_t i = 0; i < facts->n_down; i++)
        if (facts->too_old[i])
            return "upgrade the schedulers whose release is too old, and start those that are down";
    return NULL;
}

static void report_no_leader(const struct problem_sink *to, const struct scheduler_facts *facts) {
    struct buf remedy;
    buf_init(&remedy, PROBLEM_REMEDY_MAX - 1);
    struct finding f = {.kind = PROBLEM_NO_LEADER, .remedy = upgrade_remedy(facts)};
    if (!f.remedy && facts->is_demoted)
        f.remedy = "start or reconnect the other schedulers; this one was demoted and cannot take "
                   "over, so if they are permanently lost, restore the cluster from a backup";
    if (!f.remedy) f.remedy = takeover_remedy(facts, &remedy);
    if (facts->awaits_learner && facts->n_down)
        problem_report(to, f,
                       "the cluster has no leader: %s has restarted and is waiting for %s, which "
                       "may have taken "
                       "over. Nothing can be changed, and services with a standby do not start",
                       facts->self, facts->down[0]);
    else
        problem_report(to, f,
                       "the cluster has no leader (%u of %u schedulers are reachable): nothing can "
                       "be changed or rescheduled",
                       facts->n - facts->n_down, facts->n);
    buf_fini(&remedy);
}

void problems_derive_schedulers(const struct problem_sink *to,
                                const struct scheduler_facts *facts) {
    if (!facts->has_leader) report_no_leader(to, facts);
    struct finding f = {.kind = PROBLEM_SCHEDULER_DOWN,
                        .delay_ms = facts->has_leader ? RECONNECT_MS : 0};
    for (uint32_t i = 0; i < facts->n_down; i++) {
        f.node = facts->down[i];
        f.template = facts->too_old[i] ? "upgrade node NODE" : NULL;
        problem_report(to, f, "the scheduler on %s %s", f.node,
                       facts->too_old[i] ? "runs a release that is too old for this cluster"
                                         : "is unreachable");
    }
}

static void check_disk(const struct problem_sink *to, const struct node *n, const char *disk,
                       struct disk_space d, const char *users, enum problem_kind low,
                       enum problem_kind full) {
    char text[DISK_TEXT_MAX];
    enum disk_level level = disk_level(&d);
    if (level == DISK_OK) return;
    problem_report(to, (struct finding){.kind = level == DISK_FULL ? full : low, .node = n->name},
                   "the %s of node %s is %s: %s%s%s", disk, n->name,
                   level == DISK_FULL ? "full" : "nearly full", disk_describe(&d, text),
                   str_empty(users) ? "" : "; its largest apps are ", users ? users : "");
}

static void check_disk_stall(const struct problem_sink *to, const struct node *n, const char *disk,
                             uint64_t stalled_ms, enum problem_kind kind) {
    if (stalled_ms < DISK_HUNG_PROBLEM_MS) return;
    problem_report(to, (struct finding){.kind = kind, .node = n->name},
                   "the %s of node %s has not completed a write for more than %d s", disk, n->name,
                   DISK_HUNG_PROBLEM_MS / 1000);
}

static void check_disk_writable(const struct problem_sink *to, const struct node *n,
                                const char *disk, bool is_read_only, enum problem_kind kind) {
    if (!is_read_only) return;
    problem_report(to, (struct finding){.kind = kind, .node = n->name},
                   "the %s of node %s is read-only, or fails with I/O errors", disk, n->name);
}

static void check_clock(const struct problem_sink *to, const struct node *n, int64_t skew_ms) {
    if (skew_ms > -PROBLEM_SKEW_MS && skew_ms < PROBLEM_SKEW_MS) return;
    struct finding f = {.kind = PROBLEM_CLOCK_SKEW, .node = n->name, .delay_ms = SKEW_CONFIRM_MS};
    long long s = skew_ms / 1000;
    problem_report(to, f, "the clock of node %s is %lld s %s the leader's", n->name, s < 0 ? -s : s,
                   s < 0 ? "behind" : "ahead of");
}

/* The report is delayed, because a node that was offline for long needs time to renew its certificate. */
static void check_certificate(const struct problem_sink *to, const struct node *n,
                              int64_t until_s) {
    struct finding f = {
        .kind = PROBLEM_NODE_CERTIFICATE, .node = n->name, .delay_ms = PROBLEM_STARTUP_MS};
    if (until_s <= 0) return;
    int64_t left_s = until_s - to->now_ms / 1000;
    if (left_s <= 0)
        problem_report(to, f, "the certificate of node %s has expired", n->name);
    else if (left_s / DAY_S < PROBLEM_NODE_CERTIFICATE_DAYS)
        problem_report(to, f, "the certificate of node %s was not renewed and expires in %lld days",
                       n->name, (long long) (left_s / DAY_S));
}

/* One problem for each node and kind, which names the first peer. */
static void check_network_paths(const struct problem_sink *to, const struct node *n,
                                const struct node_facts *facts, Orlop__PathFault__Kind fault,
                                enum problem_kind kind) {
    const Orlop__PathFault *first = NULL;
    char text[NODE_PATH_TEXT_MAX];
    size_t count = 0;
    for (size_t i = 0; i < facts->n_path_faults; i++)
        if (facts->path_faults[i].kind == fault && count++ == 0) first = &facts->path_faults[i];
    const struct node *peer = first ? state_node_numbered(n->state, first->number) : NULL;
    if (!peer) return;
    const struct path_end a = path_end_of_inventory(n->name, n->inventory);
    const struct path_end b = path_end_of_inventory(peer->name, peer->inventory);
    struct finding f = {.kind = kind,
                        .node = n->name,
                        .down_node = peer->up ? NULL : peer,
                        .delay_ms = PATH_CONFIRM_MS,
                        .remedy = node_path_remedy(&a, &b, first)};
    problem_report(to, f, "%s%s", node_path_describe_fault(&a, &b, first, text),
                   count > 1 ? "; `orlop node inspect` lists more such links" : "");
}

/* One problem for each node, because the usual cause is its disk. */
static void check_volumes(const struct problem_sink *to, const struct node *n) {
    char advice[ERR_TEXT_MAX], remedy[2 * ERR_TEXT_MAX];
    size_t pos = 0;
    const char *volume = locality_next_missing(n, &pos);
    if (!volume) return;

    if (!STATE_FEATURES_CALL(find_standby, n->state, volume, advice))
        snprintf(advice, sizeof advice,
                 "restore it, or accept the loss with `orlop volume rm --node %s %s`", n->name,
                 volume);
    snprintf(remedy, sizeof remedy, "mount its disk; otherwise %s", advice);

    const struct finding f = {.kind = PROBLEM_VOLUME_MISSING, .node = n->name, .remedy = remedy};
    problem_report(to, f, "volume %s is missing on node %s%s", volume, n->name,
                   locality_next_missing(n, &pos) ? "; `orlop data ls` lists more" : "");
}

void problems_derive_node(const struct problem_sink *to, const struct node *n,
                          const struct node_facts *facts) {
    const struct disk_space *d = &facts->disk;
    if (!n->up) {
        struct finding f = {.kind = PROBLEM_NODE_DOWN, .node = n->name, .since_ms = n->down_ms};
        if (n->returning_idx || !n->down_ms) f.delay_ms = PROBLEM_STARTUP_MS; /* it is joining */
        /* A service that could not leave the drained node is reported separately. */
        const bool drained = n->mode == ORLOP__NODE_MODE__NODE_DRAINING;
        if (drained) f.severity = PROBLEM_WARNING;
        const bool is_too_old =
            facts->too_old || !upgrade_allows_node(n->inventory->rules, n->state->rules);
        if (is_too_old) f.template = "upgrade node NODE";
        problem_report(to, f, "node %s is %s%s%s", n->name, drained ? "drained and " : "",
                       n->returning_idx ? "reconnecting" : "down",
                       is_too_old ? ", and its release is too old for this cluster" : "");
    }
    check_disk(to, n, "disk", (struct disk_space){.bytes = d->bytes, .free_bytes = d->free_bytes},
               facts->disk_users, PROBLEM_DISK_LOW, PROBLEM_DISK_FULL);
    check_disk(to, n, "disk",
               (struct disk_space){.inodes = d->inodes, .free_inodes = d->free_inodes}, NULL,
               PROBLEM_INODES_LOW, PROBLEM_INODES_FULL);
    check_disk(to, n, "disk for volumes", facts->volumes_disk, NULL, PROBLEM_VOLUME_DISK_LOW,
               PROBLEM_VOLUME_DISK_FULL);
    check_disk_stall(to, n, "disk", facts->disk_stalled_ms, PROBLEM_DISK_STALLED);
    check_disk_stall(to, n, "disk for volumes", facts->volumes_disk_stalled_ms,
                     PROBLEM_VOLUME_DISK_STALLED);
    check_disk_writable(to, n, "disk", facts->disk_read_only, PROBLEM_DISK_READ_ONLY);
    check_disk_writable(to, n, "disk for volumes", facts->volumes_disk_read_only,
                        PROBLEM_VOLUME_DISK_READ_ONLY);
    if (!str_empty(facts->memory_shortage))
        problem_report(to, (struct finding){.kind = PROBLEM_MEMORY_LOW, .node = n->name},
                       "node %s %s", n->name, facts->memory_shortage);
    if (facts->limits) limits_check_node(to, n->name, facts->limits);
    check_volumes(to, n);
    check_clock(to, n, facts->clock_skew_ms);
    check_certificate(to, n, facts->cert_until_s);
    check_network_paths(to, n, facts, ORLOP__PATH_FAULT__KIND__NO_RESPONSE, PROBLEM_PATH_BLOCKED);
    check_network_paths(to, n, facts, ORLOP__PATH_FAULT__KIND__ONE_WAY, PROBLEM_PATH_ONE_WAY);
    check_network_paths(to, n, facts, ORLOP__PATH_FAULT__KIND__MTU, PROBLEM_PATH_MTU);
}
