// SPDX-License-Identifier: Apache-2.0
/* Entries that bring more than a row of the state may take, or than all tenants share: refused before the log has
 * them; and where an older log has one, every scheduler refuses it alike and goes on. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bounds_rig.h"
#include "proto/base/mem.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/state/admission/credentials_extract.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "scheduler/state/persist/state_codec.h"

enum { MANY = 200000 };

/* Two bytes each in the log, and many times that in memory. */
static void add_unknown(ProtobufCMessage *m, ProtobufCMessageUnknownField *fields) {
    static uint8_t zero[1];
    for (size_t i = 0; i < MANY; i++)
        fields[i] = (ProtobufCMessageUnknownField){.tag = 15, .len = 1, .data = zero};
    m->unknown_fields = fields;
    m->n_unknown_fields = MANY;
}

static void test_a_secret_with_too_many_labels_is_refused(void **) {
    struct err err = {0};
    Orlop__KeyValue label = ORLOP__KEY_VALUE__INIT;
    auto_free Orlop__KeyValue **labels = mem_array(MANY, sizeof *labels);
    Orlop__StoredContent c = ORLOP__STORED_CONTENT__INIT;
    Orlop__ContentCreateRequest r = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    Orlop__RequestId id = request();
    for (size_t i = 0; i < MANY; i++) labels[i] = &label;
    c.name = "key";
    c.labels = labels;
    c.n_labels = MANY;
    r.content = &c;
    r.request = &id;
    assert_int_equal(secret_store_admit(&state, &r, &err), -EINVAL);
    assert_string_equal(err.text, "the labels of a secret may total at most 64 KiB");
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_CONTENT_CREATE, &r).code, -E2BIG);
    assert_null(secret_store_find(&state, "", false, "key"));

    c.n_labels = 30000; /* as many as there may be fit, however short each is */
    id = request();
    assert_int_equal(secret_store_admit(&state, &r, &err), 0);
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_CONTENT_CREATE, &r).code, 0);
    assert_non_null(secret_store_find(&state, "", false, "key"));
}

static void test_a_secret_has_no_fields_that_are_not_known(void **) {
    auto_free ProtobufCMessageUnknownField *fields = mem_array(MANY, sizeof *fields);
    Orlop__KeyValue label = ORLOP__KEY_VALUE__INIT, *labels = &label;
    Orlop__StoredContent c = ORLOP__STORED_CONTENT__INIT;
    Orlop__ContentCreateRequest r = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    Orlop__RequestId id = request();
    c.name = "key";
    c.labels = &labels;
    c.n_labels = 1;
    r.content = &c;
    r.request = &id;
    add_unknown(&label.base, fields);
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_CONTENT_CREATE, &r).code, -E2BIG);
    assert_int_equal(secret_store_admit(&state, &r, NULL), 0);
    id = request();
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_CONTENT_CREATE, &r).code, 0);
}

static void test_logins_that_are_too_large_change_nothing(void **) {
    auto_free ProtobufCMessageUnknownField *fields = mem_array(MANY, sizeof *fields);
    Orlop__RegistryLogin l = ORLOP__REGISTRY_LOGIN__INIT, *logins = &l;
    Orlop__Service web = ORLOP__SERVICE__INIT, *services = &web;
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__AppRunRequest run = ORLOP__APP_RUN_REQUEST__INIT;
    Orlop__OneOff oneoff = ORLOP__ONE_OFF__INIT;
    Orlop__RequestId id = request();
    web.name = "web";
    web.image = "image:1";
    app.name = "shop";
    app.services = &services;
    app.n_services = 1;
    l.registry = "reg.example";
    add_unknown(&l.base, fields);
    r.app = &app;
    r.request = run.request = &id;
    r.logins = &logins;
    r.n_logins = 1;
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, -E2BIG);
    assert_null(state_app(&state, "shop"));

    state.rules = STATE_VERSION_NEWEST;
    app.logins = &logins; /* as the API has it: beside the app, and without them */
    app.n_logins = 1;
    assert_int_equal(credentials_extract(&state, &app, &r.logins, &r.n_logins, NULL), 0);
    id = request();
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, 0);
    assert_int_equal(state_app(&state, "shop")->logins.n, 1);

    add_unknown(&l.base, fields);
    web.name = web.container_name = "shop-web-run-1";
    web.oneoff = &oneoff;
    web.replicas = 1;
    run.app = &app;
    run.service = web.name;
    run.logins = &logins;
    run.n_logins = 1;
    id = request();
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_APP_RUN, &run).code, -E2BIG);
    assert_null(state_service(&state, "shop", web.name));
    l.base.n_unknown_fields = 0;
    id = request();
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_APP_RUN, &run).code, 0);
}

