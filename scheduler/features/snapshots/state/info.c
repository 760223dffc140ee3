// SPDX-License-Identifier: Apache-2.0
#include "info.h"

#include <errno.h>
#include <stdio.h>

#include "pb_list.h"
#include "proto/validate/snapshot_file.h"
#include "scheduler/state/apps/names.h"

const Orlop__Snap *snap_lookup(const struct state *s, const char *app, const char *name,
                               struct err *why) {
    char key[TENANT_FULL_MAX];
    const Orlop__Snap *m =
        tenant_of(name).set ? NULL : snaps_find(s, tenant_beside(app, name, key));
    if (m && names_app(app, m->app)) return m;
    if (m)
        err_say(why, -ENOENT, "snapshot %s belongs to app %s, not to %s", name, tenant_bare(m->app),
                tenant_bare(app));
    else
        err_say(why, -ENOENT, "no such snapshot: %.160s", name);
    return NULL;
}

const struct node *snap_live_node_with_part(const struct state *s, const Orlop__SnapPart *p,
                                            const struct node *preferred) {
    const struct node *first = NULL;
    for (size_t i = 0; i < p->n_nodes; i++) {
        const struct node *n = state_node(s, p->nodes[i]);
        if (n && n->up && (!first || n == preferred)) first = n;
    }
    return first;
}

static const char *part_kind_name(const Orlop__SnapPlace *p) {
    static const char *const kinds[] = {"",       "volume",    "files", "anonymous volumes",
                                        "memory", "bind mount"};
    return kinds[p->kind];
}

static const char *part_owner_name(const char *app, const Orlop__SnapPlace *p,
                                   char buf[static STATE_NAME_MAX]) {
    if (p->kind == ORLOP__SNAP_PLACE__KIND__VOLUME) return tenant_bare(p->volume);
    if (p->kind == ORLOP__SNAP_PLACE__KIND__BIND) return p->path;
    snprintf(buf, STATE_NAME_MAX, "%s-%s-%u", tenant_bare(app), p->service, p->slot);
    return buf;
}

static bool part_is_lost(const struct state *s, const Orlop__SnapPart *p) {
    for (size_t i = 0; i < p->n_nodes; i++)
        if (state_node(s, p->nodes[i])) return false;
    return true;
}

bool snap_part_is_lost_but_optional(const struct state *s, const Orlop__SnapPart *p) {
    return !snaps_is_volume_data(p->place) && part_is_lost(s, p);
}

bool snap_is_lost(const struct state *s, const Orlop__Snap *m) {
    size_t lost = 0;
    for (size_t i = 0; i < m->n_parts; i++) {
        if (!part_is_lost(s, m->parts[i])) continue;
        if (snaps_is_volume_data(m->parts[i]->place)) return true;
        lost++;
    }
    return lost && lost == m->n_parts;
}

bool snap_is_on(const struct state *s, const Orlop__Snap *m, const char *node) {
    bool any = !m->n_parts;
    for (size_t i = 0; i < m->n_parts; i++) {
        if (pb_list_has(m->parts[i]->nodes, m->parts[i]->n_nodes, node))
            any = true;
        else if (!snap_part_is_lost_but_optional(s, m->parts[i]))
            return false;
    }
    return any;
}

bool snap_covers(const Orlop__Snap *m, const char *service) {
    return !m->n_services || pb_list_has(m->services, m->n_services, service);
}

bool snap_has_copy(const struct state *s, const Orlop__Snap *m, const char *to) {
    return str_starts(to, SNAP_COPY_STORE) ? pb_list_has(m->copies, m->n_copies, to)
                                           : snap_is_on(s, m, to);
}

bool snap_was_taken_on(const Orlop__Snap *m, const char *node) {
    for (size_t i = 0; i < m->n_parts; i++)
        if (snaps_is_volume_data(m->parts[i]->place) && str_eq(m->parts[i]->node, node))
            return true;
    return false;
}

const struct node *snap_live_node_with_all_parts(const struct state *s, const Orlop__Snap *m) {
    size_t first = 0;
    while (first < m->n_parts && snap_part_is_lost_but_optional(s, m->parts[first])) first++;
    for (size_t i = 0; first < m->n_parts && i < m->parts[first]->n_nodes; i++) {
        const struct node *n = state_node(s, m->parts[first]->nodes[i]);
        if (n && n->up && snap_is_on(s, m, n->name)) return n;
    }
    return NULL;
}

const struct node *snap_pick_scheduler_node(const struct state *s) {
    const struct node *cordoned = NULL;
    for (size_t i = 0; i < s->n_members; i++) {
        const struct node *n = state_node(s, s->members[i].node);
        if (n && n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE) return n;
        if (n && n->up && !cordoned) cordoned = n;
    }
    return cordoned;
}

