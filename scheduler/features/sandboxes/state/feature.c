// SPDX-License-Identifier: Apache-2.0
/* Applies SandboxChange, and stores the tables. The new row decides what becomes of the objects that the old one owned. */
#include "guard.h"
#include "quota.h"
#include "scheduler/features/snapshots/state/apply_snap.h"
#include "scheduler/state/apply/apply_internal.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"

enum { ROW_BUDGET_BYTES = 1 << 20, ANSWER_BYTES = 4096, RESTORE_GRACE_MS = 3600000 };

/* For an action that may be rejected because it is not needed. */
static int ignore_unless_enomem(int result) {
    return result == -ENOMEM ? result : 0;
}

/* --- owned objects --- */

/* Call after the row that owned the snapshot NAME has changed. */
static int remove_snapshot_if_unowned(struct state *s, const char *tenant, const char *name) {
    Orlop__SnapRemoveRequest r = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    const Orlop__Snap *m = sandbox_find_snapshot(s, tenant, name);
    r.tenant = tenant;
    r.name = name;
    return m && !sandbox_snapshot_is_owned(s, m)
               ? ignore_unless_enomem(apply__snap_remove(s, &r, NULL))
               : 0;
}

static int remove_unused_network(struct state *s, const char *tenant) {
    static char name[] = SANDBOX_NETWORK;
    Orlop__NetworkRemoveRequest r = ORLOP__NETWORK_REMOVE_REQUEST__INIT;
    const struct network *n = state_network_named(s, tenant, name);
    if (!n || !net_definition(n) || !net_definition(n)->isolated ||
        sandbox_index_of_tenant(s, tenant)->ordered.n ||
        sandbox_first_template_of_tenant(s, tenant))
        return 0;
    r.tenant = tenant;
    r.name = name;
    return ignore_unless_enomem(apply__network_remove(s, &r, NULL));
}

/* Concurrent requests may have chosen the same node. The loser then plans again. */
static int begin_swap(struct state *s, const Orlop__SwapBeginRequest *q, struct err *why) {
    const struct node *n = q->swap->n_fills ? state_node(s, q->swap->fills[0]->node) : NULL;
    if (!n || sandbox_check_node_capacity(n, q->manifest->services[0], NULL) < 0)
        return err_say(why, -ESTALE, "the node has no room any more");
    return apply__swap_begin(s, q, why);
}

static int deploy_sandbox_app(struct state *s, const Orlop__SandboxChange *c, struct err *why) {
    struct buf answer;
    if (c->swap) return begin_swap(s, c->swap, why);
    if (!c->deploy) return 0;
    buf_init(&answer, ANSWER_BYTES);
    int r = apply__app_apply(s, c->deploy, &answer, why);
    buf_fini(&answer);
    return r;
}

/* There are no previous files to return to, and an unfinished swap would count against the tenant. */
static int accept_swap(struct state *s, const Orlop__Sandbox *m) {
    char key[TENANT_FULL_MAX];
    Orlop__SwapBeginRequest r = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__Swap swap = ORLOP__SWAP__INIT;
    if (!sandbox_active_swap(s, m)) return 0;
    (void) sandbox_app_key(m, key);
    swap.app = key;
    r.swap = &swap;
    r.accept = true;
    return ignore_unless_enomem(apply__swap_begin(s, &r, NULL));
}

/* A swap may briefly block the app's removal. The leader then repeats the change. */
static int remove_sandbox_app(struct state *s, const Orlop__Sandbox *m) {
    char key[TENANT_FULL_MAX];
    Orlop__AppRemoveRequest removal = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__AppLifeRequest kill = ORLOP__APP_LIFE_REQUEST__INIT;
    struct app *a = sandbox_app(s, m);
    struct buf answer;
    if (swaps_check_removal(s, sandbox_app_key(m, key), NULL) < 0) return 0;
    removal.app = kill.app = key;
    removal.volumes = true;
    kill.verb = ORLOP__LIFE_VERB__LIFE_KILL;
    int r = a ? apply__remove_app(s, a, &removal) : 0;
    if (!r) r = apply__end_swap_on_app_removal(s, key, true);
    buf_init(&answer, ANSWER_BYTES);
    if (!r) r = ignore_unless_enomem(apply__app_lifecycle(s, &kill, &answer, NULL));
    buf_fini(&answer);
    return r;
}

