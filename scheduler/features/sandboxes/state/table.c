// SPDX-License-Identifier: Apache-2.0
#include "table.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/rules_place.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/swap_locks.h"

#define SNAPSHOT_PREFIX "sandbox-"

const Orlop__Sandbox *sandbox_lookup(const struct state *s, const char *tenant, const char *id,
                                     struct err *why) {
    const Orlop__Sandbox *m = map_get(&s->sandboxes, id);
    if (m && str_eq(m->tenant, tenant) && m->phase != SANDBOX_REMOVING) return m;
    (void) err_say(why, -ENOENT, "no such sandbox: %.64s", id);
    return NULL;
}

const Orlop__SandboxTemplate *sandbox_template_lookup(const struct state *s, const char *tenant,
                                                      const char *name, struct err *why) {
    const Orlop__SandboxTemplate *t;
    for (size_t i = 0; *name && (t = rows_next(&s->sandbox_templates, &i));)
        if (str_eq(t->tenant, tenant) && !t->capturing &&
            (str_eq(t->name, name) || str_eq(t->id, name)))
            return t;
    (void) err_say(why, -ENOENT,
                   "no such template: %.64s; create it with `orlop sandbox template create`", name);
    return NULL;
}

const Orlop__Sandbox *sandbox_of_service(const struct service *svc) {
    const Orlop__App *app = svc->app->spec->app;
    if (!sandbox_is_app(app)) return NULL;
    const Orlop__Sandbox *m = map_get(&svc->app->state->sandboxes, app->services[0]->sandbox);
    return m && str_eq(m->app, app->name) && str_eq(m->tenant, app->tenant) ? m : NULL;
}

/* --- runs --- */

const char *sandbox_app_key(const Orlop__Sandbox *m, char buf[static TENANT_FULL_MAX]) {
    return tenant_full(m->tenant, m->app, buf);
}

struct app *sandbox_app(const struct state *s, const Orlop__Sandbox *m) {
    char key[TENANT_FULL_MAX];
    return state_app(s, sandbox_app_key(m, key));
}

struct task *sandbox_task(const struct state *s, const Orlop__Sandbox *m) {
    char key[TENANT_FULL_MAX];
    const struct service *svc = state_service(s, sandbox_app_key(m, key), SANDBOX_SERVICE);
    return svc ? state_newest(svc, 1) : NULL;
}

const Orlop__Swap *sandbox_active_swap(const struct state *s, const Orlop__Sandbox *m) {
    char key[TENANT_FULL_MAX];
    const Orlop__Swap *w = snaps_find_app_swap(s, sandbox_app_key(m, key));
    return w && !snaps_swap_is_over(w) ? w : NULL;
}

bool sandbox_app_is_gone(const struct state *s, const Orlop__Sandbox *m) {
    return !sandbox_app(s, m) && !sandbox_active_swap(s, m);
}

int sandbox_check_node_capacity(const struct node *n, const Orlop__Service *def, struct err *why) {
    struct node after = rule_node_without_own_claim(n, NULL);
    const Orlop__Sandbox *m;
    for (size_t i = 0; (m = rows_next(&n->state->sandboxes, &i));) {
        const Orlop__Swap *w =
            m->phase == SANDBOX_STARTING ? sandbox_active_swap(n->state, m) : NULL;
        if (!w || !w->n_fills || !str_eq(w->fills[0]->node, n->name)) continue;
        const struct task *t = sandbox_task(n->state, m);
        if (!t || !t->node)
            after.memory_reserved_bytes += rule_reserved_memory_bytes(m->program->app->services[0]);
    }
    return rule_fits(&after, &(struct spec_service){.def = def}, why);
}

/* --- snapshots --- */

const char *sandbox_snapshot_name(const struct state *s, const char *owner,
                                  char buf[static SANDBOX_SNAPSHOT_NAME_MAX]) {
    snprintf(buf, SANDBOX_SNAPSHOT_NAME_MAX, SNAPSHOT_PREFIX "%.*s-%ju", SANDBOX_ID_LEN, owner,
             (uintmax_t) s->applied_idx);
    return buf;
}