static void test_the_name_of_an_image_that_is_too_large_leaves_the_old_one(void **) {
    auto_free ProtobufCMessageUnknownField *fields = mem_array(MANY, sizeof *fields);
    Orlop__ImageName m = ORLOP__IMAGE_NAME__INIT;
    m.name = "docker.io/library/web:1";
    m.node = "n1";
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_IMAGE_NAME, &m).code, 0);
    add_unknown(&m.base, fields);
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_IMAGE_NAME, &m).code, -E2BIG);
    assert_non_null(images_find(&state, m.name));
}

/* --- what all tenants share ------------------------------------------------------------------- */

/* What becomes of `network create` and `network rm` of TENANT. */
static struct err make_and_remove(const char *tenant) {
    Orlop__Network n = ORLOP__NETWORK__INIT;
    Orlop__NetworkCreateRequest create = ORLOP__NETWORK_CREATE_REQUEST__INIT;
    Orlop__NetworkRemoveRequest remove = ORLOP__NETWORK_REMOVE_REQUEST__INIT;
    Orlop__RequestId id = request();
    struct err why = {0};
    n.name = remove.name = "net";
    create.tenant = remove.tenant = tenant;
    create.network = &n;
    create.request = remove.request = &id;
    if (apply_admits(&state, ORLOP__ENTRY__WHAT_NETWORK_CREATE, &create.base, &why) < 0) return why;
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_NETWORK_CREATE, &create).code, 0);
    id = request();
    assert_int_equal(apply_one(ORLOP__ENTRY__WHAT_NETWORK_REMOVE, &remove).code, 0);
    return why;
}

/* Where a volume is that nobody remembers, its next container would begin with an empty one. */
static void test_a_tenant_pushes_out_no_volumes_of_others(void **) {
    enum { PART = STATE_HOMES_MAX / 8 };
    char name[32];
    state.rules = STATE_VERSION_NEWEST;
    assert_int_equal(locality_record_volume_node(&state, "data", "n1", 0), 0);
    assert_int_equal(locality_record_volume_node(&state, "umbra@data", "n1", 0), 0);
    for (int i = 0; i < PART + 10; i++) {
        snprintf(name, sizeof name, "acme@v%d", i);
        assert_int_equal(locality_record_volume_node(&state, name, "n1", 0), 0);
    }
    assert_int_equal(map_len(&state.homes), PART + 2);
    assert_non_null(locality_node(&state, "data"));
    assert_non_null(locality_node(&state, "umbra@data"));
    assert_null(locality_node(&state, "acme@v9"));
    assert_non_null(locality_node(&state, "acme@v10"));
}

/* Each is kept from others for two minutes after its end. */
static void test_a_tenant_does_not_use_up_all_subnets(void **) {
    struct err why = {0};
    int n = 0;
    make_tenant("acme");
    make_tenant("globex");
    while (!(why = make_and_remove("acme")).code) n++;
    assert_int_equal(why.code, -EDQUOT);
    assert_int_equal(n, 1024 / 8);
    assert_non_null(strstr(why.text, "released in the last two minutes"));
    assert_int_equal(make_and_remove("globex").code, 0);
    assert_int_equal(make_and_remove("").code, 0);
    state.now_ms += STATE_COOLDOWN_MS;
    assert_int_equal(make_and_remove("acme").code, 0);
}

/* Those that their apps have left behind are not asked for. */
static void test_tenants_leave_networks_by_hand_to_administrators(void **) {
    Orlop__Network def = ORLOP__NETWORK__INIT;
    struct network *n;
    char name[16];
    state.rules = STATE_VERSION_NEWEST;
    assert_int_equal(pools_parse("10.128.0.0/10", "", &state.pools, NULL), 0);
    def.key = def.name = name;
    for (int i = 0; i < NET_STANDALONE_MAX; i++) {
        snprintf(name, sizeof name, "n%d", i);
        assert_int_equal(net_create(&state, NULL, name, &def, &n, NULL), 0);
    }
    make_tenant("acme");
    assert_int_equal(make_and_remove("acme").code, -ENOSPC);
    assert_int_equal(make_and_remove("").code, 0);
}

