// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/upgrade.h"
#include "proto/validate/check.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/features/images/state/tenant_tags.h"
#include "scheduler/state/admission/credentials_extract.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/index.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/release/order.h"

static void test_index_set_and_delete_agree_with_a_plain_array(void **state) {
    (void) state;
    enum { KEYS = 257, ROUNDS = 20000 };
    static char values[KEYS];
    void *model[KEYS] = {0};
    struct index x = {0};
    uint64_t random = 1;
    for (int i = 0; i < ROUNDS; i++) {
        random = random * 6364136223846793005u + 1442695040888963407u;
        size_t k = (random >> 33) % KEYS;
        if (random >> 63) {
            assert_int_equal(index_set(&x, k * 1024, &values[k]), 0);
            model[k] = &values[k];
        } else {
            assert_ptr_equal(index_del(&x, k * 1024), model[k]);
            model[k] = NULL;
        }
    }
    size_t n = 0;
    for (size_t k = 0; k < KEYS; k++) {
        assert_ptr_equal(index_get(&x, k * 1024), model[k]);
        n += model[k] != NULL;
    }
    assert_int_equal(x.n, n);
    index_fini(&x);
}

static void test_contents_are_kept_and_filled_in_by_name(void **state) {
    (void) state;
    struct state s, restored;
    struct err err = {0};
    struct arena a;
    state_init(&s);
    state_init(&restored);
    arena_init(&a, 1 << 20);
    char name[] = "key", text[] = "the secret";
    Orlop__StoredContent c = ORLOP__STORED_CONTENT__INIT;
    Orlop__ContentCreateRequest r = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    c.name = name;
    c.data = (ProtobufCBinaryData){sizeof text - 1, (uint8_t *) text};
    r.content = &c;
    assert_int_equal(apply__content_create(&s, &r, &err), 0);
    assert_int_equal(apply__content_create(&s, &r, &err), -EEXIST);
    char none[] = "empty"; /* no bytes, no address */
    c.name = none;
    c.data = (ProtobufCBinaryData){0};
    assert_int_equal(apply__content_create(&s, &r, &err), 0);

    uint8_t *bytes;
    size_t len;
    assert_int_equal(state_encode(&s, &bytes, &len), 0);
    assert_int_equal(state_decode(&restored, bytes, len, &err), 0);
    free(bytes);

    Orlop__Content use = ORLOP__CONTENT__INIT, *uses[] = {&use};
    Orlop__App app = ORLOP__APP__INIT;
    use.external = name;
    app.secrets = uses;
    app.n_secrets = 1;
    assert_int_equal(secret_store_fill(&restored, &a, &app, &err), 0);
    assert_int_equal(app.secrets[0]->data.len, sizeof text - 1);
    assert_memory_equal(app.secrets[0]->data.data, text, sizeof text - 1);
    assert_int_equal(use.data.len, 0);
    app.configs = uses; /* a secret is no config */
    app.n_configs = 1;
    assert_int_equal(secret_store_fill(&restored, &a, &app, &err), -ENOENT);

    Orlop__ContentRemoveRequest gone = ORLOP__CONTENT_REMOVE_REQUEST__INIT;
    gone.name = name;
    assert_int_equal(apply__content_remove(&restored, &gone, &err), 0);
    assert_int_equal(apply__content_remove(&restored, &gone, &err), -ENOENT);
    assert_int_equal(restored.contents_bytes, 0);
    arena_fini(&a);
    state_fini(&s);
    state_fini(&restored);
}

