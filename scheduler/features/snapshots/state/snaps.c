// SPDX-License-Identifier: Apache-2.0
#include "snaps.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "data_only.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/subpath.h"
#include "proto/model/standby.h"
#include "proto/validate/check.h"
#include "scheduler/state/rows.h"

/* A row's bytes are its packed size; a manifest's include snaps_manifest_overhead_bytes(). */
struct snaps {
    struct map manifests, snaps, verifications, standbys; /* rows.h */
    struct snap_index index; /* of `snaps`; its totals include `manifests` */
    struct map
        automatic_users; /* digest -> how many of that manifest's users are automatic snapshots */
    struct map stale;    /* nodes that need garbage collection */
};

static const struct snaps no_snaps;

static const struct snaps *tables_of(const struct state *s) {
    return s->snaps ? s->snaps : &no_snaps;
}

/* --- looking up ------------------------------------------------------------------------------ */

const Orlop__Snap *snaps_find(const struct state *s, const char *name) {
    return map_get(&tables_of(s)->snaps, name);
}

const Orlop__App *snaps_manifest(const struct state *s, const char *digest) {
    return map_get(&tables_of(s)->manifests, digest);
}

const Orlop__Snap *snaps_next(const struct state *s, size_t *pos) {
    return map_next_value(&tables_of(s)->snaps, pos);
}

const Orlop__Snap *snaps_next_of_app(const struct state *s, const char *app, size_t *pos) {
    const struct map *rows = map_get(&tables_of(s)->index.apps, app);
    return rows ? map_next_value(rows, pos) : NULL;
}

const Orlop__Snap *snaps_next_in(const struct state *s, enum snap_subset subset, size_t *pos) {
    return map_next_value(&tables_of(s)->index.subsets[subset], pos);
}

size_t snaps_max(const struct state *s) {
    return s->rules < RULES_LARGER_LIMITS ? SNAPS_MAX_BEFORE : SNAPS_MAX;
}

static uintptr_t count_automatic_users(const struct snaps *t, const char *digest) {
    return (uintptr_t) map_get(&t->automatic_users, digest);
}

const Orlop__App *snaps_next_requested_manifest(const struct state *s, size_t *pos) {
    const struct snaps *t = tables_of(s);
    const char *digest;
    void *row;
    while (map_next(&t->manifests, pos, &digest, &row))
        if (row_usage(row)->users > count_automatic_users(t, digest)) return row;
    return NULL;
}

const Orlop__App *snaps_next_manifest(const struct state *s, size_t *pos) {
    return map_next_value(&tables_of(s)->manifests, pos);
}

const Orlop__SnapVerification *snaps_verification(const struct state *s, const char *app) {
    return map_get(&tables_of(s)->verifications, app);
}

const char *snaps_standby_key(const char *app, const char *service,
                              char buf[static STANDBY_KEY_MAX]) {
    snprintf(buf, STANDBY_KEY_MAX, "%s %s", app, service);
    return buf;
}

const Orlop__Standby *snaps_standby(const struct state *s, const char *app, const char *service) {
    char key[STANDBY_KEY_MAX];
    return map_get(&tables_of(s)->standbys, snaps_standby_key(app, service, key));
}

const Orlop__Standby *snaps_next_standby(const struct state *s, size_t *pos) {
    return map_next_value(&tables_of(s)->standbys, pos);
}

size_t snaps_count_standbys(const struct state *s) {
    return map_len(&tables_of(s)->standbys);
}

static void count_use(struct snaps_uses *u, const char *of, const char *app,
                      struct snaps_use more) {
    struct snaps_use *const sums[] = {&u->all, tenant_of(app).set ? &u->tenants : NULL,
                                      tenant_same(of, app) ? &u->own : NULL};
    for (size_t i = 0; i < array_len(sums); i++)
        if (sums[i]) snaps_use_add(sums[i], more);
}

