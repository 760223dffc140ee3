// SPDX-License-Identifier: Apache-2.0
#include "table.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"

#define SNAPSHOT_PREFIX "sandbox-"

const Orlop__Sandbox *sandbox_lookup(const struct state *s, const char *tenant, const char *id,
                                     struct err *why) {
    const Orlop__Sandbox *m = map_get(&s->sandboxes, id);
    if (m && str_eq(m->tenant, tenant) && m->phase != SANDBOX_REMOVING && !m->helper) return m;
    (void) err_say(why, -ENOENT, "no such sandbox: %.64s", id);
    return NULL;
}

const char *const *sandbox_template_tags(const Orlop__SandboxTemplate *t, size_t *ret_n) {
    static const char *const only_default[] = {SANDBOX_DEFAULT_TAG};
    *ret_n = t->n_tags ? t->n_tags : 1;
    return t->n_tags ? t->tags : only_default;
}

bool sandbox_template_has_tag(const Orlop__SandboxTemplate *t, const char *tag) {
    size_t n;
    const char *const *tags = sandbox_template_tags(t, &n);
    for (size_t i = 0; i < n; i++)
        if (str_eq(tags[i], tag)) return true;
    return false;
}

static bool template_is_called(const Orlop__SandboxTemplate *t, const char *name) {
    const size_t len = strcspn(name, ":");
    const char *tag = name[len] ? name + len + 1 : SANDBOX_DEFAULT_TAG;
    if (len == strlen(t->id) && str_starts(name, t->id)) return str_eq(tag, SANDBOX_DEFAULT_TAG);
    return len && len == strlen(t->name) && str_starts(name, t->name) &&
           (str_eq(tag, t->id) || sandbox_template_has_tag(t, tag));
}