/* What an older version took in, when there was no such rule, comes out of its log as it was. */
static void test_who_may_have_what_is_asked_before_the_log_not_behind_it(void **state) {
    (void) state;
    struct state s;
    struct err err = {0};
    state_init(&s);
    uint8_t client[16] = {1};
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    Orlop__Service web = ORLOP__SERVICE__INIT, db = ORLOP__SERVICE__INIT, *both[] = {&web, &db};
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT, *entries[] = {&e};
    Orlop__EntryBatch batch = ORLOP__ENTRY_BATCH__INIT;
    web.name = "web";
    db.name = "db";
    web.image = db.image = "image:1";
    db.privileged = true;
    app.name = "shop";
    app.tenant = "guest";
    app.services = both;
    app.n_services = 2;
    r.app = &app;
    r.request = &id;
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = &r;
    batch.entries = entries;
    batch.n_entries = 1;

    id.number = 1;
    assert_int_equal(apply_admits_app(&s, &r, &err), -EINVAL);
    assert_non_null(strstr(err.text, "service db: tenant guest must not have privileged"));
    assert_int_equal(apply_batch(&s, 1, &batch, &err), 0);
    assert_int_equal(err.code, 0);
    assert_non_null(state_app(&s, "shop"));

    app.n_services = 1; /* db stays */
    assert_int_equal(apply_admits_app(&s, &r, &err), -EINVAL);
    r.remove_orphans = true;
    assert_int_equal(apply_admits_app(&s, &r, &err), 0);
    r.keep = (const char *[]){db.name}; /* it is in the file, in another profile */
    r.n_keep = 1;
    assert_int_equal(apply_admits_app(&s, &r, &err), -EINVAL);
    assert_non_null(strstr(err.text, "service db: tenant guest must not have privileged"));
    state_fini(&s);
}

/* `up --no-deps web`, and a service of another profile whose neighbours have other names now. */
static void test_a_dependency_that_stays_behind_is_not_missed(void **state) {
    (void) state;
    struct state s;
    struct err err = {.code = 0};
    state_init(&s);
    uint8_t client[16] = {1};
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    id.number = 1;
    Orlop__Service web = ORLOP__SERVICE__INIT, db = ORLOP__SERVICE__INIT, *both[] = {&web, &db};
    Orlop__Dependency on = ORLOP__DEPENDENCY__INIT, *needs[] = {&on};
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    web.name = "web";
    db.name = on.service = "db";
    web.image = db.image = "image:1";
    on.condition = ORLOP__DEPENDENCY__CONDITION__HEALTHY;
    web.depends_on = needs;
    web.n_depends_on = 1;
    app.name = "shop";
    app.services = both;
    app.n_services = 2;
    r.app = &app;
    r.request = &id;
    r.only = (const char *[]){web.name};
    r.n_only = 1;
    assert_int_equal(apply_admits_app(&s, &r, &err), 0);

    r.n_only = 0;
    Orlop__Entry e = ORLOP__ENTRY__INIT, *entries[] = {&e};
    Orlop__EntryBatch batch = ORLOP__ENTRY_BATCH__INIT;
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = &r;
    batch.entries = entries;
    batch.n_entries = 1;
    assert_int_equal(apply_batch(&s, 1, &batch, &err), 0);
    db.name = "store";
    app.services = &both[1];
    app.n_services = 1;
    r.remove_orphans = true;
    r.keep = (const char *[]){web.name};
    r.n_keep = 1;
    assert_int_equal(apply_admits_app(&s, &r, &err), 0);
    state_fini(&s);
}

static void write_app(struct state *s, Orlop__AppApplyRequest *r, uint64_t idx) {
    Orlop__Entry e = ORLOP__ENTRY__INIT, *entries[] = {&e};
    Orlop__EntryBatch batch = ORLOP__ENTRY_BATCH__INIT;
    struct err err = {.code = 0};
    e.what_case = ORLOP__ENTRY__WHAT_APP_APPLY;
    e.app_apply = r;
    batch.entries = entries;
    batch.n_entries = 1;
    r->request->number = idx;
    assert_int_equal(apply_batch(s, idx, &batch, &err), 0);
    assert_int_equal(err.code, 0);
}

