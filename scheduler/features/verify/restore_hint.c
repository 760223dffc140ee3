// SPDX-License-Identifier: Apache-2.0
#include "restore_hint.h"

#include <stdio.h>

#include "proto/base/str.h"
#include "proto/model/snapshot_names.h"
#include "scheduler/features/backups/state/backups.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/standbys.h"
#include "scheduler/features/snapshots/state/subset.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/rules.h"

enum { HINT_PARTS_MAX = 1 << 16 }; /* bounds the search */

static bool has_lost_data(const struct service *svc) {
    char what[LOCALITY_TEXT_MAX];
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (t->newer || rule_final(t)) continue;
        const struct node *n =
            data_required_node(svc->app->state, svc, t->spec, t->def, t->slot, what);
        if (n && !n->up ? !n->returning_idx
                        : (!n || n->has_lost) && locality_check_volumes(t, NULL) < 0)
            return true;
    }
    return false;
}

struct restorable {
    const Orlop__Snap *snap;
    bool has_data, reachable;
};

static struct restorable examine_snapshot(const struct service *svc, const struct spec_service *def,
                                          const Orlop__Snap *m) {
    struct restorable c = {.snap = m, .reachable = true};
    for (size_t i = 0; i < m->n_parts; i++) {
        const Orlop__SnapPart *p = m->parts[i];
        if (!snaps_is_volume_data(p->place) ||
            !subset_service_uses_place(state_spec_of(svc), def, p->place))
            continue;
        c.has_data = true;
        c.reachable &= snap_live_node_with_part(svc->app->state, p, NULL) != NULL;
    }
    return c;
}

static int64_t snapshot_time_ms(const struct restorable *c) {
    return c->snap ? c->snap->moment_unix_ms : 0;
}

static const char *age_text(struct why *w, int64_t unix_ms, char buf[static 32]) {
    long long s = w->d.now_ms > unix_ms ? (w->d.now_ms - unix_ms) / 1000 : 0;
    if (s < 120)
        snprintf(buf, 32, "%lld s", s);
    else if (s < 2 * 3600)
        snprintf(buf, 32, "%lld minutes", s / 60);
    else if (s < 2 * 86400)
        snprintf(buf, 32, "%lld hours", s / 3600);
    else
        snprintf(buf, 32, "%lld days", s / 86400);
    return buf;
}

static void print_restore_command(struct why *w, const struct service *svc, const char *source,
                                  int64_t unix_ms) {
    const struct app *a = svc->app;
    char age[32];
    why_printf(w,
               "%s: its newest available copy is %s old; `orlop %s%s%srestore %s %s --from "
               "%s` starts it from that copy, and other services keep their data",
               svc->name, age_text(w, unix_ms, age), a->owner.set ? "--tenant " : "", a->owner.name,
               a->owner.set ? " " : "", tenant_bare(a->name), svc->name, source);
}

/* A restore would discard the standby, which is usually newer than any snapshot. */
static bool print_failover_command(struct why *w, const struct service *svc) {
    const struct app *a = svc->app;
    const struct task *t = state_newest(svc, 1);
    const Orlop__Standby *m;
    char age[32];
    for (size_t i = 0; t && (m = snaps_next_standby(w->d.s, &i));) {
        if (!standbys_task_mounts_volume(m->ready, t) || !standbys_is_last_copy(w->d.s, m))
            continue;
        why_printf(w,
                   "%s: its standby on node %s is %s old; `orlop %s%s%sfailover -p %s %s` starts "
                   "it from that copy",
                   svc->name, m->node, age_text(w, m->ready->unix_ms, age),
                   a->owner.set ? "--tenant " : "", a->owner.name, a->owner.set ? " " : "",
                   tenant_bare(a->name), m->service);
        const struct node *n = state_node(w->d.s, m->node);
        return n && n->up;
    }
    return false;
}

void restore_hint(struct why *w, const struct service *svc) {
    const struct spec_service *def = svc->oneoff ? NULL : rule_wanted(svc);
    struct restorable on_node = {0}, in_store = {0};
    const Orlop__Snap *m;
    char age[32];
    size_t parts = 0;
    if (!def || w->n == WHY_LINES_MAX || !has_lost_data(svc) || print_failover_command(w, svc))
        return;
    for (size_t i = 0;
         parts < HINT_PARTS_MAX && (m = snaps_next_of_app(w->d.s, svc->app->name, &i));) {
        if (!snap_covers(m, svc->name) || m->slot) continue;
        if (m->replaced || snap_is_temporary(m->name)) continue;
        const struct restorable c = examine_snapshot(svc, def, m);
        struct restorable *best = c.reachable ? &on_node : &in_store;
        if (c.has_data && (c.reachable || m->n_copies) &&
            snapshot_time_ms(&c) >= snapshot_time_ms(best))
            *best = c;
        parts += m->n_parts;
    }
    bool opts_out = def->def->snapshot && def->def->snapshot->no_backup;
    int64_t backup_ms = opts_out ? 0 : backups_last_app_backup_ms(w->d.s, svc->app->name);
    if (backup_ms > snapshot_time_ms(&on_node))
        print_restore_command(w, svc, "latest", backup_ms);
    else if (on_node.snap)
        print_restore_command(w, svc, on_node.snap->name, snapshot_time_ms(&on_node));
    if (in_store.snap && snapshot_time_ms(&in_store) > backup_ms &&
        snapshot_time_ms(&in_store) > snapshot_time_ms(&on_node))
        why_printf(w,
                   "%s: %s has snapshot %s, which is %s old; to use it, download it and run `orlop "
                   "restore --from FILE`",
                   svc->name, in_store.snap->copies[0], in_store.snap->name,
                   age_text(w, snapshot_time_ms(&in_store), age));
}
