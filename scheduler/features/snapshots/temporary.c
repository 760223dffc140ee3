// SPDX-License-Identifier: Apache-2.0
#include "temporary.h"

#include "proto/base/mem.h"
#include "proto/model/snapshot_names.h"
#include "scheduler/features/snapshots/state/snaps.h"

void temporary_propose_snapshot_removal(struct sched *s, const Orlop__Snap *m) {
    Orlop__SnapRemoveRequest q = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    struct tenant_id tenant = tenant_of(m->app);
    uint8_t client[16];
    if (os_random(client, sizeof client) < 0) return;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    id.number = 1;
    q.request = &id;
    q.tenant = tenant.name;
    q.name = m->name;
    (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_SNAP_REMOVE, &q, NULL, NULL);
}

void temporary_reset_idle_deadline(struct snapshots *x, const Orlop__Snap *m) {
    char key[TENANT_FULL_MAX];
    mem_free(map_del(&x->temporary, tenant_beside(m->app, m->name, key)));
}

void temporary_tick(struct snapshots *x, int64_t mono_ms) {
    struct sched *s = x->sched;
    char buf[TENANT_FULL_MAX];
    const Orlop__Snap *m;
    const char *key;
    /* A follower forgets all deadlines, because it does not see the renewals. */
    for (size_t i = 0; map_next(&x->temporary, &i, &key, NULL);)
        if (!s->ready || !snaps_find(&s->state, key)) mem_free(map_del(&x->temporary, key));
    for (size_t i = 0; s->ready && (m = snaps_next_in(&s->state, SNAPS_TEMPORARY, &i));) {
        key = tenant_beside(m->app, m->name, buf);
        int64_t *deadline_ms = map_get(&x->temporary, key);
        if (!deadline_ms) {
            deadline_ms = mem_alloc(sizeof *deadline_ms);
            if (!deadline_ms || map_set(&x->temporary, key, deadline_ms) < 0)
                sched_die("out of memory");
            *deadline_ms = mono_ms + SNAP_TEMPORARY_IDLE_MS;
        }
        if (mono_ms >= *deadline_ms) temporary_propose_snapshot_removal(s, m);
    }
}

void temporary_fini(struct snapshots *x) {
    void *deadline;
    for (size_t i = 0; map_next(&x->temporary, &i, NULL, &deadline);) mem_free(deadline);
    map_fini(&x->temporary);
}