/* `up` and then `up web`: the same, but in the order of the request. */
static void test_a_part_written_again_is_no_new_revision(void **state) {
    (void) state;
    struct state s;
    state_init(&s);
    uint8_t client[16] = {1};
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    Orlop__Service db = ORLOP__SERVICE__INIT, web = ORLOP__SERVICE__INIT;
    Orlop__Volume data = ORLOP__VOLUME__INIT, pages = ORLOP__VOLUME__INIT;
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    db.name = "db";
    web.name = "web";
    web.image = db.image = "image:1";
    data.key = data.name = "data";
    pages.key = pages.name = "pages";
    app.name = "shop";
    app.services = (Orlop__Service *[]){&db, &web};
    app.volumes = (Orlop__Volume *[]){&data, &pages};
    app.n_services = app.n_volumes = 2;
    r.app = &app;
    r.request = &id;
    r.start = true;
    write_app(&s, &r, 1);

    app.services++;
    app.volumes++;
    app.n_services = app.n_volumes = 1;
    write_app(&s, &r, 2);
    assert_int_equal(state_app(&s, "shop")->spec->revision, 1);
    web.image = "image:2";
    write_app(&s, &r, 3);
    const struct spec *now = state_app(&s, "shop")->spec;
    assert_int_equal(now->revision, 2);
    assert_string_equal(now->app->services[1]->image, "image:2");
    state_fini(&s);
}

/* As the API has it: what counts as a part of the app, and what is beside it. */
static void write_with_login(struct state *s, Orlop__AppApplyRequest *r, const char *token,
                             uint64_t idx) {
    struct err err = {0};
    Orlop__RegistryLogin l = ORLOP__REGISTRY_LOGIN__INIT, *one = &l;
    Orlop__App app = *r->app;
    Orlop__AppApplyRequest q = *r;
    l.registry = "reg.example";
    l.identity_token = token;
    app.logins = &one;
    app.n_logins = 1;
    q.app = &app;
    assert_int_equal(credentials_extract(s, &app, &q.logins, &q.n_logins, &err), 0);
    write_app(s, &q, idx);
}

static void test_a_new_login_is_no_new_revision(void **state) {
    (void) state;
    struct state s, copy;
    struct err err = {0};
    state_init(&s);
    state_init(&copy);
    uint8_t client[16] = {1}, *data;
    size_t len;
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    Orlop__Service web = ORLOP__SERVICE__INIT;
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RegistryLogin old = ORLOP__REGISTRY_LOGIN__INIT, *olds = &old;
    web.name = "web";
    web.image = "reg.example/web:1";
    app.name = "shop";
    app.services = (Orlop__Service *[]){&web};
    app.n_services = 1;
    r.app = &app;
    r.request = &id;
    r.start = true;
    old.registry = "reg.example";
    old.identity_token = "of an older release";
    app.logins = &olds;
    app.n_logins = 1;
    write_app(&s, &r, 1);
    app.n_logins = 0;
    s.rules = STATE_VERSION_NEWEST;
    write_with_login(&s, &r, "first", 2);
    write_with_login(&s, &r, "second", 3);
    const struct app *a = state_app(&s, "shop");
    assert_int_equal(a->spec->revision, 1);
    assert_int_equal(a->logins.n, 1);
    assert_string_equal(a->logins.v[0]->identity_token, "second");

    write_app(&s, &r, 4); /* as a rollback has it: without one */
    assert_string_equal(a->logins.v[0]->identity_token, "second");
    assert_int_equal(state_encode(&s, &data, &len), 0);
    if (state_decode(&copy, data, len, &err) < 0) fail_msg("%s", err.text);
    assert_string_equal(state_app(&copy, "shop")->logins.v[0]->identity_token, "second");
    mem_free(data);
    state_fini(&copy);
    state_fini(&s);
}

static int decode_state_of_version(uint32_t version) {
    static struct state s, copy;
    uint8_t *data;
    size_t len;
    state_init(&s);
    state_init(&copy);
    s.rules = version;
    assert_int_equal(state_encode(&s, &data, &len), 0);
    const int r = state_decode(&copy, data, len, NULL);
    mem_free(data);
    state_fini(&copy);
    state_fini(&s);
    return r;
}

static void test_state_of_a_newer_release_is_refused(void **) {
    assert_int_equal(decode_state_of_version(STATE_VERSION_PREVIOUS), 0);
    assert_int_equal(decode_state_of_version(STATE_VERSION_NEWEST), 0);
    assert_int_equal(decode_state_of_version(STATE_VERSION_NEWEST + 1), -ENOTSUP);
}