static int apply_phase_effects(struct state *s, const Orlop__Sandbox *m) {
    struct task *t = sandbox_task(s, m);
    if (t) state__touch_task(s, t); /* for its SandboxOrders */
    if (m->phase == SANDBOX_RUNNING) return accept_swap(s, m);
    return m->phase == SANDBOX_PAUSED || m->phase == SANDBOX_REMOVING ? remove_sandbox_app(s, m)
                                                                      : 0;
}

/* --- rows --- */

static int check_row_version(const struct state *s, const char *tenant, uint64_t has,
                             uint64_t expected, struct err *why) {
    if (has != expected) return err_say(why, -ESTALE, "the sandbox or template has changed");
    if (*tenant && !state_tenant(s, tenant))
        return err_say(why, -ENOENT, "there is no tenant %.64s", tenant);
    return 0;
}

/* Takes ownership of ROW; NULL deletes ID. The caller frees the previous row. */
static int replace_row(struct map *table, const char *id, void *row) {
    if (!row) map_del(table, id);
    if (!row || map_set(table, id, row) == 0) return 0;
    row_free(row);
    return -ENOMEM;
}

static int change_sandbox(struct state *s, const Orlop__SandboxChange *c, struct err *why) {
    const Orlop__Sandbox *m = c->sandbox;
    Orlop__Sandbox *old = map_get(&s->sandboxes, m->id);
    void *row = NULL;
    int r = check_row_version(s, m->tenant, old ? old->mod : 0, m->mod, why);
    if (!r && !old && !m->helper) r = sandbox_quota_check(s, m->tenant, why);
    if (!r && !c->remove) r = row_new(&m->base, ROW_BUDGET_BYTES, "a sandbox", &row, why);
    if (!r) r = deploy_sandbox_app(s, c, why);
    if (r < 0) {
        row_free(row);
        return r;
    }
    if (row) ((Orlop__Sandbox *) row)->mod = s->applied_idx;
    if (replace_row(&s->sandboxes, m->id, row) < 0 || sandbox_index_replace(s, old, row) < 0)
        return -ENOMEM;
    r = c->remove ? remove_unused_network(s, m->tenant) : apply_phase_effects(s, m);
    if (!r && old) r = remove_snapshot_if_unowned(s, old->tenant, old->snapshot);
    if (!r && old) r = remove_snapshot_if_unowned(s, old->tenant, old->last_pause);
    row_free(old);
    return r;
}

/* T (NULL: none) replaces the template ID, whose snapshots are removed unless T has them too. */
static int put_template(struct state *s, const char *id, const Orlop__SandboxTemplate *t,
                        struct err *why) {
    Orlop__SandboxTemplate *old = map_get(&s->sandbox_templates, id);
    void *row = NULL;
    int r = t ? row_new(&t->base, ROW_BUDGET_BYTES, "a sandbox template", &row, why) : 0;
    if (row) ((Orlop__SandboxTemplate *) row)->mod = s->applied_idx;
    if (!r) r = replace_row(&s->sandbox_templates, id, row);
    if (r < 0 || !old) return r;

    r = remove_snapshot_if_unowned(s, old->tenant, old->snapshot);
    if (!r && old->warming) r = remove_snapshot_if_unowned(s, old->tenant, old->warming->snapshot);
    for (size_t i = 0; !r && i < old->n_warm; i++)
        r = remove_snapshot_if_unowned(s, old->tenant, old->warm[i]->snapshot);
    row_free(old);
    return r;
}

/* OLD has the name of T. It is removed with its last tag. */
static int take_tags_from(struct state *s, const Orlop__SandboxTemplate *old,
                          const Orlop__SandboxTemplate *t) {
    size_t n;
    const char *const *tags = sandbox_template_tags(old, &n);
    auto_free const char **left = mem_array(n, sizeof *left);
    Orlop__SandboxTemplate next = *old;
    if (!left) return -ENOMEM;

    next.tags = left;
    next.n_tags = 0;
    for (size_t i = 0; i < n; i++)
        if (!sandbox_template_has_tag(t, tags[i])) left[next.n_tags++] = tags[i];
    return next.n_tags == n ? 0 : put_template(s, old->id, next.n_tags ? &next : NULL, NULL);
}

