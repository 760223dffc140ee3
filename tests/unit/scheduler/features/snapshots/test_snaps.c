// SPDX-License-Identifier: Apache-2.0
/* The rows of snapshots: what a schedule keeps, what a tenant may have, and what they hold of their app. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>

#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "scheduler/features/images/state/image_holders.h"
#include "scheduler/features/snapshots/file.h"
#include "scheduler/features/snapshots/retention.h"
#include "scheduler/features/snapshots/snap_gc.h"
#include "scheduler/features/snapshots/state/rollback.h"
#include "scheduler/features/snapshots/state/selection.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/features/snapshots/state/snaps_quota.h"
#include "scheduler/features/tenants/state/quota.h"
#include "scheduler/features/tenants/state/tenants.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/tables.h"
#include "tenancy.h"

enum { HOUR_MS = 3600000 };

struct order {
    char *tenant, *schedule;
    int64_t hour;
    uint64_t bytes, keep_ms;
    uint32_t keep_count;
    Orlop__App *manifest;
    uint64_t listing_bytes;
    Orlop__SnapPlace *place;       /* NULL: a volume */
    Orlop__SnapshotPolicy *policy; /* of the service; the leader chooses by it what expires */
    int64_t elapsed_ms;
};

/* Called "s<hour>". */
static struct err add(struct fixture *f, struct order o) {
    char name[32], app[TENANT_FULL_MAX], tree[SNAPS_DIGEST_MAX], volume[TENANT_FULL_MAX];
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SnapPart part = ORLOP__SNAP_PART__INIT, *parts[] = {&part};
    Orlop__Snap m = ORLOP__SNAP__INIT;
    Orlop__EntrySnapAdd e = ORLOP__ENTRY_SNAP_ADD__INIT;
    struct shop shop;
    tenancy_shop_init(&shop, o.tenant);
    snprintf(name, sizeof name, "s%d", (int) o.hour);
    snprintf(tree, sizeof tree, "%064d", 1);
    tenant_full(o.tenant, "shop", app);
    tenant_full(o.tenant, "shop_data", volume);
    place.kind = ORLOP__SNAP_PLACE__KIND__VOLUME;
    place.volume = volume;
    part.place = o.place ? o.place : &place;
    part.tree = tree;
    part.nodes = (const char *[]){part.node = "node"};
    part.n_nodes = 1;
    part.bytes = o.bytes;
    part.listing_bytes = o.listing_bytes;
    m.name = name;
    m.app = app;
    m.moment_unix_ms = f->state.now_ms + o.hour * HOUR_MS;
    m.parts = parts;
    m.n_parts = 1;
    if (o.schedule) m.schedule = o.schedule;
    e.snap = &m;
    e.manifest = o.manifest ? o.manifest : &shop.app;
    e.manifest->tenant = o.tenant;
    e.keep_ms = o.keep_ms;
    e.keep_count = o.keep_count;
    Orlop__Entry entry = ORLOP__ENTRY__INIT;
    entry.what_case = ORLOP__ENTRY__WHAT_SNAP_ADD;
    entry.snap_add = &e;
    struct arena a;
    arena_init(&a, 1 << 20);
    if (o.policy) {
        shop.web.snapshot = o.policy;
        m.schedule = o.policy->schedule;
        m.id = (uint64_t) o.hour;
        assert_int_equal(retention_choose_expired(&f->state, o.policy, o.elapsed_ms, &a, &e), 0);
    }
    struct err result = tenancy_apply_one(f, &entry);
    arena_fini(&a);
    return result;
}

static int drop(struct fixture *f, const char *tenant, const char *name) {
    Orlop__SnapRemoveRequest r = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    Orlop__Entry entry = ORLOP__ENTRY__INIT;
    r.request = tenancy_request(f);
    r.tenant = tenant;
    r.name = name;
    entry.what_case = ORLOP__ENTRY__WHAT_SNAP_REMOVE;
    entry.snap_remove = &r;
    return tenancy_apply_one(f, &entry).code;
}