static void test_the_newest_logins_are_kept(void **state) {
    (void) state;
    struct credentials l = {0};
    Orlop__RegistryLogin one = ORLOP__REGISTRY_LOGIN__INIT, *list = &one;
    char name[32];
    one.registry = name;
    for (int i = 0; i < CHECK_LOGINS_MAX + 3; i++) {
        snprintf(name, sizeof name, "reg%d", i);
        struct credentials merged;
        assert_int_equal(credentials_merge(&l, &list, 1, &merged, NULL), 0);
        credentials_replace_with_merged(&l, &merged);
    }
    assert_int_equal(l.n, CHECK_LOGINS_MAX);
    assert_string_equal(l.v[0]->registry, "reg3");
    assert_ptr_equal(credentials_find(l.v, l.n, name), l.v[l.n - 1]);
    assert_null(credentials_find(l.v, l.n, "reg2"));
    credentials_fini(&l);
}

static const char *digest_of(const struct state *s, const char *name) {
    const Orlop__ImageName *m = images_find(s, name);
    return m ? m->digest : "never heard of";
}

static void test_names_of_images_are_bounded_and_outlive_a_start(void **state) {
    (void) state;
    struct state s, copy;
    struct err err = {0};
    char name[64],
        one[] = "sha256:1111111111111111111111111111111111111111111111111111111111111111",
        two[] = "sha256:2222222222222222222222222222222222222222222222222222222222222222";
    uint8_t *data;
    size_t len;
    state_init(&s);
    state_init(&copy);
    Orlop__ImageName m = ORLOP__IMAGE_NAME__INIT;
    m.name = name;
    m.node = "n1";
    m.digest = one;
    for (int i = 0; i < STATE_IMAGES_MAX; i++) {
        snprintf(name, sizeof name, "docker.io/library/app:%d", i);
        assert_int_equal(images_store_name(&s, &m, &err), 0);
    }
    m.digest = two;
    m.name = "docker.io/library/app:0"; /* it moves, so it is young again */
    assert_int_equal(images_store_name(&s, &m, &err), 0);
    m.name = "docker.io/library/new:1";
    assert_int_equal(images_store_name(&s, &m, &err), 0);
    m.digest = "";
    m.name = "docker.io/library/app:9";
    assert_int_equal(images_store_name(&s, &m, &err), 0);
    m.digest = "sha256:1";
    assert_int_equal(images_store_name(&s, &m, &err), -EINVAL);
    assert_int_equal(state_encode(&s, &data, &len), 0);
    if (state_decode(&copy, data, len, &err) < 0) fail_msg("%s", err.text);
    assert_string_equal(digest_of(&copy, "docker.io/library/app:0"), two);
    assert_string_equal(digest_of(&copy, "docker.io/library/app:1"), "never heard of");
    assert_string_equal(digest_of(&copy, "docker.io/library/app:2"), one);
    assert_string_equal(digest_of(&copy, "docker.io/library/app:9"), "");
    assert_int_equal(map_len(&copy.images), STATE_IMAGES_MAX);
    mem_free(data);
    state_fini(&copy);
    state_fini(&s);
}

static void check_ports(struct state *s, const uint32_t *want, size_t n) {
    const struct spec_service *web = spec_find(state_app(s, "shop")->spec, "web");
    assert_int_equal(web->def->n_ports, n);
    for (size_t i = 0; i < n; i++) assert_int_equal(web->def->ports[i]->published, want[i]);
}