uint64_t snaps_file_bytes(const Orlop__Snap *m) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < m->n_parts; i++)
        bytes += m->parts[i]->bytes + m->parts[i]->listing_bytes;
    return bytes;
}

size_t snaps_manifest_overhead_bytes(const Orlop__App *manifest) {
    enum { ITEM_BYTES = 32 };
    return manifest && *manifest->tenant ? ITEM_BYTES * pb_count_items(&manifest->base) : 0;
}

size_t snaps_undo_manifest_bytes(const struct state *s, const Orlop__Swap *w) {
    const struct app *a = state_app(s, w->app);
    bool comes = w->kind == ORLOP__SWAP__KIND__ROLLBACK && !w->back &&
                 w->phase <= ORLOP__SWAP__PHASE__SWAPPING;
    return a && comes ? a->spec->sealed_bytes + snaps_manifest_overhead_bytes(a->spec->app) : 0;
}

struct snaps_uses snaps_sum_usage(const struct state *s, const char *of) {
    const struct snaps *t = tables_of(s);
    const struct tenant_id owner = tenant_of(of);
    struct snaps_uses u = {.own = snap_index_use_of_owner(&t->index, owner.name),
                           .tenants = snap_index_use_of_tenants(&t->index),
                           .all = t->index.all};
    void *value;
    for (size_t i = 0; map_next(&s->swaps, &i, NULL, &value);) {
        const Orlop__Swap *m = value;
        count_use(&u, of, m->app,
                  (struct snaps_use){.swaps = !snaps_swap_is_over(m),
                                     .state_bytes = row_usage(value)->bytes +
                                                    snaps_undo_manifest_bytes(s, m)});
    }
    return u;
}

static void leave_out_sandboxes(struct snaps_use *use) {
    use->snaps -= use->of_sandboxes.snaps;
    use->state_bytes -= use->of_sandboxes.state_bytes;
    use->file_bytes -= use->of_sandboxes.file_bytes;
    memset(&use->of_sandboxes, 0, sizeof use->of_sandboxes);
}

struct snaps_uses snaps_sum_limited_usage(const struct state *s, const char *of) {
    struct snaps_uses u = snaps_sum_usage(s, of);
    if (s->rules < RULES_SANDBOX_RECIPES) return u;
    leave_out_sandboxes(&u.own);
    leave_out_sandboxes(&u.tenants);
    leave_out_sandboxes(&u.all);
    return u;
}

bool snaps_is_former_disk_of(const char *holder, const char *node) {
    return str_starts(holder, node) && holder[strlen(node)] == '/';
}

bool snaps_pop_node_needing_gc(struct state *s, char ret[static TENANT_FULL_MAX]) {
    const char *node;
    size_t first = 0;
    if (!s->snaps || !map_next(&s->snaps->stale, &first, &node, NULL)) return false;
    snprintf(ret, TENANT_FULL_MAX, "%s", node);
    map_del(&s->snaps->stale, ret);
    return true;
}

/* --- checks ---------------------------------------------------------------------------------- */

bool snaps_is_tree_digest(const char *hex) {
    return strspn(hex, "0123456789abcdef") == SNAPS_DIGEST_MAX - 1 && !hex[SNAPS_DIGEST_MAX - 1];
}

static bool is_app_name(const char *app) {
    return strlen(tenant_of(app).name) < TENANT_NAME_MAX &&
           check_is_name(tenant_bare(app), CHECK_NAME_MAX);
}

/* Also checks that a volume belongs to APP's tenant. */
static bool is_valid_place(const Orlop__SnapPlace *p, const char *app) {
    if (p && p->kind == ORLOP__SNAP_PLACE__KIND__BIND)
        return !tenant_of(app).set && !*p->volume && !*p->service &&
               subpath_is_clean_absolute(p->path) &&
               (!*p->file || (subpath_is_clean(p->file) && !strchr(p->file, '/')));
    if (p && (*p->path || *p->file)) return false;
    if (p && p->kind == ORLOP__SNAP_PLACE__KIND__VOLUME)
        return *p->volume && !*p->service && tenant_same(p->volume, app);
    return p && p->kind > ORLOP__SNAP_PLACE__KIND__VOLUME &&
           p->kind <= ORLOP__SNAP_PLACE__KIND__MEMORY && !*p->volume &&
           check_is_name(p->service, CHECK_NAME_MAX) && p->slot && p->slot <= SLOTS_MAX;
}