static const char *names(const struct fixture *f) {
    static char text[256];
    const Orlop__Snap *m;
    size_t n = 0;
    for (size_t i = 0; (m = snaps_next(&f->state, &i));)
        n += (size_t) snprintf(text + n, sizeof text - n, "%s%s", n ? " " : "", m->name);
    return n ? text : "";
}

static void test_a_schedule_drops_its_own_alone(void **state) {
    struct fixture *f = *state;
    assert_int_equal(add(f, (struct order){"", .hour = 1}).code, 0);
    assert_int_equal(add(f, (struct order){"", "@daily", 2, .keep_count = 1}).code, 0);
    for (int hour = 3; hour <= 6; hour++)
        assert_int_equal(add(f, (struct order){"", "@hourly", hour, .keep_count = 3}).code, 0);
    assert_string_equal(names(f), "s1 s2 s4 s5 s6");
    assert_int_equal(add(f, (struct order){"", "@hourly", 8, .keep_ms = 2 * HOUR_MS}).code, 0);
    assert_string_equal(names(f), "s1 s2 s6 s8");
    assert_int_equal(add(f, (struct order){"", "@hourly", 8, .keep_count = 1}).code, -EEXIST);
    assert_string_equal(names(f), "s1 s2 s6 s8");
}

/* Returns the names that are left. */
static const char *take_keeping_3h(struct fixture *f, const char *schedule, int hour,
                                   int64_t elapsed_hours) {
    Orlop__SnapshotPolicy policy = ORLOP__SNAPSHOT_POLICY__INIT;
    policy.schedule = schedule;
    policy.keep_ms = 3 * HOUR_MS;
    struct order o = {"", .hour = hour, .policy = &policy, .elapsed_ms = elapsed_hours * HOUR_MS};
    assert_string_equal(add(f, o).text, "");
    return names(f);
}

static void test_a_clock_jump_expires_nothing(void **state) {
    struct fixture *f = *state;
    for (int hour = 1; hour <= 5; hour++) take_keeping_3h(f, "@hourly", hour, 1);
    assert_string_equal(names(f), "s2 s3 s4 s5");
    assert_string_equal(take_keeping_3h(f, "@hourly", 720, 0), "s2 s3 s4 s5 s720");
    /* The clock is corrected. The one from the future expires in its turn. */
    assert_string_equal(take_keeping_3h(f, "@hourly", 6, 1), "s3 s4 s5 s720 s6");
    for (int hour = 7; hour <= 10; hour++) take_keeping_3h(f, "@hourly", hour, 1);
    assert_string_equal(names(f), "s7 s8 s9 s10");
    /* A gap that the leader has lived through is no jump. */
    assert_string_equal(take_keeping_3h(f, "@hourly", 13, 3), "s10 s13");
}

static void test_a_split_schedule_keeps_the_old_series(void **state) {
    struct fixture *f = *state;
    Orlop__SnapshotPolicy hourly = ORLOP__SNAPSHOT_POLICY__INIT, weekly = hourly;
    Orlop__Service cache = ORLOP__SERVICE__INIT, db = cache, *services[] = {&cache, &db};
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__EntrySnapAdd e = ORLOP__ENTRY_SNAP_ADD__INIT;
    struct arena a;
    take_keeping_3h(f, "@daily", 1, 0);
    e.snap = (Orlop__Snap *) snaps_next(&f->state, &(size_t){0});
    e.manifest = &app;
    app.services = services, app.n_services = 2;
    hourly.schedule = "@hourly", hourly.keep_count = 1, weekly.schedule = "@weekly";
    cache.snapshot = &hourly, db.snapshot = &weekly;
    arena_init(&a, 1 << 20);
    assert_int_equal(retention_choose_expired(&f->state, &hourly, 0, &a, &e), 0);
    assert_int_equal(e.n_expired_ids, 0);
    db.snapshot = &hourly;
    assert_int_equal(retention_choose_expired(&f->state, &hourly, 0, &a, &e), 0);
    assert_int_equal(e.n_expired_ids, 1);
    arena_fini(&a);
}