const Orlop__SandboxTemplate *sandbox_template_lookup(const struct state *s, const char *tenant,
                                                      const char *name, struct err *why) {
    map_each_while (*name, const Orlop__SandboxTemplate, t, &s->sandbox_templates)
        if (str_eq(t->tenant, tenant) && !t->capturing && template_is_called(t, name)) return t;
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

const char *sandbox_destination(const struct state *s, const Orlop__Sandbox *m) {
    const Orlop__Swap *w = m->phase == SANDBOX_STARTING ? sandbox_active_swap(s, m) : NULL;
    const struct task *t = w ? sandbox_task(s, m) : NULL;
    return w && w->n_fills && (!t || !t->node) ? w->fills[0]->node : NULL;
}

int sandbox_check_node_capacity(const struct node *n, const Orlop__Service *def, struct err *why) {
    struct node after = rule_node_without_own_claim(n, NULL);
    const Orlop__Sandbox *m;
    for (size_t i = 0; (m = sandbox_index_next_active(n->state, &i));) {
        const char *destination = sandbox_destination(n->state, m);
        if (destination && str_eq(destination, n->name))
            after.memory_reserved_bytes += rule_reserved_memory_bytes(m->program->app->services[0]);
    }
    return rule_fits(&after, &(struct spec_service){.def = def}, why);
}

/* --- snapshots --- */

const char *sandbox_snapshot_name(const struct state *s, const char *owner, const char *suffix,
                                  char buf[static SANDBOX_SNAPSHOT_NAME_MAX]) {
    snprintf(buf, SANDBOX_SNAPSHOT_NAME_MAX, SNAPSHOT_PREFIX "%.*s-%ju%s", SANDBOX_ID_LEN, owner,
             (uintmax_t) s->applied_idx, suffix);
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
    char key[TENANT_FULL_MAX];
    const Orlop__Snap *m = sandbox_find_snapshot(s, tenant, name);
    for (size_t i = 0; m && i < m->n_parts; i++) {
        const Orlop__SnapPart *part = m->parts[i];
        if (snap_is_memory(part->place) || snap_live_node_with_part(s, part, NULL)) continue;
        if (!snap_part_is_lost_but_optional(s, part))
            return err_say(why, -EHOSTDOWN, "the node with the sandbox's saved disk is down");
        m = NULL;
    }
    if (!m && STATE_FEATURES_CALL(is_restoring, s, sandbox_backup_name(tenant, key)))
        return err_say(why, -EHOSTDOWN, "the sandbox's saved disk is being restored from a backup");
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

const char *sandbox_snapshot_owner(const char *name, char buf[static SANDBOX_ID_LEN + 1]) {
    snprintf(buf, SANDBOX_ID_LEN + 1, "%.*s", SANDBOX_ID_LEN,
             str_starts(name, SNAPSHOT_PREFIX) ? name + strlen(SNAPSHOT_PREFIX) : "");
    return buf;
}

static const void *owner_in(const struct map *table, const char *snapshot) {
    char id[SANDBOX_ID_LEN + 1];
    return map_get(table, sandbox_snapshot_owner(snapshot, id));
}

const Orlop__SandboxProgram *sandbox_program_of_snapshot(const struct state *s, const char *name) {
    const Orlop__SandboxTemplate *t = owner_in(&s->sandbox_templates, name);
    const Orlop__Sandbox *m = owner_in(&s->sandboxes, name);
    return t ? t->program : m ? m->program : NULL;
}

const Orlop__SandboxTemplate *sandbox_template_of_snapshot(const struct state *s,
                                                           const char *name) {
    return owner_in(&s->sandbox_templates, name);
}

static bool template_owns(const Orlop__SandboxTemplate *t, const char *snapshot) {
    for (size_t i = 0; i < t->n_warm; i++)
        if (str_eq(t->warm[i]->snapshot, snapshot)) return true;
    return str_eq(t->snapshot, snapshot) || (t->warming && str_eq(t->warming->snapshot, snapshot));
}

bool sandbox_snapshot_is_owned(const struct state *s, const Orlop__Snap *m) {
    const Orlop__Sandbox *sandbox = owner_in(&s->sandboxes, m->name);
    const Orlop__SandboxTemplate *template = sandbox_template_of_snapshot(s, m->name);
    if (!m->of_sandbox) return false;
    if (sandbox && (str_eq(sandbox->snapshot, m->name) || str_eq(sandbox->last_pause, m->name)))
        return true;
    return template && template_owns(template, m->name);
}

const char *sandbox_saved_files(const Orlop__Sandbox *m) {
    return m->phase == SANDBOX_PAUSED || m->phase == SANDBOX_STARTING ? m->snapshot : m->last_pause;
}

/* --- lasting files --- */

bool sandbox_tenant_keeps_files(const struct state *s, const char *tenant) {
    const Orlop__Tenant *t = state_tenant(s, tenant);
    return !t || t->keep_sandboxes;
}

bool sandbox_snapshot_is_kept(const struct state *s, const Orlop__Snap *m) {
    const Orlop__Sandbox *sandbox = owner_in(&s->sandboxes, m->name);
    const Orlop__SandboxTemplate *t = sandbox_template_of_snapshot(s, m->name);
    if (t) return str_eq(t->snapshot, m->name) && !t->capturing && !t->expires_unix_ms;
    return sandbox && str_eq(sandbox_saved_files(sandbox), m->name);
}

bool sandbox_snapshot_needs_copy(const struct state *s, const Orlop__Snap *m) {
    const Orlop__Sandbox *sandbox = owner_in(&s->sandboxes, m->name);
    return sandbox_snapshot_is_kept(s, m) && (sandbox_template_of_snapshot(s, m->name) ||
                                              sandbox_tenant_keeps_files(s, sandbox->tenant));
}

const Orlop__Snap *sandbox_kept_snapshot(const struct state *s, const char *owner) {
    const Orlop__SandboxTemplate *t = map_get(&s->sandbox_templates, owner);
    const Orlop__Sandbox *sandbox = map_get(&s->sandboxes, owner);
    const Orlop__Snap *m = NULL;
    if (t)
        m = sandbox_find_snapshot(s, t->tenant, t->snapshot);
    else if (sandbox)
        m = sandbox_find_snapshot(s, sandbox->tenant, sandbox_saved_files(sandbox));
    return m && sandbox_snapshot_is_kept(s, m) ? m : NULL;
}

uint32_t sandbox_count_copies(const struct state *s, const Orlop__Snap *m) {
    uint32_t n = 0;
    for (size_t i = 0; m && i < m->n_parts; i++)
        for (size_t k = 0; !snap_is_memory(m->parts[i]->place) && k < m->parts[i]->n_nodes; k++)
            n += state_node(s, m->parts[i]->nodes[k]) != NULL;
    return n;
}

int64_t sandbox_expiry_unix_ms(const struct state *s, const Orlop__Sandbox *m) {
    const Orlop__Tenant *t = state_tenant(s, m->tenant);
    const bool expires = t && t->paused_ttl_ms && m->phase == SANDBOX_PAUSED && !m->moving;
    return expires ? m->deadline_unix_ms + (int64_t) t->paused_ttl_ms : 0;
}

/* No app can have this name, because it has a capital letter. */
const char *sandbox_backup_name(const char *tenant, char buf[static TENANT_FULL_MAX]) {
    return tenant_full(tenant, "Sandboxes", buf);
}

const char *sandbox_first_template_of_tenant(const struct state *s, const char *tenant) {
    map_each (const Orlop__SandboxTemplate, t, &s->sandbox_templates)
        if (str_eq(t->tenant, tenant)) return t->id;
    return NULL;
}