int snaps_check(const Orlop__Snap *m, struct err *why) {
    if (m && !check_is_name(m->name, SNAPS_NAME_MAX))
        return err_say(why, -EINVAL,
                       "invalid snapshot name '%.60s': use at most %d letters, digits and _.-",
                       m->name, SNAPS_NAME_MAX);
    bool ok = m && is_app_name(m->app) && m->n_parts <= SNAPS_PARTS_MAX;
    for (size_t i = 0; ok && i < m->n_parts; i++)
        ok = is_valid_place(m->parts[i]->place, m->app) && snaps_is_tree_digest(m->parts[i]->tree);
    return ok ? 0 : err_say(why, -EINVAL, "the snapshot is damaged");
}

int snaps_check_swap(const Orlop__Swap *m, struct err *why) {
    bool ok = m && m->id && is_app_name(m->app) && m->n_fills <= SNAPS_FILLS_MAX &&
              (unsigned) m->phase <= ORLOP__SWAP__PHASE__FAILED;
    for (size_t i = 0; ok && i < m->n_fills; i++) {
        const Orlop__SwapFill *f = m->fills[i];
        ok = is_valid_place(f->place, m->app) && (!*f->tree || snaps_is_tree_digest(f->tree)) &&
             check_is_name(f->node, CHECK_NAME_MAX);
    }
    return ok ? 0 : err_say(why, -EINVAL, "invalid rollback, clone or move record");
}

static bool is_valid_standby_copy(const Orlop__StandbyCopy *c, const char *app) {
    bool ok = c && c->swap && c->n_parts <= STANDBY_VOLUMES_MAX;
    for (size_t i = 0; ok && i < c->n_parts; i++)
        ok = is_valid_place(c->parts[i]->place, app) && *c->parts[i]->place->volume &&
             snaps_is_tree_digest(c->parts[i]->tree);
    return ok;
}

int snaps_check_standby(const Orlop__Standby *m, struct err *why) {
    bool ok = m && is_app_name(m->app) && check_is_name(m->service, CHECK_NAME_MAX) &&
              !str_eq(m->node, m->primary) && is_valid_standby_copy(m->ready, m->app) &&
              is_valid_standby_copy(m->spare, m->app) && m->ready->swap != m->spare->swap;
    return ok ? 0 : err_say(why, -EINVAL, "invalid standby record");
}

/* --- changes --------------------------------------------------------------------------------- */

static int make_tables(struct state *s) {
    if (!s->snaps) s->snaps = mem_zalloc(sizeof *s->snaps);
    return s->snaps ? 0 : -ENOMEM;
}

/* *RET_OLD is the row that was replaced, or NULL. */
static int put_row(struct map *table, const char *key, const ProtobufCMessage *m, size_t more_bytes,
                   void **ret_old) {
    void *row;
    if (row_new(m, SPEC_BUDGET_BYTES, "a snapshot", &row, NULL) < 0) return -ENOMEM;
    row_usage(row)->bytes = protobuf_c_message_get_packed_size(m) + more_bytes;
    *ret_old = map_get(table, key);
    if (map_set(table, key, row) == 0) return 0;
    row_free(row);
    return -ENOMEM;
}

static void ref_manifest(struct snaps *t, const char *digest) {
    void *row = map_get(&t->manifests, digest);
    if (row) row_usage(row)->users++;
}

static struct snaps_use use_of_manifest(Orlop__App *row) {
    return (struct snaps_use){.state_bytes = row_usage(row)->bytes};
}