static void test_a_new_schedule_inherits_the_old_series(void **state) {
    struct fixture *f = *state;
    assert_int_equal(add(f, (struct order){"", .hour = 1}).code, 0);
    take_keeping_3h(f, "@every 1h", 2, 0);
    for (int hour = 3; hour <= 5; hour++) take_keeping_3h(f, "@hourly", hour, 1);
    assert_string_equal(names(f), "s1 s2 s3 s4 s5");
    assert_string_equal(take_keeping_3h(f, "@hourly", 6, 1), "s1 s3 s4 s5 s6");
}

static void test_a_tenant_has_its_share(void **state) {
    struct fixture *f = *state;
    Orlop__Tenant acme = tenancy_tenant("acme"), other = tenancy_tenant("other");
    acme.disk_bytes = 100 << 20;
    assert_int_equal(tenancy_set(f, acme, true).code, 0);
    assert_int_equal(tenancy_set(f, other, true).code, 0);
    assert_int_equal(add(f, (struct order){"acme", "@daily", 1, 60 << 20, .keep_count = 1}).code,
                     0);
    struct err err = add(f, (struct order){"acme", .hour = 2, .bytes = 60 << 20});
    assert_int_equal(err.code, -EDQUOT);
    assert_true(str_starts(
        err.text, "the snapshots of tenant acme would hold 120 MiB, above its quota of 100 MiB"));
    assert_int_equal(add(f, (struct order){"acme", "@daily", 2, 60 << 20, .keep_count = 1}).code,
                     0);
    assert_int_equal(add(f, (struct order){"acme", .hour = 3, .listing_bytes = 30 << 20}).code, 0);
    assert_int_equal(add(f, (struct order){"acme", .hour = 4, .listing_bytes = 30 << 20}).code,
                     -EDQUOT);
    for (int i = 0; i < SNAPS_TENANT_MAX; i++)
        assert_int_equal(add(f, (struct order){"other", .hour = i, .bytes = 1 << 30}).code, 0);
    assert_int_equal(add(f, (struct order){"other", .hour = 99}).code, -EDQUOT);
    assert_int_equal(add(f, (struct order){"nobody", .hour = 99}).code, -ENOENT);
    assert_int_equal(drop(f, "acme", "s5"), -ENOENT);
    assert_int_equal(drop(f, "", "other@s5"), -ENOENT);
    assert_int_equal(drop(f, "other", "s5"), 0);
    assert_int_equal(add(f, (struct order){"other", .hour = 99}).code, 0);
}

static void test_standbys_and_snapshots_share_a_quota(void **state) {
    struct fixture *f = *state;
    Orlop__Tenant acme = tenancy_tenant("acme");
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SnapPart part = ORLOP__SNAP_PART__INIT, *parts[] = {&part};
    Orlop__StandbyCopy ready = ORLOP__STANDBY_COPY__INIT, spare = ready;
    Orlop__Standby m = ORLOP__STANDBY__INIT;
    acme.disk_bytes = 100 << 20;
    assert_int_equal(tenancy_set(f, acme, true).code, 0);
    place.kind = ORLOP__SNAP_PLACE__KIND__VOLUME;
    place.volume = "acme@shop_data";
    part.place = &place;
    part.tree = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    part.bytes = 60 << 20;
    ready.parts = parts;
    ready.n_parts = ready.swap = 1;
    spare.swap = 2;
    m.app = "acme@shop";
    m.service = "db";
    m.node = "second";
    m.ready = &ready;
    m.spare = &spare;
    assert_int_equal(snaps__set_standby(&f->state, &m), 0);
    assert_int_equal(add(f, (struct order){"acme", .bytes = 50 << 20}).code, -EDQUOT);
    assert_int_equal(add(f, (struct order){"acme", .bytes = 30 << 20}).code, 0);
    assert_int_equal(
        snaps_quota_standby_bytes_left(&f->state, snaps_standby(&f->state, m.app, "db")), 70 << 20);
}

