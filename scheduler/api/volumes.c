// SPDX-License-Identifier: Apache-2.0
/* Volume requests. Nodes serve them, and the leader logs where each volume is. */
#include <errno.h>

#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/write_outcome.h"
#include "redact.h"
#include "scheduler/core/events.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"

/* Tasks that mount VOLUME are placed on NODE. Best effort: the first such task records the node
 * too. */
static void propose_volume_node(struct sched *s, const char *volume, const char *node) {
    Orlop__EntryVolume e = ORLOP__ENTRY_VOLUME__INIT;
    e.volume = volume;
    e.node = node;
    (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_VOLUME, &e, NULL, NULL);
}

/* Names from nodes are untrusted and may become command arguments, so they must not contain spaces
 * or look like options. */
static bool is_volume_name(const char *name) {
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-@";
    const char *bare = tenant_bare(name);
    return !name[strspn(name, allowed)] && *name != '-' && *bare && *bare != '-';
}

static void drop_invalid_volumes(const struct sched *, const ProtobufCMessage *,
                                 ProtobufCMessage *one, const char *) {
    Orlop__VolumeListAnswer *m = (void *) one;
    size_t n = 0;
    for (size_t i = 0; i < m->n_volumes; i++)
        if (is_volume_name(m->volumes[i]->name)) m->volumes[n++] = m->volumes[i];
    m->n_volumes = n;
}

static int merge_volumes(struct arena *a, struct map *, ProtobufCMessage *into,
                         ProtobufCMessage *one, const char *node) {
    Orlop__VolumeListAnswer *all = (void *) into, *m = (void *) one;
    all->volumes = fanout_grow_array(a, all->volumes, all->n_volumes, m->n_volumes);
    if (!all->volumes) return -ENOMEM;
    for (size_t i = 0; i < m->n_volumes; i++) {
        m->volumes[i]->node = node;
        all->volumes[all->n_volumes++] = m->volumes[i];
    }
    return 0;
}

static void emit_volume_event(struct sched *s, const char *kind, const char *name) {
    events_emit(s->events, kind, sched_now_ms(s), name, tenant_bare(name), "");
    sched__wake_loop(s);
}

static void on_volume_created(struct sched *s, const ProtobufCMessage *req,
                              const ProtobufCMessage *, const char *node) {
    const char *name = ((const Orlop__VolumeCreateRequest *) (const void *) req)->name;
    if (!locality_node(&s->state, name)) emit_volume_event(s, "volume.created", name);
    propose_volume_node(s, name, node);
}

/* Compose creates every volume that it does not find. An empty one would take the place of data that can still be recovered. */
static int check_may_create(const struct state *s, const char *volume, struct err *why) {
    char advice[ERR_TEXT_MAX];
    const char *home = locality_node(s, volume);
    const struct node *n = home ? state_node(s, home) : NULL;
    if ((!n || !n->up) && STATE_FEATURES_CALL(find_standby, s, volume, advice))
        return err_say(why, -EBUSY, "only a standby has volume %s: %s", tenant_bare(volume),
                       advice);
    return locality_check_volume_not_lost(s, volume, why);
}