const Orlop__Snap *sandbox_find_snapshot(const struct state *s, const char *tenant,
                                         const char *name) {
    char key[TENANT_FULL_MAX];
    const Orlop__Snap *m = *name ? snaps_find(s, tenant_full(tenant, name, key)) : NULL;
    return m && m->of_sandbox ? m : NULL;
}

int sandbox_check_saved_disk(const struct state *s, const char *tenant, const char *name,
                             struct err *why) {
    const Orlop__Snap *m = sandbox_find_snapshot(s, tenant, name);
    for (size_t i = 0; m && i < m->n_parts; i++) {
        const Orlop__SnapPart *part = m->parts[i];
        if (snap_is_memory(part->place) || snap_live_node_with_part(s, part, NULL)) continue;
        if (!snap_part_is_lost_but_optional(s, part))
            return err_say(why, -EHOSTDOWN, "the node with the sandbox's saved disk is down");
        m = NULL;
    }
    return m ? 0 : err_say(why, -ENODATA, "the sandbox's saved disk is lost");
}

int sandbox_check_template(const struct state *s, const Orlop__SandboxTemplate *t,
                           struct err *why) {
    int r = *t->snapshot && !t->capturing ? sandbox_check_saved_disk(s, t->tenant, t->snapshot, why)
                                          : 0;
    if (r != -ENODATA) return r;
    return err_say(why, r, "the saved disk of template %s is lost; create the template again",
                   *t->name ? t->name : t->id);
}

bool sandbox_snapshot_is_owned(const struct state *s, const Orlop__Snap *m) {
    char id[SANDBOX_ID_LEN + 1];
    if (!m->of_sandbox || !str_starts(m->name, SNAPSHOT_PREFIX)) return false;
    snprintf(id, sizeof id, "%.*s", SANDBOX_ID_LEN, m->name + strlen(SNAPSHOT_PREFIX));
    const Orlop__Sandbox *sandbox = map_get(&s->sandboxes, id);
    const Orlop__SandboxTemplate *template = map_get(&s->sandbox_templates, id);
    return (sandbox && str_eq(sandbox->snapshot, m->name)) ||
           (template && str_eq(template->snapshot, m->name));
}

/* --- tenants --- */

static const char *tenant_of_row(const ProtobufCMessage *m) {
    return m->descriptor == &orlop__sandbox__descriptor
               ? ((const Orlop__Sandbox *) m)->tenant
               : ((const Orlop__SandboxTemplate *) m)->tenant;
}

int sandbox_check_count(const struct state *s, const struct map *table, const char *tenant,
                        struct err *why) {
    const bool templates = table == &s->sandbox_templates;
    const size_t most = templates ? SANDBOX_TEMPLATES_MAX : SANDBOXES_MAX;
    const char *what =
        templates ? "sandbox templates and snapshots" : "sandboxes, including paused ones";
    size_t own = 0, of_tenants = 0;
    const ProtobufCMessage *m;
    for (size_t i = 0; *tenant && (m = rows_next(table, &i));) {
        own += str_eq(tenant_of_row(m), tenant);
        of_tenants += *tenant_of_row(m) != 0;
    }
    if (own >= shares_one(most))
        return err_say(why, -EDQUOT, "a tenant can have at most %zu %s", own, what);
    if (map_len(table) >= most || of_tenants >= shares_all(most))
        return err_say(why, -ENOSPC, "the cluster has reached its limit of %s", what);
    return 0;
}

const char *sandbox_first_id_of_tenant(const struct map *table, const char *tenant) {
    const char *id;
    void *row;
    for (size_t i = 0; map_next(table, &i, &id, &row);)
        if (str_eq(tenant_of_row(row), tenant)) return id;
    return NULL;
}