/* A few bytes each in the log, and many times that in memory. */
static void test_a_tenants_manifests_count_by_their_items(void **state) {
    enum { MANY = 100000 };
    static uint8_t zero[1];
    static ProtobufCMessageUnknownField fields[MANY];
    struct fixture *f = *state;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    for (size_t i = 0; i < MANY; i++)
        fields[i] = (ProtobufCMessageUnknownField){.tag = 15, .len = 1, .data = zero};
    s.resources.base.unknown_fields = fields;
    for (int i = 0; i < 3; i++) {
        s.resources.base.n_unknown_fields = MANY - (unsigned) i;
        assert_int_equal(add(f, (struct order){"acme", .hour = i, .manifest = &s.app}).code,
                         i < 2 ? 0 : -ENOSPC);
    }
    assert_int_equal(add(f, (struct order){"", .manifest = &s.app}).code, 0);
}

static void test_a_manifest_is_kept_once_and_without_external_secrets(void **state) {
    struct fixture *f = *state;
    Orlop__Content secret = ORLOP__CONTENT__INIT, *secrets[] = {&secret};
    struct map images = {0};
    struct shop shop;
    size_t at = 0;
    tenancy_shop_init(&shop, "");
    secret.name = secret.external = "password";
    secret.data = (ProtobufCBinaryData){6, (uint8_t *) "sesame"};
    shop.web.image_digest =
        "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    shop.app.secrets = secrets;
    shop.app.n_secrets = 1;
    for (int i = 1; i <= 2; i++)
        assert_int_equal(add(f, (struct order){"", .hour = i, .manifest = &shop.app}).code, 0);
    assert_int_equal(drop(f, "", "s1"), 0);
    assert_int_equal(snaps_next_manifest(&f->state, &at)->secrets[0]->data.len, 0);
    assert_null(snaps_next_manifest(&f->state, &at));
    assert_int_equal(
        image_holders_visit(&f->state, HOLDER_SNAPSHOT, image_holders_add_digest, &images), 0);
    assert_non_null(map_get(&images, shop.web.image_digest));
    map_fini(&images);
    assert_int_equal(drop(f, "", "s2"), 0);
    assert_null(snaps_next_manifest(&f->state, &(size_t){0}));
}

static void test_a_tenant_begins_few_while_a_sweep_is_due(void **state) {
    static struct sched s;
    struct fixture *f = *state;
    struct snapshots x = {.sched = &s};
    Orlop__Tenant acme = tenancy_tenant("acme"), other = tenancy_tenant("other");
    acme.disk_bytes = other.disk_bytes = 1 << 30;
    assert_int_equal(tenancy_set(f, acme, true).code, 0);
    assert_int_equal(tenancy_set(f, other, true).code, 0);
    s.state.tenants = f->state.tenants;
    snap_gc_hold(&x, "n", "acme@shop");
    for (int i = 0; i <= SNAP_GC_BEGUN_MAX; i++)
        assert_int_equal(snap_gc_admit_operation(&x, "n", "acme@shop", NULL), 0);
    snap_gc_release(&x, "n", "acme@shop", true);
    for (int i = 0; i <= SNAP_GC_BEGUN_MAX; i++) {
        assert_int_equal(snap_gc_admit_operation(&x, "n", i % 2 ? "acme@shop" : "acme@blog", NULL),
                         i < SNAP_GC_BEGUN_MAX ? 0 : -EBUSY);
        assert_int_equal(snap_gc_admit_operation(&x, "n", "shop", NULL), 0);
    }
    assert_int_equal(snap_gc_admit_operation(&x, "n", "other@shop", NULL), 0);
    snap_gc_fini(&x);
}

static void test_a_tenant_has_only_its_own_files_decrypted(void **state) {
    struct fixture *f = *state;
    Orlop__SnapImportRequest q = ORLOP__SNAP_IMPORT_REQUEST__INIT;
    Orlop__SnapFileContent c = ORLOP__SNAP_FILE_CONTENT__INIT;
    Orlop__Snap snap = ORLOP__SNAP__INIT;
    Orlop__EntrySnapAdd e = ORLOP__ENTRY_SNAP_ADD__INIT;
    const char *const apps[] = {"acme@shop", "other@shop", "shop"}, *node;
    struct arena a;
    arena_init(&a, 1 << 20);
    q.tenant = "acme";
    c.snap = &snap;
    c.key.len = SNAP_FILE_KEY_BYTES;
    for (int i = 0; i < 3; i++) {
        snap.app = apps[i];
        assert_int_equal(snap_file_build_import_entry(&a, &f->state, &q, &c, &e, &node, NULL),
                         i ? -EPERM : -ENOENT); /* its own lacks only the app */
    }
    arena_fini(&a);
}