void api__volume_create(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {
        .answer = &orlop__volume_info__descriptor, .first = true, .done = on_volume_created};
    const Orlop__VolumeCreateRequest *r = (const void *) req;
    const char *home = locality_node(&s->state, r->name);
    struct err why = {0};
    if (check_may_create(&s->state, r->name, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
    else
        fanout_one(s, stream, *r->node || !home ? r->node : home, ORLOP__METHOD__VOLUME_CREATE, req,
                   &kind);
}

static void keep_volumes_of(const char *app, Orlop__VolumeListAnswer *m) {
    size_t n = 0;
    for (size_t i = 0; i < m->n_volumes; i++)
        if (str_eq(m->volumes[i]->app, app)) m->volumes[n++] = m->volumes[i];
    m->n_volumes = n;
}

/* Keeps only the caller's volumes, strips the tenant prefix, and redacts what the caller may not
 * see. */
static void filter_and_redact_volumes(const ProtobufCMessage *req, ProtobufCMessage *one) {
    const Orlop__VolumeListRequest *r = (const void *) req;
    Orlop__VolumeListAnswer *m = (void *) one;
    for (size_t i = 0; r->without_values && i < m->n_volumes; i++)
        redact_options(m->volumes[i]->options, m->volumes[i]->n_options);
    if (*r->of_app) keep_volumes_of(r->of_app, m);
    if (!*r->tenant) return;
    char own[TENANT_FULL_MAX];
    size_t n = 0;
    tenant_full(r->tenant, "", own);
    for (size_t i = 0; i < m->n_volumes; i++) {
        Orlop__VolumeInfo *v = m->volumes[i];
        const char *name = tenant_of(v->name).set ? v->name : v->app; /* anonymous: use its app */
        if (!tenant_same(own, name)) continue;
        v->name = tenant_bare(v->name);
        v->app = tenant_bare(v->app);
        v->path = ""; /* hide host paths */
        m->volumes[n++] = v;
    }
    m->n_volumes = n;
}

/* Nodes ignore the tombstone of a volume that was created by hand, which has no app. */
static int mark_removed_volumes(const struct sched *s, const ProtobufCMessage *req,
                                ProtobufCMessage *sum) {
    const char *tenant = ((const Orlop__VolumeListRequest *) (const void *) req)->tenant;
    Orlop__VolumeListAnswer *m = (void *) sum;
    struct map removed = {0};
    int r = 0;
    list_each_entry (struct tomb, t, &s->state.volumes_gone, link)
        if (!r) r = map_set(&removed, t->name, t);
    for (size_t i = 0; i < m->n_volumes; i++) {
        Orlop__VolumeInfo *v = m->volumes[i];
        char full[TENANT_FULL_MAX];
        v->removing = *v->app && map_get(&removed, tenant_full(tenant, v->name, full));
    }
    map_fini(&removed);
    return r;
}

void api__volume_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops all = {.answer = &orlop__volume_list_answer__descriptor,
                                          .merge = merge_volumes,
                                          .sift = drop_invalid_volumes,
                                          .mark = mark_removed_volumes},
                                   some = {.answer = &orlop__volume_list_answer__descriptor,
                                           .merge = merge_volumes,
                                           .sift = drop_invalid_volumes,
                                           .narrow = filter_and_redact_volumes,
                                           .mark = mark_removed_volumes};
    const Orlop__VolumeListRequest *r = (const void *) req;
    bool narrow = *r->tenant || r->without_values || *r->of_app;
    fanout_all(s, stream, ORLOP__METHOD__VOLUME_LIST, req, narrow ? &some : &all);
}

static bool refers_to_lost_volume(const struct state *s, const Orlop__VolumeRef *r) {
    return locality_is_lost(s, r->name) &&
           (!*r->node || str_eq(r->node, locality_node(s, r->name)));
}

struct giving_up {
    struct sched *sched;
    struct bus_stream *stream; /* NULL: closed */
    bool proposed;
    char volume[];
};

static void on_client_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct giving_up *g = ctx;
    (void) err;
    g->stream = NULL;
    if (!g->proposed) mem_free(g);
}

static void on_record_removed(void *ctx, int status, uint64_t) {
    static const Orlop__Empty empty = ORLOP__EMPTY__INIT;
    struct giving_up *g = ctx;
    g->proposed = false;
    if (status == 0) emit_volume_event(g->sched, "volume.removed", g->volume);
    if (!g->stream)
        mem_free(g);
    else if (status < 0)
        bus_fail(g->stream, -EAGAIN, WRITE_OUTCOME_TEXT);
    else
        bus_respond_pb(g->stream, &empty.base);
}

/* A lost volume exists only in the state, so removing it just deletes that record. */
static bool remove_lost_volume(struct sched *s, struct bus_stream *stream,
                               const ProtobufCMessage *req, const struct err *why) {
    static const struct bus_stream_ops ops = {.closed = on_client_closed};
    const Orlop__VolumeRef *r = (const void *) req;
    Orlop__EntryVolume e = ORLOP__ENTRY_VOLUME__INIT;
    if (why->code != -ENOENT || !refers_to_lost_volume(&s->state, r)) return false;
    struct giving_up *g = mem_alloc(sizeof *g + strlen(r->name) + 1);
    e.volume = r->name;
    if (!g || sched_propose_one(s, ORLOP__ENTRY__WHAT_VOLUME, &e, on_record_removed, g) < 0) {
        mem_free(g);
        bus_fail(stream, -EAGAIN, "the scheduler cannot accept changes now; nothing was changed");
        return true;
    }
    *g = (struct giving_up){.sched = s, .stream = stream, .proposed = true};
    memcpy(g->volume, r->name, strlen(r->name) + 1);
    bus_stream_accept(stream, &ops, g);
    return true;
}