static void unref_manifest(struct snaps *t, const char *digest) {
    Orlop__App *row = map_get(&t->manifests, digest);
    if (!row || --row_usage(row)->users) return;
    snap_index_refund(&t->index, row->tenant, use_of_manifest(row));
    row_free(map_del(&t->manifests, digest));
}

static int put_manifest(struct state *s, const char *digest, const Orlop__App *app) {
    void *none;
    int r = make_tables(s);
    if (r < 0 || snaps_manifest(s, digest)) return r;

    struct snaps *t = s->snaps;
    r = put_row(&t->manifests, digest, &app->base, snaps_manifest_overhead_bytes(app), &none);
    if (r < 0) return r;
    return snap_index_charge(&t->index, app->tenant,
                             use_of_manifest(map_get(&t->manifests, digest)));
}

static void clear_external_data(Orlop__Content **v, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (*v[i]->external) v[i]->data.len = 0;
}

int snaps__store_manifest(struct state *s, const Orlop__App *app,
                          char ret[static SNAPS_DIGEST_MAX]) {
    unsigned char digest[SNAPS_DIGEST_MAX / 2];
    struct arena a;
    size_t len;
    arena_init(&a, SPEC_BUDGET_BYTES);
    Orlop__App *bare = arena_copy(&a, &app->base);
    if (bare) clear_external_data(bare->secrets, bare->n_secrets);
    if (bare) clear_external_data(bare->configs, bare->n_configs);
    auto_free uint8_t *data = bare ? pb_pack(&bare->base, &len) : NULL;
    int r = data && EVP_Digest(data, len, digest, NULL, EVP_sha256(), NULL) ? 0 : -ENOMEM;
    for (size_t i = 0; !r && i < sizeof digest; i++) snprintf(ret + 2 * i, 3, "%02x", digest[i]);
    if (!r) r = put_manifest(s, ret, bare);
    arena_fini(&a);
    return r;
}

int snaps__queue_node_for_gc(struct state *s, const char *node) {
    return state_node(s, node) ? map_set(&s->snaps->stale, node, s) : 0;
}

static struct snaps_use use_of_snap(Orlop__Snap *row) {
    struct snaps_use use = {
        .snaps = 1, .state_bytes = row_usage(row)->bytes, .file_bytes = snaps_file_bytes(row)};
    if (!row->of_sandbox) return use;
    use.of_sandboxes.snaps = use.snaps;
    use.of_sandboxes.state_bytes = use.state_bytes;
    use.of_sandboxes.file_bytes = use.file_bytes;
    return use;
}

static int charge_snap(struct snaps *t, Orlop__Snap *row) {
    const struct tenant_id owner = tenant_of(row->app);
    const uintptr_t automatic_users = count_automatic_users(t, row->manifest) + 1;
    ref_manifest(t, row->manifest);
    if (snap_is_automatic(row) &&
        map_set(&t->automatic_users, row->manifest, (void *) automatic_users) < 0)
        return -ENOMEM;
    return snap_index_charge(&t->index, owner.name, use_of_snap(row));
}

/* Undoes charge_snap(), and frees ROW. */
static int drop_snap(struct snaps *t, Orlop__Snap *row) {
    const struct tenant_id owner = tenant_of(row->app);
    const uintptr_t automatic_users =
        count_automatic_users(t, row->manifest) - snap_is_automatic(row);
    int r = 0;
    if (automatic_users)
        r = map_set(&t->automatic_users, row->manifest, (void *) automatic_users);
    else
        map_del(&t->automatic_users, row->manifest);
    snap_index_refund(&t->index, owner.name, use_of_snap(row));
    unref_manifest(t, row->manifest);
    row_free(row);
    return r;
}