/* A rollback would make its node the home of that volume, whoever has it. */
static void test_the_files_of_a_container_name_no_volume(void **) {
    char tree[SNAPS_DIGEST_MAX];
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SnapPart part = ORLOP__SNAP_PART__INIT, *parts[] = {&part};
    Orlop__Snap m = ORLOP__SNAP__INIT;
    snprintf(tree, sizeof tree, "%064d", 1);
    place.kind = ORLOP__SNAP_PLACE__KIND__ROOT;
    place.service = "web";
    place.slot = 1;
    part.place = &place;
    part.tree = tree;
    m.name = "s";
    m.app = "acme@shop";
    m.parts = parts;
    m.n_parts = 1;
    assert_int_equal(snaps_check(&m, NULL), 0);
    place.volume = "bank_data";
    assert_int_equal(snaps_check(&m, NULL), -EINVAL);
}

static void test_clones_under_way_count_together(void **state) {
    struct fixture *f = *state;
    Orlop__Tenant acme = tenancy_tenant("acme");
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SwapFill fill = ORLOP__SWAP_FILL__INIT;
    Orlop__Swap w = ORLOP__SWAP__INIT;
    acme.disk_bytes = 1 << 30;
    assert_int_equal(tenancy_set(f, acme, true).code, 0);
    place.kind = ORLOP__SNAP_PLACE__KIND__ROOT;
    fill.place = &place;
    fill.limit_bytes = 600 << 20;
    w.kind = ORLOP__SWAP__KIND__CLONE;
    w.phase = ORLOP__SWAP__PHASE__STAGING;
    w.fills = (Orlop__SwapFill *[]){&fill};
    w.n_fills = 1;
    w.app = "acme@one";
    assert_int_equal(quota_check_swap(&f->state, &w, NULL), 0);
    assert_int_equal(snaps__set_swap(&f->state, &w), 0);
    w.app = "acme@two";
    assert_int_equal(quota_check_swap(&f->state, &w, NULL), -EDQUOT);
}

static void test_a_volume_comes_back_with_the_largest_size_it_had(void **state) {
    struct fixture *f = *state;
    Orlop__SwapBeginRequest r = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    struct err err = {0};
    struct shop s;
    struct arena a;
    tenancy_shop_init(&s, "");
    s.volume.size_bytes = 16 << 20;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    (void) tenancy_run_task(f, "shop", 1);
    assert_int_equal(locality_record_volume_node(&f->state, "shop_data", "node", 64 << 20), 0);
    assert_int_equal(add(f, (struct order){"", .hour = 1, .manifest = &s.app}).code, 0);
    arena_init(&a, 1 << 20);
    (void) rollback_plan(&a, &f->state, snaps_find(&f->state, "s1"), &r, &err);
    assert_string_equal(err.text, "");
    assert_int_equal(r.swap->fills[0]->limit_bytes, 64 << 20);
    arena_fini(&a);
}

static struct err begin_swap(struct fixture *f, Orlop__SwapBeginRequest *r) {
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    r->request = tenancy_request(f);
    r->swap->id = 1;
    e.what_case = ORLOP__ENTRY__WHAT_SWAP_BEGIN;
    e.swap_begin = r;
    return tenancy_apply_one(f, &e);
}

static void step(struct fixture *f, const char *app, const char *failed) {
    Orlop__EntrySwapStep m = ORLOP__ENTRY_SWAP_STEP__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    m.app = app;
    m.id = 1;
    m.from = snaps_find_app_swap(&f->state, app)->phase;
    m.failed = failed;
    e.what_case = ORLOP__ENTRY__WHAT_SWAP_STEP;
    e.swap_step = &m;
    assert_int_equal(tenancy_apply_one(f, &e).code, 0);
}

/* acme's shop has no replicas, and a volume of 16 MiB. The snapshot says SIZE_BYTES, or that it is external. Returns the limit
 * that the volume gets. */
