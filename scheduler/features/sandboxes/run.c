// SPDX-License-Identifier: Apache-2.0
#include "run.h"

#include <errno.h>
#include <openssl/sha.h>
#include <sys/random.h>

#include "manifest.h"
#include "placement.h"
#include "proto/base/hex.h"
#include "scheduler/features/snapshots/api.h"
#include "scheduler/features/snapshots/state/apply_snap.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "warm.h"

void plan_init_sandbox(struct sandbox_plan *p, const struct state *s, struct arena *a,
                       int64_t now_ms) {
    *p = (struct sandbox_plan){
        .state = s, .arena = a, .now_ms = now_ms, .change = ORLOP__SANDBOX_CHANGE__INIT};
}

Orlop__Sandbox *plan_edit_sandbox(struct sandbox_plan *p, const Orlop__Sandbox *m) {
    p->sandbox = *m;
    return p->change.sandbox = &p->sandbox;
}

Orlop__SandboxTemplate *plan_edit_template(struct sandbox_plan *p,
                                           const Orlop__SandboxTemplate *t) {
    p->template = *t;
    return p->change.template_ = &p->template;
}

const char *plan_strdup(struct sandbox_plan *p, const char *text) {
    char *copy = arena_strdup(p->arena, text);
    if (copy) str_make_printable(copy, ""); /* truncated UTF-8 could not be stored */
    return copy ? copy : "";
}

void run_make_id(const Orlop__RequestId *request, char ret[static SANDBOX_ID_LEN + 1]) {
    uint8_t seed[16 + sizeof request->number], hash[SHA256_DIGEST_LENGTH];
    if (request && request->client.len == 16) {
        memcpy(seed, request->client.data, 16);
        memcpy(seed + 16, &request->number, sizeof request->number);
    } else {
        ensure(getrandom(seed, sizeof seed, 0) == sizeof seed); /* no short reads at this size */
    }
    SHA256(seed, sizeof seed, hash);
    hex_encode(hash, SANDBOX_ID_LEN / 2, ret);
}

static const char *make_token(struct sandbox_plan *p) {
    char token[2 * SANDBOX_ID_LEN + 1];
    run_make_id(NULL, token);
    run_make_id(NULL, token + SANDBOX_ID_LEN);
    return plan_strdup(p, token);
}

Orlop__Sandbox *run_plan_sandbox_of(struct sandbox_plan *p, const Orlop__SandboxTemplate *t,
                                    const char *id) {
    Orlop__Sandbox *m = plan_edit_sandbox(p, &(Orlop__Sandbox) ORLOP__SANDBOX__INIT);
    m->id = id;
    m->tenant = t->tenant;
    m->template_ = *t->name ? t->name : t->id;
    m->program = t->program;
    m->access_token = make_token(p);
    m->traffic_token = make_token(p);
    m->created_unix_ms = p->now_ms;
    return m;
}

/* --- starting --- */

static int plan_network_creation(struct sandbox_plan *p, struct err *why) {
    static char name[] = SANDBOX_NETWORK;
    Orlop__NetworkCreateRequest *r = pb_new(p->arena, network_create_request);
    if (!r || !(r->network = pb_new(p->arena, network)))
        return err_set(why, -ENOMEM, "cannot start the sandbox");
    r->tenant = p->sandbox.tenant;
    r->network->name = r->network->key = name;
    r->network->isolated = true;
    p->change.sandbox = NULL;
    p->change.network = r;
    return apply_admits(p->state, ORLOP__ENTRY__WHAT_NETWORK_CREATE, &r->base, why);
}

static int plan_part_restore(struct sandbox_plan *p, Orlop__Swap *w, const Orlop__SnapPart *part,
                             const struct node *n, struct err *why) {
    const Orlop__Service *def = p->sandbox.program->app->services[0];
    const bool is_memory = snap_is_memory(part->place);
    if (!snap_live_node_with_part(p->state, part, NULL))
        return 0; /* only the memory part can be unavailable */
    Orlop__SwapFill *f = pb_new(p->arena, swap_fill);
    if (!f) return err_set(why, -ENOMEM, "cannot start the sandbox");
    f->place = part->place;
    f->node = n->name;
    f->tree = part->tree;
    f->bytes = part->bytes;
    f->from = part->nodes;
    f->n_from = part->n_nodes;
    if (!is_memory) f->limit_bytes = def->resources->root_bytes;
    PB_LIST_ADD(p->arena, w, fills, f);
    if (is_memory) p->sandbox.boots = false;
    return 0;
}