static void test_each_replica_has_the_lowest_free_port_of_a_range(void **state) {
    (void) state;
    enum { SLOTS = 4, PORTS = 2 * SLOTS };
    struct state s;
    state_init(&s);
    uint8_t client[16] = {1};
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    Orlop__Service web = ORLOP__SERVICE__INIT, db = ORLOP__SERVICE__INIT;
    Orlop__Port taken = ORLOP__PORT__INIT, ports[PORTS], *list[PORTS];
    taken.protocol = ORLOP__PORT__PROTOCOL__TCP;
    taken.target = taken.published = 8001;
    for (uint32_t i = 0; i < PORTS; i++) { /* 8000-8005:80, then the same as udp */
        bool udp = i >= SLOTS;
        list[i] = &ports[i];
        orlop__port__init(&ports[i]);
        ports[i].protocol = udp ? ORLOP__PORT__PROTOCOL__UDP : ORLOP__PORT__PROTOCOL__TCP;
        ports[i].target = 80;
        ports[i].slot = i % SLOTS + 1;
        ports[i].first = 8000;
        ports[i].last = 8005;
    }
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    db.name = "db";
    web.name = "web";
    web.image = db.image = "image:1";
    db.ports = (Orlop__Port *[]){&taken};
    db.n_ports = 1;
    web.ports = list;
    web.n_ports = PORTS;
    web.replicas = SLOTS;
    app.name = "shop";
    app.services = (Orlop__Service *[]){&web, &db};
    app.n_services = 2;
    r.app = &app;
    r.request = &id;
    write_app(&s, &r, 1);
    check_ports(&s, (uint32_t[]){8000, 8002, 8003, 8004, 8000, 8001, 8002, 8003}, PORTS);
    taken.target = taken.published = 8002; /* whose replica moves, and no other one */
    write_app(&s, &r, 2);
    check_ports(&s, (uint32_t[]){8000, 8001, 8003, 8004, 8000, 8001, 8002, 8003}, PORTS);
    state_fini(&s);
}

/* Those that follow the log of an earlier release choose as that did. */
static void test_of_a_range_the_ports_of_the_cluster_are_left_out(void **state) {
    (void) state;
    enum { SLOTS = 3 };
    static const struct {
        uint32_t rules, wanted[SLOTS];
    } cases[] = {{1, {7669, 7670, 7671}}, {RULES_OWN_PORTS, {7669, 7673, 7674}}};
    uint8_t client[16] = {1};
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    Orlop__Service web = ORLOP__SERVICE__INIT;
    Orlop__Port ports[SLOTS], *list[SLOTS];
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    web.name = "web";
    web.image = "image:1";
    web.ports = list;
    web.n_ports = web.replicas = SLOTS;
    app.name = "shop";
    app.services = (Orlop__Service *[]){&web};
    app.n_services = 1;
    r.app = &app;
    r.request = &id;
    for (size_t c = 0; c < array_len(cases); c++) {
        struct state s;
        state_init(&s);
        s.rules = cases[c].rules;
        for (uint32_t i = 0; i < SLOTS; i++) {
            orlop__port__init(list[i] = &ports[i]);
            ports[i].protocol = ORLOP__PORT__PROTOCOL__TCP;
            ports[i].target = 80;
            ports[i].slot = i + 1;
            ports[i].first = 7669;
            ports[i].last = 7674;
        }
        write_app(&s, &r, 1);
        check_ports(&s, cases[c].wanted, SLOTS);
        state_fini(&s);
    }
}

/* The part that is looked at: the hash of `web`, whose networks are A and B, and variables X and Y. */
static void hash_of(const Orlop__App *app, char ret[static SPEC_HASH_MAX]) {
    struct spec *p;
    assert_int_equal(spec_copy(app, 1, &p), 0);
    assert_int_equal(spec_seal(p), 0);
    memcpy(ret, spec_find(p, "web")->hash, SPEC_HASH_MAX);
    spec_unref(p);
}