static uint64_t begin_rollback(struct fixture *f, uint64_t size_bytes) {
    Orlop__SwapBeginRequest r = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__Tenant acme = tenancy_tenant("acme");
    struct shop s;
    struct arena a;
    acme.disk_bytes = UINT64_C(4) << 30;
    assert_int_equal(tenancy_set(f, acme, true).code, 0);
    tenancy_shop_init(&s, "");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    (void) tenancy_run_task(f, "shop", 1); /* there is a node */
    tenancy_shop_init(&s, "acme");
    s.web.replicas = 0;
    s.volume.name = "acme@shop_data";
    s.volume.size_bytes = size_bytes;
    s.volume.external = !size_bytes;
    assert_int_equal(locality_record_volume_node(&f->state, s.volume.name, "node", 16 << 20), 0);
    assert_int_equal(add(f, (struct order){"acme", .hour = 1, .manifest = &s.app}).code, 0);
    arena_init(&a, 1 << 20);
    assert_int_equal(rollback_plan(&a, &f->state, snaps_find(&f->state, "acme@s1"), &r, NULL), 0);
    assert_int_equal(begin_swap(f, &r).code, 0);
    uint64_t limit_bytes = r.swap->fills[0]->limit_bytes;
    arena_fini(&a);
    return limit_bytes;
}

static void test_an_external_volume_comes_back_with_its_limit(void **state) {
    assert_int_equal(begin_rollback(*state, 0), 16 << 20);
}

static void test_a_volume_counts_as_large_as_a_rollback_has_made_it(void **state) {
    struct fixture *f = *state;
    assert_int_equal(begin_rollback(f, 1 << 30), 1 << 30);
    for (int i = 0; i < 3; i++) step(f, "acme@shop", "");
    const struct home *h = map_get(&f->state.homes, "acme@shop_data");
    assert_int_equal(h->size_bytes, 1 << 30);
}

static void test_a_swap_fails_with_any_sentence(void **state) {
    struct fixture *f = *state;
    (void) begin_rollback(f, 1 << 30);
    step(f, "acme@shop", "cut \xc3");
    assert_string_equal(snaps_find_app_swap(&f->state, "acme@shop")->text, "cut ?");
}

/* Each keeps its app's revision only once the files are swapped. */
static void test_rollbacks_that_begin_together_keep_no_more_than_a_share(void **state) {
    enum { CONFIGS = 10 };
    static uint8_t data[CHECK_CONTENT_BYTES];
    static char keys[CONFIGS][2];
    struct fixture *f = *state;
    Orlop__Content configs[CONFIGS], *list[CONFIGS];
    Orlop__SwapBeginRequest r = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__Swap w = ORLOP__SWAP__INIT;
    struct shop s;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    for (int i = 0; i < CONFIGS; i++) {
        orlop__content__init(list[i] = &configs[i]);
        keys[i][0] = (char) ('a' + i);
        configs[i].name = keys[i];
        configs[i].data = (ProtobufCBinaryData){sizeof data, data};
    }
    s.app.configs = list;
    w.kind = ORLOP__SWAP__KIND__ROLLBACK;
    r.swap = &w;
    r.manifest = &s.app;
    for (int i = 0; i < 2; i++) {
        w.app = i ? "acme@two" : "acme@one";
        s.app.name = s.network.name = w.app + strlen("acme@");
        s.app.n_configs = CONFIGS;
        assert_int_equal(tenancy_up(f, &s).code, 0);
        s.app.n_configs = 0;
        assert_int_equal(begin_swap(f, &r).code, i ? -ENOSPC : 0);
    }
}