static int plan_clone_from_snapshot(struct sandbox_plan *p, Orlop__App *app,
                                    const struct run_origin *origin, struct err *why) {
    char key[TENANT_FULL_MAX];
    int r = sandbox_check_saved_disk(p->state, app->tenant, origin->snapshot, why);
    if (r < 0) return r;

    const Orlop__Snap *from = sandbox_find_snapshot(p->state, app->tenant, origin->snapshot);
    Orlop__SwapBeginRequest *q = pb_new(p->arena, swap_begin_request);
    Orlop__Swap *w = pb_new(p->arena, swap);
    if (!q || !w) return err_set(why, -ENOMEM, "cannot start the sandbox");
    q->swap = w;
    q->manifest = app;
    w->id = snapshots_new_swap_id();
    w->kind = ORLOP__SWAP__KIND__CLONE;
    w->app = plan_strdup(p, sandbox_app_key(&p->sandbox, key));
    w->snapshot = from->name;
    PB_LIST_ADD(p->arena, w, services, app->services[0]->name);
    for (size_t i = 0; !r && i < from->n_parts; i++)
        if (origin->with_memory || !snap_is_memory(from->parts[i]->place))
            r = plan_part_restore(p, w, from->parts[i], origin->node, why);
    p->change.swap = q;
    return r < 0 ? r : apply__check_swap_request(p->state, q, why);
}

/* Steps: check the tenant's quotas; choose the node; choose the snapshot, which may depend on the node. */
static int plan_deployment(struct sandbox_plan *p, Orlop__App *app, struct run_origin *from,
                           struct err *why) {
    Orlop__AppApplyRequest *q = pb_new(p->arena, app_apply_request);
    if (!q || !app) return err_set(why, -ENOMEM, "cannot start the sandbox");
    q->app = app;
    q->tenant = app->tenant;
    int r = apply_admits_app(p->state, q, why);
    if (r < 0) return r;

    const struct placement_wish wish = {from->node, from->template, p->sandbox.id};
    r = placement_choose_for_app(p->state, app, &wish, &from->node, why);
    if (r < 0) return r;

    const Orlop__SandboxWarm *warm =
        from->template ? warm_for_node(p->state, from->template, from->node) : NULL;
    if (warm) from->snapshot = warm->snapshot;
    from->with_memory |= warm != NULL;
    if (*from->snapshot) return plan_clone_from_snapshot(p, app, from, why);
    p->change.deploy = q;
    return 0;
}

/* Sandboxes can resolve each other's container names, so the app's name omits the ID, which gives access to ports. */
int run_plan_start(struct sandbox_plan *p, struct run_origin from, struct err *why) {
    const bool expects_memory = from.with_memory;
    Orlop__Sandbox *m = &p->sandbox;
    char suffix[SANDBOX_ID_LEN + 1], name[32];
    const struct network *network = state_network_named(p->state, m->tenant, SANDBOX_NETWORK);
    if (!network) return plan_network_creation(p, why);
    if (!net_definition(network) || !net_definition(network)->isolated)
        return err_say(why, -EEXIST,
                       "sandboxes need the name of network " SANDBOX_NETWORK
                       "; remove that network");
    run_make_id(NULL, suffix);
    snprintf(name, sizeof name, "sandbox-%.12s", suffix);
    m->app = plan_strdup(p, name);
    m->phase = SANDBOX_STARTING;
    m->started_unix_ms = p->now_ms;
    m->deadline_unix_ms = p->now_ms + SANDBOX_START_MS + (int64_t) m->program->ready_timeout_ms;
    m->error = m->memory_lost = plan_strdup(p, "");
    m->boots = true;
    const int r = plan_deployment(p, manifest_for_sandbox_app(p->arena, p->state, m), &from, why);

    if (m->boots && expects_memory)
        m->memory_lost = plan_strdup(p, "its memory was not saved, or is on no node that is up");
    m->origin = plan_strdup(p, from.snapshot);
    return r;
}

int run_plan_resume(struct sandbox_plan *p, const Orlop__Sandbox *m, uint64_t timeout_ms,
                    bool with_memory, struct err *why) {
    const Orlop__Snap *saved = sandbox_find_snapshot(p->state, m->tenant, m->snapshot);
    const struct run_origin from = {.snapshot = m->snapshot,
                                    .with_memory = with_memory,
                                    .node = saved ? snap_live_node_with_all_parts(p->state, saved)
                                                  : NULL};
    plan_edit_sandbox(p, m)->timeout_ms = timeout_ms;
    const int r = run_plan_start(p, from, why);
    if (!with_memory) p->sandbox.memory_lost = plan_strdup(p, "a boot was requested");
    return r;
}

void run_plan_pause(struct sandbox_plan *p, const Orlop__Sandbox *m, bool with_memory) {
    char name[SANDBOX_SNAPSHOT_NAME_MAX];
    Orlop__Sandbox *next = plan_edit_sandbox(p, m);
    next->phase = SANDBOX_PAUSING;
    next->without_memory = !with_memory;
    next->snapshot = plan_strdup(p, sandbox_snapshot_name(p->state, m->id, "", name));
    next->error = plan_strdup(p, "");
    next->pause_failed_unix_ms = 0;
}

void run_plan_removal(struct sandbox_plan *p, const Orlop__Sandbox *m) {
    Orlop__Sandbox *next = plan_edit_sandbox(p, m);
    next->phase = SANDBOX_REMOVING;
    next->moving = false;
    next->snapshot = next->last_pause = next->error = plan_strdup(p, "");
}