/* If this hash changes, an upgrade replaces every container. */
static void test_unhashed_fields_keep_the_released_hash(void **state) {
    (void) state;
    static const char released[] = "baf50b15c6c6d6fbe69f332482f23fe1";
    Orlop__Service web = ORLOP__SERVICE__INIT;
    Orlop__App app = ORLOP__APP__INIT;
    char hash[SPEC_HASH_MAX];
    web.name = "web";
    web.image = "nginx";
    app.services = (Orlop__Service *[]){&web};
    app.n_services = 1;
    hash_of(&app, hash);
    assert_string_equal(hash, released);

    web.replicas = 3;
    web.autoscale = &(Orlop__Autoscale) ORLOP__AUTOSCALE__INIT;
    web.routes = (Orlop__Route *[]){&(Orlop__Route) ORLOP__ROUTE__INIT};
    web.n_routes = 1;
    web.unread_labels = "no rule";
    web.canary = &(Orlop__Canary) ORLOP__CANARY__INIT;
    web.schedule = &(Orlop__Schedule) ORLOP__SCHEDULE__INIT;
    web.snapshot = &(Orlop__SnapshotPolicy) ORLOP__SNAPSHOT_POLICY__INIT;
    web.standby = &(Orlop__StandbyPolicy) ORLOP__STANDBY_POLICY__INIT;
    web.never_pull = true;
    web.update = web.rollback = &(Orlop__UpdateConfig) ORLOP__UPDATE_CONFIG__INIT;
    web.choice = &(Orlop__Choice) ORLOP__CHOICE__INIT;
    web.service_labels = (Orlop__KeyValue *[]){&(Orlop__KeyValue) ORLOP__KEY_VALUE__INIT};
    web.n_service_labels = 1;
    web.oom_score_adj_is_zero = true;
    hash_of(&app, hash);
    assert_string_equal(hash, released);

    web.read_only = true;
    hash_of(&app, hash);
    assert_string_not_equal(hash, released);
}

static void test_another_order_of_a_mapping_is_no_change(void **state) {
    (void) state;
    Orlop__KeyValue x = {PROTOBUF_C_MESSAGE_INIT(&orlop__key_value__descriptor), "X", "1"}, y = x,
                    z = x;
    Orlop__ServiceNetwork a = ORLOP__SERVICE_NETWORK__INIT, b = a;
    Orlop__Hook hook = ORLOP__HOOK__INIT, later = hook;
    Orlop__Hook *hooks[] = {&hook}, *later_hooks[] = {&later};
    Orlop__Service old = ORLOP__SERVICE__INIT, new;
    Orlop__Service *olds[] = {&old}, *news[] = {&new};
    Orlop__App before = ORLOP__APP__INIT, after;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    char was[SPEC_HASH_MAX], is[SPEC_HASH_MAX];
    y.key = "Y";
    z.key = "Z";
    a.network = "a";
    b.network = "b";
    old.name = "web";
    old.environment = hook.environment = (Orlop__KeyValue *[]){&x, &y};
    old.n_environment = hook.n_environment = 2;
    old.networks = (Orlop__ServiceNetwork *[]){&a, &b};
    old.n_networks = 2;
    old.post_start = hooks;
    old.n_post_start = 1;
    before.services = olds;
    before.n_services = 1;
    new = old;
    after = before;
    after.services = news;
    new.environment = (Orlop__KeyValue *[]){&y, &x};
    later.environment = (Orlop__KeyValue *[]){&y, &x};
    later.n_environment = 2;
    new.networks = (Orlop__ServiceNetwork *[]){&b, &a};
    new.post_start = later_hooks;
    r.app = &after;
    hash_of(&before, was);
    hash_of(&after, is);
    assert_string_not_equal(was, is);
    order_lists_like_old_manifest(&r, &before);
    hash_of(&after, is);
    assert_string_equal(was, is);

    new.networks = (Orlop__ServiceNetwork *[]){&b, &a};
    r.ranked = (const char *[]){"web"}; /* its networks are in order of priority */
    r.n_ranked = 1;
    order_lists_like_old_manifest(&r, &before);
    assert_string_equal(new.networks[0]->network, "b");

    new.environment = (Orlop__KeyValue *[]){&z, &y, &x}; /* what is new comes behind */
    new.n_environment = 3;
    order_lists_like_old_manifest(&r, &before);
    assert_ptr_equal(new.environment[0], &x);
    assert_ptr_equal(new.environment[1], &y);
    assert_ptr_equal(new.environment[2], &z);
}