static int change_template(struct state *s, const Orlop__SandboxChange *c, struct err *why) {
    const Orlop__SandboxTemplate *t = c->template_, *other;
    const Orlop__SandboxTemplate *old = map_get(&s->sandbox_templates, t->id);
    int r = check_row_version(s, t->tenant, old ? old->mod : 0, t->mod, why);
    if (!r && !old) r = sandbox_quota_check_template(s, t->tenant, why);
    if (!r) r = put_template(s, t->id, c->remove ? NULL : t, why);
    if (r < 0) return r;
    if (c->remove) return remove_unused_network(s, t->tenant);
    if (t->capturing || !*t->name) return 0;

    for (size_t i = 0; !r && (other = map_next_value(&s->sandbox_templates, &i));)
        if (str_eq(other->name, t->name) && str_eq(other->tenant, t->tenant) && !other->capturing &&
            !str_eq(other->id, t->id))
            r = take_tags_from(s, other, t);
    return r;
}

static int apply_change(struct state *s, const Orlop__Entry *e, struct buf *, struct err *why) {
    if (e->what_case != ORLOP__ENTRY__WHAT_SANDBOX) return ENTRY_NOT_HANDLED;
    const Orlop__SandboxChange *c = e->sandbox;
    if (c->network) return apply__network_create(s, c->network, why);
    if (c->sandbox) return change_sandbox(s, c, why);
    return c->template_ ? change_template(s, c, why) : err_say(why, -EINVAL, "the change is empty");
}

/* --- Raft snapshots --- */

static int save_sandboxes(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    if (!map_len(&s->sandboxes) && !map_len(&s->sandbox_templates)) return 0;
    Orlop__SandboxState *m = out->sandboxes = pb_new(a, sandbox_state);
    if (!m) return -ENOMEM;
    m->sandboxes = rows_list(a, &s->sandboxes, &m->n_sandboxes);
    m->templates = rows_list(a, &s->sandbox_templates, &m->n_templates);
    return m->sandboxes && m->templates ? 0 : -ENOMEM;
}

static int load_row(struct map *table, const char *id, const Orlop__SandboxProgram *program,
                    const ProtobufCMessage *m, struct err *why) {
    void *row;
    if (map_get(table, id) || !program || !program->app || program->app->n_services != 1 ||
        !program->app->services[0]->resources)
        return -EINVAL;
    int r = row_new(m, ROW_BUDGET_BYTES, "a sandbox", &row, why);
    return r < 0 ? r : replace_row(table, id, row);
}

static int load_sandboxes(struct state *s, const Orlop__Snapshot *snapshot, struct err *why) {
    const Orlop__SandboxState *all = snapshot->sandboxes;
    int r = 0;
    for (size_t i = 0; !r && all && i < all->n_sandboxes; i++) {
        const Orlop__Sandbox *m = all->sandboxes[i];
        r = m->settings ? load_row(&s->sandboxes, m->id, m->program, &m->base, why) : -EINVAL;
        if (!r) r = sandbox_index_replace(s, NULL, map_get(&s->sandboxes, m->id));
    }
    for (size_t i = 0; !r && all && i < all->n_templates; i++) {
        const Orlop__SandboxTemplate *t = all->templates[i];
        r = load_row(&s->sandbox_templates, t->id, t->program, &t->base, why);
    }
    return state_load_result(r, "a sandbox or its template", why);
}

static void free_sandboxes(struct state *s) {
    sandbox_index_free(s);
    rows_fini(&s->sandboxes, row_free);
    rows_fini(&s->sandbox_templates, row_free);
}

/* --- hooks --- */

/* A clock that was ahead would otherwise extend every deadline by its error. */
static int clamp_deadlines(struct state *s) {
    map_each (Orlop__Sandbox, m, &s->sandboxes) {
        if (m->started_unix_ms <= s->now_ms) continue;
        m->deadline_unix_ms -= m->started_unix_ms - s->now_ms;
        m->started_unix_ms = s->now_ms;
    }
    return 0;
}