int snaps__set(struct state *s, const Orlop__Snap *m) {
    char buf[TENANT_FULL_MAX];
    const char *key = tenant_beside(m->app, m->name, buf);
    void *old;
    int r = make_tables(s);
    if (!r) r = put_row(&s->snaps->snaps, key, &m->base, 0, &old);
    if (r < 0) return r;

    Orlop__Snap *row = map_get(&s->snaps->snaps, key);
    r = snap_index_replace(&s->snaps->index, key, old, row);
    if (!r) r = charge_snap(s->snaps, row);
    return !r && old ? drop_snap(s->snaps, old) : r;
}

int snaps__delete(struct state *s, const char *name) {
    const Orlop__Snap *m = snaps_find(s, name);
    ensure(m);
    for (size_t i = 0; i < m->n_parts; i++)
        for (size_t k = 0; k < m->parts[i]->n_nodes; k++)
            if (snaps__queue_node_for_gc(s, m->parts[i]->nodes[k]) < 0) return -ENOMEM;
    const int r = snap_index_replace(&s->snaps->index, name, m, NULL);
    return r < 0 ? r : drop_snap(s->snaps, map_del(&s->snaps->snaps, name));
}

static int lock_volumes(struct state *s, Orlop__Swap *w) {
    int r = 0;
    for (size_t i = 0; !r && i < w->n_fills; i++)
        if (tenant_of(w->fills[i]->place->volume).set)
            r = map_set(&s->locked_volumes, w->fills[i]->place->volume, w);
    return r;
}

static void drop_swap(struct state *s, Orlop__Swap *w) {
    if (!w) return;
    for (size_t i = 0; i < w->n_fills; i++)
        if (map_get(&s->locked_volumes, w->fills[i]->place->volume) == w)
            map_del(&s->locked_volumes, w->fills[i]->place->volume);
    unref_manifest(s->snaps, w->manifest);
    unref_manifest(s->snaps, w->before);
    row_free(w);
}

static void update_service_hold_flags(struct state *s, const char *app, const Orlop__Swap *w) {
    const struct app *a = state_app(s, app);
    map_each_while (a, struct service, svc, &a->services)
        svc->held =
            !svc->oneoff && snaps_swap_holds(w) && snaps_swap_includes_service(w, svc->name);
}

int snaps__set_swap(struct state *s, const Orlop__Swap *m) {
    void *old;
    int r = make_tables(s);
    if (!r) r = put_row(&s->swaps, m->app, &m->base, 0, &old);
    if (r < 0) return r;
    ref_manifest(s->snaps, m->manifest);
    ref_manifest(s->snaps, m->before);
    update_service_hold_flags(s, m->app, m);
    r = lock_volumes(s, map_get(&s->swaps, m->app));
    drop_swap(s, old);
    return r;
}

void snaps__delete_swap(struct state *s, const char *app) {
    update_service_hold_flags(s, app, NULL);
    drop_swap(s, map_del(&s->swaps, app));
}

int snaps__set_verification(struct state *s, const Orlop__SnapVerification *m) {
    void *old;
    int r = make_tables(s);
    if (!r) r = put_row(&s->snaps->verifications, m->app, &m->base, 0, &old);
    if (!r) row_free(old);
    return r;
}

void snaps__delete_verification(struct state *s, const char *app) {
    if (s->snaps) row_free(map_del(&s->snaps->verifications, app));
}

int snaps__set_standby(struct state *s, const Orlop__Standby *m) {
    char key[STANDBY_KEY_MAX];
    void *old;
    int r = make_tables(s);
    if (!r)
        r = put_row(&s->snaps->standbys, snaps_standby_key(m->app, m->service, key), &m->base, 0,
                    &old);
    if (!r) row_free(old);
    return r;
}

int snaps__delete_standby(struct state *s, const Orlop__Standby *m) {
    char key[STANDBY_KEY_MAX];
    int r = snaps__queue_node_for_gc(s, m->node);
    if (!r) r = snaps__queue_node_for_gc(s, m->primary);
    row_free(map_del(&s->snaps->standbys, snaps_standby_key(m->app, m->service, key)));
    return r;
}

/* --- saving and loading ----------------------------------------------------------------------- */