static void test_a_tenant_does_not_use_up_all_virtual_addresses(void **) {
    enum { SERVICES = 300 };
    static struct large a;
    static Orlop__Service all[SERVICES], *list[SERVICES];
    static char names[SERVICES][32];
    struct err why;
    make_tenant("acme");
    make_large(&a, "a", 1, 0);
    add_links(&a, NETWORKS, "short");
    a.web.n_external_links = 0;
    a.web.image_digest = "sha256:0123456789012345678901234567890123456789012345678901234567890123";
    for (size_t i = 0; i < SERVICES; i++) {
        all[i] = a.web;
        snprintf(names[i], sizeof names[i], "s%zu", i);
        all[i].name = names[i];
        list[i] = &all[i];
    }
    a.app.tenant = "acme";
    a.app.services = list;
    a.app.n_services = SERVICES;
    assert_int_equal(admit(&a, &why), -EDQUOT);
    assert_non_null(strstr(why.text, "would have 9600 virtual addresses"));
    a.app.n_services = SERVICES / 2;
    assert_int_equal(admit(&a, &why), 0);
}

/* The newest revision has it in no network, but it gets an address in each that is made anew. */
static void test_addresses_of_a_service_that_has_gone_back_count(void **) {
    static struct large a;
    struct err why;
    state.rules = RULES_STORED_RELEASE - 1; /* later versions drop the failed revision */
    state.pools.vips_len = 24;              /* a tenant has 31 */
    make_tenant("acme");
    make_large(&a, "a", 0, 0);
    add_links(&a, 10, "short");
    a.app.tenant = "acme";
    take_in(&a);
    a.web.n_networks = a.web.n_external_links = 0;
    take_in(&a);
    struct service *web = state_service(&state, "acme@a", "web");
    web->update.phase = ORLOP__UPDATE_PHASE__UPDATE_ROLLED_BACK;
    web->update.good = spec_ref(web->app->history[0]);
    assert_int_equal(net_settle_vips(&state, web), 0);

    for (size_t i = 0; i < 10; i++) a.networks[i].internal = true;
    take_in(&a);
    assert_int_equal(web->n_vips, 10);
    assert_int_equal(net_in_cooldown(&state, "acme").vips, 20);
    assert_int_equal(admit(&a, &why), 0);
    for (size_t i = 0; i < 10; i++) a.networks[i].internal = false;
    assert_int_equal(admit(&a, &why), -EDQUOT);
    assert_non_null(strstr(why.text, "would have 40 virtual addresses"));
}

static void test_a_tenant_has_no_millions_of_short_names(void **) {
    static struct large a;
    static const char *aliases[LIMIT_LIST];
    struct err why;
    make_tenant("acme");
    make_large(&a, "a", 1, 0);
    add_links(&a, NETWORKS, "a");
    a.web.image_digest = "sha256:0123456789012345678901234567890123456789012345678901234567890123";
    a.app.tenant = "acme";
    assert_int_equal(admit(&a, &why), 0);
    for (size_t i = 0; i < LIMIT_LIST; i++) aliases[i] = "a";
    for (size_t i = 0; i < NETWORKS; i++) {
        a.joined[i].aliases = aliases;
        a.joined[i].n_aliases = LIMIT_LIST;
    }
    assert_int_equal(admit(&a, &why), -EDQUOT);
    assert_non_null(strstr(why.text, "names, links and addresses"));
    a.app.tenant = "";
    assert_int_equal(admit(&a, &why), 0);
}

/* A scheduler that reads its snapshot has what the others have. */
static void test_a_snapshot_pushes_out_no_volumes(void **) {
    enum { VOLUMES = STATE_HOMES_MAX / 8 + 1 };
    auto_free uint8_t *data = NULL;
    size_t len;
    char name[32];
    for (int i = 0; i < VOLUMES; i++) {
        snprintf(name, sizeof name, "acme@v%d", i);
        assert_int_equal(locality_record_volume_node(&state, name, "n1", 0), 0);
    }
    state.rules = STATE_VERSION_NEWEST;
    assert_int_equal(state_encode(&state, &data, &len), 0);
    state_fini(&state);
    assert_int_equal(state_decode(&state, data, len, NULL), 0);
    assert_int_equal(map_len(&state.homes), VOLUMES);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_secret_with_too_many_labels_is_refused, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_secret_has_no_fields_that_are_not_known, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_logins_that_are_too_large_change_nothing, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(
            test_the_name_of_an_image_that_is_too_large_leaves_the_old_one, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_pushes_out_no_volumes_of_others, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_has_no_millions_of_short_names, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_tenants_leave_networks_by_hand_to_administrators,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_does_not_use_up_all_subnets, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_tenant_does_not_use_up_all_virtual_addresses, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_addresses_of_a_service_that_has_gone_back_count, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_snapshot_pushes_out_no_volumes, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