static void on_volume_removed(struct sched *s, const ProtobufCMessage *req,
                              const ProtobufCMessage *, const char *node) {
    const Orlop__VolumeRef *r = (const void *) req;
    const char *home = locality_node(&s->state, r->name);
    char copy[LOCALITY_COPY_MAX];
    emit_volume_event(s, "volume.removed", r->name);
    if (home && (str_eq(home, node) || refers_to_lost_volume(&s->state, r)))
        propose_volume_node(s, r->name, "");
    if (locality_node(&s->state, locality_copy_key(r->name, node, copy)) ||
        data_records_has_volume(&s->state, r->name, node))
        propose_volume_node(s, copy, "");
}

/* A volume is recorded when its task is placed, but the task may stop before the node creates it.
 * The record must still be removable, or it would count against the tenant's quota forever. */
static bool volume_exists_only_as_record(const struct sched *s, const ProtobufCMessage *req,
                                         const char *node) {
    const char *name = ((const Orlop__VolumeRef *) (const void *) req)->name;
    const char *home = locality_node(&s->state, name);
    char copy[LOCALITY_COPY_MAX];
    if (!(home && str_eq(home, node)) && data_records_has_volume(&s->state, name, node))
        return true;
    if (locality_is_lost(&s->state, name) || volname_user(&s->state, name, NULL)) return false;
    return (home && str_eq(home, node)) ||
           locality_node(&s->state, locality_copy_key(name, node, copy));
}

/* Returns a node on which VOLUME is in use, or NULL. Checked first, because nodes act
 * independently: the others would delete their copies although this one refuses. */
static const struct node *find_node_using_volume(const struct state *s, const char *volume) {
    if (locality_is_missing(s, volume)) return NULL; /* its containers only wait for it */
    map_each_while (map_len(&s->nodes) > 1, const struct task, t, &s->tasks)
        if (t->node && t->holds && !rule_final(t) && volname_is_mounted_by_task(t, volume))
            return t->node;
    return NULL;
}

/* The node that has the volume, if it is down. The others would report that there is no such volume. */
static const struct node *volume_node_if_down(const struct state *s, const Orlop__VolumeRef *r) {
    const char *home = *r->node || locality_is_lost(s, r->name) ? NULL : locality_node(s, r->name);
    const struct node *n = home ? state_node(s, home) : NULL;
    return n && !n->up ? n : NULL;
}

/* An empty volume would take the place of the missing one, and then of its standby copy. */
static int check_keeps_standby(const struct state *s, const Orlop__VolumeRef *r, struct err *why) {
    char advice[ERR_TEXT_MAX];
    if (!refers_to_lost_volume(s, r) || !locality_is_missing(s, r->name) ||
        !STATE_FEATURES_CALL(find_standby, s, r->name, advice))
        return 0;
    return err_say(why, -EBUSY, "only a standby has volume %s: %s, or give it up with `down -v`",
                   tenant_bare(r->name), advice);
}

void api__volume_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__empty__descriptor,
                                           .done = on_volume_removed,
                                           .lacks = volume_exists_only_as_record,
                                           .nobody = remove_lost_volume};
    Orlop__VolumeRef r = *(const Orlop__VolumeRef *) (const void *) req;
    char full[TENANT_FULL_MAX];
    if (*r.tenant) r.name = tenant_full(r.tenant, r.name, full);
    const struct app *user = r.unless_named ? volname_user(&s->state, r.name, NULL) : NULL;
    const struct node *busy = user || *r.node ? NULL : find_node_using_volume(&s->state, r.name);
    const struct node *down = volume_node_if_down(&s->state, &r);
    struct err why;
    if (swaps_check_volume(&s->state, r.name, &why) < 0 ||
        check_keeps_standby(&s->state, &r, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
    else if (user)
        bus_fail(stream, -EBUSY, "cannot remove volume %s: app %s uses it", tenant_bare(r.name),
                 tenant_bare(user->name));
    else if (down)
        bus_fail(stream, -EHOSTDOWN,
                 "volume %s is on node %s, which is down: start that node, or first remove it "
                 "with `orlop node rm --force %s`",
                 tenant_bare(r.name), down->name, down->name);
    else if (busy)
        bus_fail(stream, -EBUSY,
                 "volume %s is in use by a container on node %s; use --node to remove it from "
                 "another node",
                 tenant_bare(r.name), busy->name);
    else if (refers_to_lost_volume(&s->state, &r) && locality_is_on_removed_node(&s->state, r.name))
        remove_lost_volume(s, stream, &r.base, &(struct err){.code = -ENOENT});
    else if (*r.node)
        fanout_one(s, stream, r.node, ORLOP__METHOD__VOLUME_REMOVE, &r.base, &kind);
    else
        fanout_all(s, stream, ORLOP__METHOD__VOLUME_REMOVE, &r.base, &kind);
}