int snaps_save_state(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    const char *digest;
    void *row;
    out->snapshot_keys = s->snapshot_keys;
    if (!s->snaps) return 0;
    Orlop__SnapState *m = out->snaps = pb_new(a, snap_state);
    if (!m) return -ENOMEM;
    m->snaps = rows_list(a, &s->snaps->snaps, &m->n_snaps);
    m->swaps = rows_list(a, &s->swaps, &m->n_swaps);
    m->manifests = arena_alloc(a, (map_len(&s->snaps->manifests) + 1) * sizeof *m->manifests);
    m->verifications = rows_list(a, &s->snaps->verifications, &m->n_verifications);
    m->standbys = rows_list(a, &s->snaps->standbys, &m->n_standbys);
    if (!m->snaps || !m->swaps || !m->manifests || !m->verifications || !m->standbys)
        return -ENOMEM;
    for (size_t i = 0; map_next(&s->snaps->manifests, &i, &digest, &row);) {
        Orlop__SnapManifest *one = m->manifests[m->n_manifests++] = pb_new(a, snap_manifest);
        if (!one) return -ENOMEM;
        one->digest = digest;
        one->app = row;
    }
    return 0;
}

static int check_manifest_exists(const struct state *s, const char *digest, bool needed,
                                 struct err *why) {
    if (snaps_manifest(s, digest) || (!needed && !*digest)) return 0;
    return err_say(why, -EINVAL,
                   "the app definition of a snapshot, rollback, clone or move is missing");
}

int snaps_load_state(struct state *s, const Orlop__SnapState *m, struct err *why) {
    int r = make_tables(s);
    for (size_t i = 0; !r && i < m->n_manifests; i++) {
        const Orlop__SnapManifest *one = m->manifests[i];
        r = one->app && snaps_is_tree_digest(one->digest) ? 0 : -EINVAL;
        if (!r && !lacks_definition(one->app)) r = check_app_stored(one->app, why);
        if (!r) r = put_manifest(s, one->digest, one->app);
    }
    for (size_t i = 0; !r && i < m->n_snaps; i++) {
        r = snaps_check(m->snaps[i], why);
        if (!r) r = check_manifest_exists(s, m->snaps[i]->manifest, true, why);
        if (!r) r = snaps__set(s, m->snaps[i]);
    }
    for (size_t i = 0; !r && i < m->n_swaps; i++) {
        r = snaps_check_swap(m->swaps[i], why);
        if (!r) r = check_manifest_exists(s, m->swaps[i]->manifest, false, why);
        if (!r) r = check_manifest_exists(s, m->swaps[i]->before, false, why);
        if (!r) r = snaps__set_swap(s, m->swaps[i]);
    }
    for (size_t i = 0; !r && i < m->n_verifications; i++)
        r = snaps__set_verification(s, m->verifications[i]);
    for (size_t i = 0; !r && i < m->n_standbys; i++) {
        r = snaps_check_standby(m->standbys[i], why);
        if (!r) r = snaps__set_standby(s, m->standbys[i]);
    }
    return r;
}

int snaps_load_keys(struct state *s, ProtobufCBinaryData keys) {
    if (!keys.len) return 0;
    if (!(keys.data = mem_dup(keys.data, keys.len))) return -ENOMEM;
    s->snapshot_keys = keys;
    return 0;
}

void snaps_fini(struct state *s) {
    struct snaps *t = steal_ptr(&s->snaps);
    mem_free(s->snapshot_keys.data);
    s->snapshot_keys = (ProtobufCBinaryData){0};
    if (!t) return;
    rows_fini(&t->manifests, row_free);
    rows_fini(&t->snaps, row_free);
    rows_fini(&s->swaps, row_free);
    map_fini(&s->locked_volumes);
    map_fini(&t->stale);
    snap_index_fini(&t->index);
    map_fini(&t->automatic_users);
    rows_fini(&t->verifications, row_free);
    rows_fini(&t->standbys, row_free);
    mem_free(t);
}
