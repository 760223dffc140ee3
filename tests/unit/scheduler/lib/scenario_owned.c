// SPDX-License-Identifier: Apache-2.0
/* What people own beside apps, and how everything is removed in the end. */
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scenario_int.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/state/apps/secret_store.h"

enum { ROUNDS_MAX = 30, SCRIPT_MAX = 1 << 16 };

/* The networks collected for a manifest, by hand instead. */
static void create_networks(struct scenario *sc, const char *tenant) {
    for (size_t i = 0; i < sc->manifest.app.n_networks; i++) {
        Orlop__NetworkCreateRequest r = ORLOP__NETWORK_CREATE_REQUEST__INIT;
        Orlop__RequestId id;
        scenario__request_id(sc, &id);
        r.request = &id;
        r.network = sc->manifest.networks[i];
        if (tenant) r.tenant = tenant;
        scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NETWORK_CREATE, &r);
    }
    manifest_text_fini(&sc->manifest);
    manifest_text_init(&sc->manifest);
}

static void remove_network(struct scenario *sc, const char *name) {
    Orlop__NetworkRemoveRequest r = ORLOP__NETWORK_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    char tenant[TENANT_NAME_MAX];
    scenario__request_id(sc, &id);
    r.request = &id;
    r.tenant = scenario__tenant(name, tenant);
    r.name = tenant_bare(name);
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NETWORK_REMOVE, &r);
}

static void create_secret(struct scenario *sc, const char *name, const char *data) {
    Orlop__ContentCreateRequest r = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    Orlop__StoredContent c = ORLOP__STORED_CONTENT__INIT;
    Orlop__RequestId id;
    char tenant[TENANT_NAME_MAX];
    scenario__request_id(sc, &id);
    r.request = &id;
    r.tenant = scenario__tenant(name, tenant);
    r.content = &c;
    c.name = tenant_bare(name);
    c.data = (ProtobufCBinaryData){strlen(data), (uint8_t *) data};
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_CONTENT_CREATE, &r);
}

static void remove_secret(struct scenario *sc, const char *name) {
    Orlop__ContentRemoveRequest r = ORLOP__CONTENT_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    char tenant[TENANT_NAME_MAX];
    scenario__request_id(sc, &id);
    r.request = &id;
    r.tenant = scenario__tenant(name, tenant);
    r.name = tenant_bare(name);
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_CONTENT_REMOVE, &r);
}

static void remove_snapshot(struct scenario *sc, const char *name) {
    Orlop__SnapRemoveRequest r = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    char tenant[TENANT_NAME_MAX];
    scenario__request_id(sc, &id);
    r.request = &id;
    r.tenant = scenario__tenant(name, tenant);
    r.name = tenant_bare(name);
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_SNAP_REMOVE, &r);
}

static void remove_tenant(struct scenario *sc, const char *name) {
    Orlop__TenantRemoveRequest r = ORLOP__TENANT_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.name = name;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_TENANT_REMOVE, &r);
}

/* --- the end --------------------------------------------------------------------------------- */

static void write_keys(struct buf *b, const struct map *m, const char *verb) {
    const char *name;
    for (size_t i = 0; map_next(m, &i, &name, NULL);) buf_printf(b, "$ %s %s\n", verb, name);
}

/* The commands that remove what is there, as far as it may go yet. None: nothing is left. */
static void write_removals(struct buf *b, const struct state *s) {
    char full[TENANT_FULL_MAX];
    const Orlop__Swap *swap;
    const Orlop__Snap *snap;
    const struct network *n;
    void *value;
    /* An undo waits for other containers that use its volumes, and tells the user to kill them. */
    char name[STATE_NAME_MAX];
    map_each (const struct task, t, &s->tasks) {
        swap = snaps_find_app_swap(s, t->service->app->name);
        if (!swap || !swap->back || snaps_swap_is_over(swap) || t->service->held ||
            t->status.state != ORLOP__TASK_STATE__RUNNING)
            continue;
        buf_printf(b, "$ kill %s %s signal=9\n", swap->app, state_task_name(t, name));
        buf_printf(b, "$ maybe %s failed exit=137 gone\n", t->id);
    }
    for (size_t i = 0; (swap = snaps_next_swap(s, &i));)
        if (!snaps_swap_is_over(swap))
            buf_printf(b, "$ step %s\n$ accept %s\n", swap->app, swap->app);
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);)
        buf_printf(b, "$ remove %s leave\n", ((const struct app *) value)->name);
    for (size_t i = 0; (snap = snaps_next(s, &i));)
        buf_printf(b, "$ snapshot-rm %s\n", tenant_beside(snap->app, snap->name, full));
    for (size_t i = 0; (n = index_next(&s->networks, &i));)
        buf_printf(b, "$ delete %s\n", tenant_full(n->tenant, n->name, full));
    for (size_t i = 0; map_next(&s->contents, &i, NULL, &value);) {
        const Orlop__StoredContent *c = ((const struct stored_content *) value)->m;
        buf_printf(b, "$ secret-rm %s\n", tenant_full(c->tenant, c->name, full));
    }
    write_keys(b, &s->homes, "give-up");
    write_keys(b, &s->tenants, "tenant-rm");
}

static void expect_nothing_held(const struct state *s) {
    const struct holding *h;
    size_t first = 0;
    ensure(!map_len(&s->tasks) && !map_len(&s->network_names) && !s->contents_bytes);
    ensure(list_empty(&s->services_changed) && !snaps_next_manifest(s, &first));
    for (size_t i = 0; (h = index_next(&s->addresses, &i));) ensure(!h->held);
}

static void empty(struct scenario *sc) {
    struct buf b;
    buf_init(&b, SCRIPT_MAX);
    scenario__commit(sc);
    buf_puts(&b, "$ acks on\n");
    write_keys(&b, &sc->s.nodes, "up");
    for (int round = 0; b.len; round++) {
        bool everything_goes = round < ROUNDS_MAX;
        ensure(everything_goes);
        buf_puts(&b, "$ settle\n$ obey\n$ settle\n$ time +70000\n");
        ensure(buf_error(&b) == 0);
        scenario__lines(sc, buf_str(&b));
        buf_fini(&b);
        buf_init(&b, SCRIPT_MAX);
        write_removals(&b, &sc->s);
    }
    buf_fini(&b);
    expect_nothing_held(&sc->s);
}

bool scenario__owned(struct scenario *sc, const char **w, size_t n) {
    if (str_eq(w[0], "create"))
        create_networks(sc, n > 1 ? w[1] : NULL);
    else if (str_eq(w[0], "delete"))
        remove_network(sc, w[1]);
    else if (str_eq(w[0], "secret"))
        create_secret(sc, w[1], w[2]);
    else if (str_eq(w[0], "secret-rm"))
        remove_secret(sc, w[1]);
    else if (str_eq(w[0], "snapshot-rm"))
        remove_snapshot(sc, w[1]);
    else if (str_eq(w[0], "tenant-rm"))
        remove_tenant(sc, w[1]);
    else if (str_eq(w[0], "empty"))
        empty(sc);
    else
        return false;
    return true;
}