const char *snap_describe_place(const char *app, const Orlop__SnapPlace *p,
                                char buf[static TENANT_FULL_MAX]) {
    char owner[STATE_NAME_MAX];
    bool of_container = *p->service != 0;
    snprintf(buf, TENANT_FULL_MAX, "%s%s %s%s", of_container ? "the " : "", part_kind_name(p),
             of_container ? "of " : "", part_owner_name(app, p, owner));
    str_make_printable(buf, "");
    return buf;
}

int snap_fail_part_unavailable(const struct state *s, const char *what, const char *const *holders,
                               size_t n, struct err *why) {
    for (size_t i = 0; i < n; i++) {
        const struct node *node = state_node(s, holders[i]);
        if (!node) continue;
        return err_say(why, -EHOSTDOWN,
                       "the snapshot has %.80s on node %s, which is %s: start that node, or choose "
                       "another snapshot from `orlop snapshot ls`",
                       what, node->name, node->up ? "not connected" : "down");
    }
    return err_say(why, -EHOSTDOWN,
                   "the snapshot has lost %.80s with a removed node or a replaced disk: choose "
                   "another snapshot from `orlop snapshot ls`",
                   what);
}

static void add_part_info(struct arena *a, Orlop__SnapInfo *to, const Orlop__Snap *m,
                          const Orlop__SnapPart *p) {
    char owner[STATE_NAME_MAX];
    Orlop__SnapPartInfo *one = pb_new(a, snap_part_info);
    if (!one) return;
    one->kind = part_kind_name(p->place);
    one->of = arena_strdup(a, part_owner_name(m->app, p->place, owner));
    one->tree = p->tree;
    one->bytes = p->bytes;
    for (size_t i = 0; i < p->n_nodes; i++)
        if (!snaps_is_former_disk(p->nodes[i])) PB_LIST_ADD(a, one, nodes, p->nodes[i]);
    PB_LIST_ADD(a, to, parts, one);
}

static void add_image_infos(struct arena *a, Orlop__SnapInfo *to, const Orlop__Snap *m,
                            const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *def = app->services[i];
        if (m->n_services && !pb_list_has(m->services, m->n_services, def->name)) continue;
        Orlop__KeyValue *one = pb_new(a, key_value);
        if (!one) return;
        one->key = def->name;
        one->value = def->image_digest;
        PB_LIST_ADD(a, to, images, one);
    }
}

/* Tenants have no `copies`. */
static void add_copy_infos(struct arena *a, const struct state *s, Orlop__SnapInfo *to,
                           const Orlop__Snap *m) {
    const Orlop__App *app = snaps_manifest(s, m->manifest);
    for (size_t i = 0; to->n_nodes > 1 && i < to->n_nodes && !a->exhausted; i++)
        if (snap_is_on(s, m, to->nodes[i]) && !snap_was_taken_on(m, to->nodes[i]))
            PB_LIST_ADD(a, to, node_copies, to->nodes[i]);
    for (size_t i = 0; app && !*app->tenant && !m->imported && i < app->n_services; i++) {
        const Orlop__SnapshotPolicy *p = app->services[i]->snapshot;
        for (size_t k = 0; p && k < p->n_copies; k++)
            if (snap_covers(m, app->services[i]->name) && !snap_has_copy(s, m, p->copies[k]))
                PB_LIST_ADD_WORD(a, to, missing_copies, p->copies[k]);
    }
}

Orlop__SnapInfo *snap_info(struct arena *a, const struct state *s, const Orlop__Snap *m,
                           bool whole) {
    Orlop__SnapInfo *out = pb_new(a, snap_info);
    bool away = false, partial = false;
    if (!out) return NULL;
    out->name = m->name;
    out->app = tenant_bare(m->app);
    out->services = m->services;
    out->n_services = m->n_services;
    out->moment_unix_ms = m->moment_unix_ms;
    out->revision = m->revision;
    out->new_bytes = m->new_bytes;
    out->still_us = m->still_us;
    out->schedule = m->schedule;
    out->left_out = m->left_out;
    out->n_left_out = whole ? m->n_left_out : 0;
    out->copies = m->copies;
    out->n_copies = m->n_copies;
    out->imported = m->imported;
    out->automatic = snap_is_automatic(m);
    out->data_only = m->data_only;
    for (size_t i = 0; i < m->n_parts; i++) {
        const Orlop__SnapPart *p = m->parts[i];
        bool anywhere = false;
        out->bytes += p->bytes;
        out->memory |= snap_is_memory(p->place);
        for (size_t k = 0; k < p->n_nodes; k++) {
            if (!state_node(s, p->nodes[k])) continue;
            PB_LIST_ADD_WORD(a, out, nodes, p->nodes[k]);
            anywhere = true;
        }
        partial |= !anywhere;
        away |= anywhere && !snap_live_node_with_part(s, p, NULL);
        if (whole) add_part_info(a, out, m, p);
    }
    out->state = snap_is_lost(s, m) ? "lost" : away ? "away" : partial ? "partial" : "whole";
    add_copy_infos(a, s, out, m);
    if (whole) add_image_infos(a, out, m, snaps_manifest(s, m->manifest));
    return a->exhausted ? NULL : out;
}