/* Applies an empty message as FIELD of an entry (NULL: none), with a request ID if it takes one. */
static bool has_handler(const ProtobufCFieldDescriptor *field) {
    struct state s;
    struct arena a;
    struct err result = {0};
    uint8_t client[16] = {1};
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    Orlop__Entry e = ORLOP__ENTRY__INIT, *entries[] = {&e};
    Orlop__EntryBatch batch = ORLOP__ENTRY_BATCH__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    batch.entries = entries;
    batch.n_entries = 1;
    state_init(&s);
    arena_init(&a, 1 << 20);
    const ProtobufCFieldDescriptor *request = NULL;
    if (field) {
        void *m = arena_unpack(&a, field->descriptor, "", 0), *id_ptr = &id;
        assert_non_null(m);
        request = protobuf_c_message_descriptor_get_field_by_name(field->descriptor, "request");
        if (request) memcpy((char *) m + request->offset, &id_ptr, sizeof id_ptr);
        e.what_case = (Orlop__Entry__WhatCase) field->id;
        e.app_apply = m;
    }
    assert_int_equal(apply_batch(&s, 1, &batch, &result), 0);
    assert_int_equal(state_client(&s, client) != NULL, request != NULL);
    arena_fini(&a);
    state_fini(&s);
    return !strstr(result.text, "the log entry is from a newer release");
}

static void test_every_entry_type_has_a_handler(void **state) {
    (void) state;
    assert_false(has_handler(NULL));
    for (unsigned i = 0; i < orlop__entry__descriptor.n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &orlop__entry__descriptor.fields[i];
        if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) && !has_handler(f))
            fail_msg("%s has no handler", f->name);
    }
}

static void take_tag(struct state *s, const char *tenant, int number) {
    char name[64],
        digest[] = "sha256:1111111111111111111111111111111111111111111111111111111111111111";
    Orlop__TenantTag m = ORLOP__TENANT_TAG__INIT;
    snprintf(name, sizeof name, "app:%d", number);
    m.tenant = (char *) (uintptr_t) tenant;
    m.name = name;
    m.digest = digest;
    assert_int_equal(tenant_tags_store(s, &m, NULL), 0);
}

static void test_a_tenant_evicts_only_its_own_tags(void **state) {
    struct state s, copy;
    auto_free uint8_t *data = NULL;
    size_t len;
    (void) state;
    state_init(&s);
    state_init(&copy);
    take_tag(&s, "quiet", 0);
    for (int i = 0; i < TENANT_TAGS_EACH; i++) take_tag(&s, "busy", i);
    take_tag(&s, "busy", 0);
    take_tag(&s, "busy", TENANT_TAGS_EACH);
    assert_int_equal(state_encode(&s, &data, &len), 0);
    assert_int_equal(state_decode(&copy, data, len, NULL), 0);
    assert_non_null(tenant_tags_find(&copy, "busy", "app:0"));
    assert_null(tenant_tags_find(&copy, "busy", "app:1"));
    assert_int_equal(map_len(&copy.tenant_tags), TENANT_TAGS_EACH + 1);
    tenant_tags_forget(&copy, "busy");
    assert_int_equal(map_len(&copy.tenant_tags), 1);
    assert_non_null(tenant_tags_find(&copy, "quiet", "app:0"));
    state_fini(&copy);
    state_fini(&s);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_entry_type_has_a_handler),
        cmocka_unit_test(test_index_set_and_delete_agree_with_a_plain_array),
        cmocka_unit_test(test_another_order_of_a_mapping_is_no_change),
        cmocka_unit_test(test_contents_are_kept_and_filled_in_by_name),
        cmocka_unit_test(test_who_may_have_what_is_asked_before_the_log_not_behind_it),
        cmocka_unit_test(test_a_dependency_that_stays_behind_is_not_missed),
        cmocka_unit_test(test_a_part_written_again_is_no_new_revision),
        cmocka_unit_test(test_a_new_login_is_no_new_revision),
        cmocka_unit_test(test_state_of_a_newer_release_is_refused),
        cmocka_unit_test(test_the_newest_logins_are_kept),
        cmocka_unit_test(test_names_of_images_are_bounded_and_outlive_a_start),
        cmocka_unit_test(test_unhashed_fields_keep_the_released_hash),
        cmocka_unit_test(test_a_tenant_evicts_only_its_own_tags),
        cmocka_unit_test(test_each_replica_has_the_lowest_free_port_of_a_range),
        cmocka_unit_test(test_of_a_range_the_ports_of_the_cluster_are_left_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