/* The restored state has no swaps, so the run would start without the files of its snapshot. */
static int abandon_start(struct state *s, Orlop__Sandbox *m) {
    const struct task *t = sandbox_task(s, m);
    if (!*m->origin || (t && t->status.state == ORLOP__TASK_STATE__RUNNING)) return 0;
    m->phase = *m->snapshot ? SANDBOX_PAUSED : SANDBOX_REMOVING;
    m->moving = false;
    m->deadline_unix_ms = s->now_ms;
    return sandbox_index_replace(s, m, m);
}

/* Deadlines may have been extended since the backup, so their owners get time to do it again. */
static int adapt_to_restore(struct state *s, struct replaced_state *) {
    map_each (Orlop__Sandbox, m, &s->sandboxes) {
        if (m->phase == SANDBOX_RUNNING && m->deadline_unix_ms < s->now_ms + RESTORE_GRACE_MS)
            m->deadline_unix_ms = s->now_ms + RESTORE_GRACE_MS;
        if (m->phase == SANDBOX_STARTING && abandon_start(s, m) < 0) return -ENOMEM;
    }
    return 0;
}

/* A sandbox's egress policy depends on whether its tenant has one. */
static void resend_sandbox_tasks(struct state *s) {
    const Orlop__Sandbox *m;
    for (size_t i = 0; (m = sandbox_index_next_active(s, &i));) {
        struct task *t = sandbox_task(s, m);
        if (t) state__touch_task(s, t);
    }
}

static void sandbox_entry_owner(const Orlop__Entry *e, const char **tenant, const char **) {
    const Orlop__SandboxChange *c = e->what_case == ORLOP__ENTRY__WHAT_SANDBOX ? e->sandbox : NULL;
    if (c && c->sandbox) *tenant = c->sandbox->tenant;
    if (c && c->template_) *tenant = c->template_->tenant;
}

static int check_disk_exists(const struct task *t, struct err *why) {
    char what[LOCALITY_TEXT_MAX];
    const Orlop__Sandbox *m = sandbox_of_service(t->service);
    if (!m || m->phase == SANDBOX_STARTING ||
        data_required_node(t->service->app->state, t->service, t->spec, t->def, t->slot, what))
        return 0;
    return err_say(why, -ENODATA, "the disk of sandbox %s is lost", m->id);
}

static int check_tenant_has_no_sandboxes(const struct state *s, const char *tenant,
                                         struct err *why) {
    const struct tenant_sandboxes *own = sandbox_index_of_tenant(s, tenant);
    if (own->ordered.n)
        return state_tenant_in_use(why, tenant, "sandboxes", "sandbox rm", own->ordered.v[0]->id);

    const bool has_builds = s->rules >= RULES_SANDBOX_RECIPES;
    map_each (const Orlop__SandboxTemplate, t, &s->sandbox_templates) {
        /* A build that runs has a sandbox. One that has failed or never started goes with its tenant. */
        if (!str_eq(t->tenant, tenant) || (has_builds && t->capturing)) continue;
        return state_tenant_in_use(why, tenant, "sandbox templates", "sandbox template rm",
                                   has_builds && *t->name && !t->expires_unix_ms ? t->name : t->id);
    }
    return 0;
}

static void remove_leftovers_of_tenant(struct state *s, const char *tenant) {
    if (s->rules < RULES_SANDBOX_RECIPES) return;
    map_each (const Orlop__SandboxTemplate, t, &s->sandbox_templates)
        if (str_eq(t->tenant, tenant)) ensure(put_template(s, t->id, NULL, NULL) != -ENOMEM);
    ensure(remove_unused_network(s, tenant) == 0);
}

const struct state_feature sandboxes_state = {
    .apply = apply_change,
    .guard = sandbox_guard_generic_request,
    .save = save_sandboxes,
    .load = load_sandboxes,
    .fini = free_sandboxes,
    .entry_owner = sandbox_entry_owner,
    .backup_restored = adapt_to_restore,
    .tenant_changing = resend_sandbox_tasks,
    .clamp_times = clamp_deadlines,
    .check_task_data = check_disk_exists,
    .tenant_removed = remove_leftovers_of_tenant,
    .check_tenant_removal = check_tenant_has_no_sandboxes,
};
