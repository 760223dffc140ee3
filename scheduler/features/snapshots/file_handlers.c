// SPDX-License-Identifier: Apache-2.0
/* `orlop snapshot export`, `import` and `copy`. */
#include <errno.h>

#include "api.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/snapshots/file.h"
#include "scheduler/features/snapshots/import.h"
#include "scheduler/features/snapshots/replication.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"

/* If the snapshot does not exist, fails STREAM and returns NULL. */
static const Orlop__Snap *find_snapshot_or_fail(const struct sched *s, struct bus_stream *stream,
                                                const char *tenant, const char *name) {
    char key[TENANT_FULL_MAX];
    const Orlop__Snap *m =
        tenant_of(name).set ? NULL : snaps_find(&s->state, tenant_full(tenant, name, key));
    if (!m) bus_fail(stream, -ENOENT, "no such snapshot: %.160s", name);
    return m;
}

void api__snapshot_head(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SnapHeadRequest *r = (const void *) req;
    const Orlop__Snap *m = find_snapshot_or_fail(s, stream, r->tenant, r->name);
    Orlop__SnapFileHead head;
    struct err why = {0};
    if (!m) return;
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    if (snap_file_make_header(&a, &s->state, s->seal, m, NULL, &head, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
    else
        bus_respond_pb(stream, &head.base);
}

static void stream_part_from_node(struct sched *s, struct bus_stream *stream, const Orlop__Snap *m,
                                  Orlop__SnapPart *p) {
    Orlop__PackOrder o = ORLOP__PACK_ORDER__INIT;
    const struct node *n = snap_live_node_with_part(&s->state, p, NULL);
    char name[TENANT_FULL_MAX];
    o.kind = ORLOP__PACK_ORDER__KIND__SEND;
    o.app = m->app;
    o.trees = &p->tree;
    o.n_trees = 1;
    if (n && node_call_relay_client(s, n->name, ORLOP__PACK_METHOD__NODE_PACK, &o.base, stream,
                                    NULL) == 0)
        return;
    struct err why = {0};
    snap_fail_part_unavailable(&s->state, snap_describe_place(m->app, p->place, name), p->nodes,
                               p->n_nodes, &why);
    bus_fail(stream, why.code, "%s", why.text);
}

void api__snapshot_read(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SnapReadRequest *r = (const void *) req;
    const Orlop__Snap *m = find_snapshot_or_fail(s, stream, r->tenant, r->name);
    for (size_t i = 0; m && i < m->n_parts; i++) {
        if (!str_eq(m->parts[i]->tree, r->tree) || snap_is_memory(m->parts[i]->place)) continue;
        stream_part_from_node(s, stream, m, m->parts[i]);
        return;
    }
    if (m)
        bus_fail(stream, -ENOENT,
                 "snapshot %s has no such part (volume, container files or memory)", m->name);
}

void api__snapshot_import(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    import_snapshot(snapshots_of(s), stream, (const void *) req, false);
}

void api__snapshot_adopt(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    import_snapshot(snapshots_of(s), stream, (const void *) req, true);
}

void api__snapshot_copy(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SnapCopyRequest *r = (const void *) req;
    const Orlop__Snap *m = find_snapshot_or_fail(s, stream, r->tenant, r->name);
    if (m && !snap_copy_is_valid_target(r->to))
        bus_fail(stream, -EINVAL, "the destination must be a node or " SNAP_COPY_STORE "SECRET");
    else if (m)
        replication_begin(snapshots_of(s), m, r->to, stream);
}