static void test_what_rollbacks_put_aside_is_bounded_when_their_apps_are_gone(void **state) {
    struct fixture *f = *state;
    Orlop__Tenant acme = tenancy_tenant("acme");
    Orlop__SwapBeginRequest r = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    Orlop__SwapFill fill = ORLOP__SWAP_FILL__INIT;
    Orlop__Swap w = ORLOP__SWAP__INIT;
    struct shop s;
    acme.disk_bytes = 1 << 30;
    assert_int_equal(tenancy_set(f, acme, true).code, 0);
    tenancy_shop_init(&s, "acme");
    s.web.n_mounts = s.app.n_volumes = 0;
    s.resources.root_bytes = 600 << 20;
    s.web.replicas = place.slot = 1;
    place.kind = ORLOP__SNAP_PLACE__KIND__ROOT;
    place.service = "web";
    fill.place = &place;
    fill.node = "node";
    fill.was_here = true;
    w.kind = ORLOP__SWAP__KIND__ROLLBACK;
    w.fills = (Orlop__SwapFill *[]){&fill};
    w.n_fills = 1;
    r.swap = &w;
    for (int i = 0; i < 2; i++) {
        w.app = i ? "acme@two" : "acme@one";
        s.app.name = s.network.name = w.app + strlen("acme@");
        assert_int_equal(tenancy_up(f, &s).code, 0);
        struct task *t = tenancy_run_task(f, w.app, 1);
        assert_int_equal(begin_swap(f, &r).code, i ? -EDQUOT : 0);
        if (i) break;
        assert_int_equal(state__delete_task(&f->state, t), 0);
        for (int k = 0; k < 3; k++) step(f, w.app, "");
        state_app(&f->state, w.app)->removing = true;
    }
    w.app = "acme@one";
    r.accept = true;
    assert_int_equal(begin_swap(f, &r).code, 0);
    w.app = "acme@two";
    r.accept = false;
    assert_int_equal(begin_swap(f, &r).code, 0);
}

/* What each further container costs grows with those before it. */
static void test_a_plan_ends_as_soon_as_it_is_too_large(void **state) {
    enum { REPLICAS = SNAPS_FILLS_MAX + 1 };
    struct fixture *f = *state;
    Orlop__SwapBeginRequest r = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    struct err why = {0};
    struct choice c;
    struct arena a;
    struct shop s;
    tenancy_shop_init(&s, "");
    s.web.replicas = REPLICAS;
    s.web.n_networks = 0;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(add(f, (struct order){"", .hour = 1}).code, 0);
    for (uint32_t slot = 1; slot <= REPLICAS; slot++) tenancy_run_task(f, "shop", slot);

    assert_int_equal(selection_make(&c, state_app(&f->state, "shop"), NULL, 0, 0, &why), -E2BIG);
    assert_true(((Orlop__CaptureRequest *) map_get(&c.nodes, "node"))->n_places < REPLICAS);
    selection_fini(&c);
    arena_init(&a, 1 << 28);
    assert_int_equal(rollback_plan(&a, &f->state, snaps_find(&f->state, "s1"), &r, &why), -E2BIG);
    arena_fini(&a);
}

static void register_with_disk(struct fixture *f, uint8_t disk) {
    uint8_t store[16] = {disk};
    Orlop__EntryNodeRegister e = ORLOP__ENTRY_NODE_REGISTER__INIT;
    Orlop__Entry entry = ORLOP__ENTRY__INIT;
    e.node = "spare";
    e.store = (ProtobufCBinaryData){sizeof store, store};
    entry.what_case = ORLOP__ENTRY__WHAT_NODE_REGISTER;
    entry.node_register = &e;
    assert_int_equal(tenancy_apply_one(f, &entry).code, 0);
}

/* The leader makes the copy anew for each disk that a node says it has. */
static void test_a_node_leaves_few_former_disks(void **state) {
    enum { DISKS = 20 };
    struct fixture *f = *state;
    Orlop__EntrySnapCopy e = ORLOP__ENTRY_SNAP_COPY__INIT;
    Orlop__Entry copy = ORLOP__ENTRY__INIT;
    e.name = "s1";
    e.node = "spare";
    copy.what_case = ORLOP__ENTRY__WHAT_SNAP_COPY;
    copy.snap_copy = &e;
    assert_int_equal(add(f, (struct order){"", .hour = 1}).code, 0);
    for (int disk = 1; disk <= DISKS; disk++) {
        register_with_disk(f, (uint8_t) disk);
        assert_int_equal(tenancy_apply_one(f, &copy).code, 0);
    }
    register_with_disk(f, DISKS + 1);
    register_with_disk(f, DISKS - SNAPS_FORMER_DISKS_MAX + 1);
    const Orlop__SnapPart *p = snaps_find(&f->state, "s1")->parts[0];
    assert_int_equal(p->n_nodes, 1 + SNAPS_FORMER_DISKS_MAX);
    assert_string_equal(p->nodes[0], "node");
    assert_string_equal(p->nodes[1], "spare");
}

/* The next node of that name would count as the one that took it. */
static void test_no_memory_is_of_a_node_that_was_removed_meanwhile(void **state) {
    struct fixture *f = *state;
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    struct node *n;
    place.kind = ORLOP__SNAP_PLACE__KIND__MEMORY;
    place.service = "web";
    place.slot = 1;
    assert_int_equal(add(f, (struct order){"", .hour = 1, .place = &place}).code, -ENOENT);
    assert_int_equal(state__add_node(&f->state, "node", &n), 0);
    assert_int_equal(state__set_node_inventory(n, NULL), 0);
    assert_int_equal(add(f, (struct order){"", .hour = 1, .place = &place}).code, 0);
}

static void test_swaps_that_are_over_go_with_their_tenant(void **state) {
    struct fixture *f = *state;
    Orlop__TenantRemoveRequest remove = ORLOP__TENANT_REMOVE_REQUEST__INIT;
    Orlop__Swap w = ORLOP__SWAP__INIT;
    const char *const apps[] = {"acme@shop", "acme2@shop", "acme"};
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    w.phase = ORLOP__SWAP__PHASE__FAILED;
    for (size_t i = 0; i < array_len(apps); i++) {
        w.app = apps[i];
        assert_int_equal(snaps__set_swap(&f->state, &w), 0);
    }
    remove.name = "acme";
    assert_int_equal(apply__tenant_remove(&f->state, &remove, NULL), 0);
    for (size_t i = 0; i < array_len(apps); i++)
        assert_int_equal(snaps_find_app_swap(&f->state, apps[i]) != NULL, i > 0);
}

static void test_a_tenant_gets_no_snapshot_of_before_its_time(void **state) {
    struct fixture *f = *state;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    assert_int_equal(add(f, (struct order){"acme", .hour = -1}).code, -ENOENT);
    assert_int_equal(add(f, (struct order){"acme", .hour = 0}).code, 0);
}

int main(void) {
#define TEST(f) cmocka_unit_test_setup_teardown(f, tenancy_setup, tenancy_teardown)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_tenants_manifests_count_by_their_items,
                                        tenancy_setup, tenancy_teardown),
        TEST(test_a_schedule_drops_its_own_alone),
        TEST(test_a_clock_jump_expires_nothing),
        TEST(test_a_split_schedule_keeps_the_old_series),
        TEST(test_a_new_schedule_inherits_the_old_series),
        TEST(test_a_tenant_has_its_share),
        TEST(test_a_tenant_begins_few_while_a_sweep_is_due),
        TEST(test_a_tenant_has_only_its_own_files_decrypted),
        TEST(test_the_files_of_a_container_name_no_volume),
        TEST(test_clones_under_way_count_together),
        TEST(test_a_volume_comes_back_with_the_largest_size_it_had),
        TEST(test_an_external_volume_comes_back_with_its_limit),
        TEST(test_a_volume_counts_as_large_as_a_rollback_has_made_it),
        TEST(test_standbys_and_snapshots_share_a_quota),
        TEST(test_a_node_leaves_few_former_disks),
        TEST(test_a_tenant_gets_no_snapshot_of_before_its_time),
        TEST(test_no_memory_is_of_a_node_that_was_removed_meanwhile),
        TEST(test_swaps_that_are_over_go_with_their_tenant),
        TEST(test_a_swap_fails_with_any_sentence),
        TEST(test_a_plan_ends_as_soon_as_it_is_too_large),
        TEST(test_what_rollbacks_put_aside_is_bounded_when_their_apps_are_gone),
        TEST(test_rollbacks_that_begin_together_keep_no_more_than_a_share),
        TEST(test_a_manifest_is_kept_once_and_without_external_secrets)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
