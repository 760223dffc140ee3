// SPDX-License-Identifier: Apache-2.0
/* What tenants' apps take of the schedulers' snapshot and memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/validate/check.h"
#include "scheduler/state/admission/quota_bytes.h"
#include "scheduler/state/apply/apply.h"
#include "tenancy.h"

static void say_size(struct fixture *f, const char *app, size_t bytes) {
    struct spec *p = state_app(&f->state, app)->spec;
    p->bytes = p->sealed_bytes = bytes;
    quota_bytes_add_to_cached_total(state_app(&f->state, app));
}

/* A snapshot that nobody can read any more would be the end of the cluster. */
static void test_manifests_leave_room_in_the_snapshot(void **state) {
    struct fixture *f = *state;
    struct shop s, admins;
    assert_int_equal(tenancy_set(f, tenancy_tenant("acme"), true).code, 0);
    assert_int_equal(tenancy_set(f, tenancy_tenant("globex"), true).code, 0);
    tenancy_shop_init(&s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    say_size(f, "acme@shop", QUOTA_BYTES_TENANT);
    assert_int_equal(tenancy_up(f, &s).code, 0); /* as it is */
    s.web.image = "image:2";
    struct err err = tenancy_up(f, &s);
    assert_int_equal(err.code, -EDQUOT);
    assert_non_null(strstr(err.text, "the apps of tenant acme"));
    assert_int_equal(tenancy_scale(f, "acme@shop", 3).code, -EDQUOT);

    say_size(f, "acme@shop", QUOTA_BYTES_TENANTS); /* of an earlier time */
    tenancy_shop_init(&s, "globex");
    assert_int_equal(tenancy_up(f, &s).code, -ENOSPC);
    tenancy_shop_init(&admins, "");
    assert_int_equal(tenancy_up(f, &admins).code, 0);
    say_size(f, "shop", QUOTA_BYTES_ALL - QUOTA_BYTES_TENANTS);
    admins.web.image = "image:2";
    assert_int_equal(tenancy_up(f, &admins).code, -ENOSPC);
    f->state.rules = RULES_BYTES_OF_APPS - 1;
    assert_int_equal(tenancy_up(f, &admins).code, 0);
}

static void test_a_rename_is_a_revision_like_others(void **state) {
    struct fixture *f = *state;
    struct shop s;
    const char *name = "shop-web-1";
    Orlop__AppLifeRequest r = ORLOP__APP_LIFE_REQUEST__INIT;
    tenancy_open_shop(f, &s, "acme");
    s.web.replicas = 1;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    assert_int_equal(tenancy_create_task(f, "acme@shop"), 0);
    r.app = "acme@shop";
    r.verb = ORLOP__LIFE_VERB__LIFE_RENAME;
    r.names = &name;
    r.n_names = 1;
    r.to = "other";
    say_size(f, "acme@shop", QUOTA_BYTES_TENANT);
    assert_int_equal(apply_admits(&f->state, ORLOP__ENTRY__WHAT_APP_LIFE, &r.base, NULL), -EDQUOT);
    tenancy_expect(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_LIFE, &r), -EDQUOT,
                   "the apps of tenant acme");
    say_size(f, "acme@shop", 1000);
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_LIFE, &r).code, 0);
}

static void test_a_revision_that_a_task_needs_makes_no_room(void **state) {
    struct fixture *f = *state;
    struct shop s;
    char dir[] = "/a";
    tenancy_open_shop(f, &s, "acme");
    s.web.working_dir = dir;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    (void) tenancy_run_task(f, "acme@shop", 1);
    for (int i = 0; i < STATE_HISTORY; i++) {
        dir[1]++;
        assert_int_equal(tenancy_up(f, &s).code, 0);
    }
    struct app *a = state_app(&f->state, "acme@shop");
    struct spec *oldest = a->history[STATE_HISTORY - 1];
    oldest->bytes = oldest->sealed_bytes = QUOTA_BYTES_TENANT;
    dir[1]++;
    tenancy_expect(tenancy_up(f, &s), -EDQUOT, "the apps of tenant acme");
}

static void test_what_is_kept_beside_an_app_is_bounded(void **state) {
    static char text[8 << 10];
    struct fixture *f = *state;
    struct shop s;
    Orlop__RegistryLogin login = ORLOP__REGISTRY_LOGIN__INIT, *logins = &login;
    memset(text, 'x', sizeof text - 1);
    tenancy_open_shop(f, &s, "acme");
    Orlop__AppApplyRequest r = tenancy_up_of(&s);
    r.files = text;
    tenancy_expect(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r), -EINVAL,
                   "the paths of a tenant's Compose files");
    r.files = "/compose.yaml";
    r.logins = &logins;
    r.n_logins = 1;
    login.registry = "one.example";
    login.password = text;
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r).code, 0);
    say_size(f, "acme@shop", QUOTA_BYTES_TENANT - 3 * sizeof text / 2);
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r).code,
                     0); /* in the place of the old one */
    login.registry = "two.example";
    tenancy_expect(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r), -EDQUOT,
                   "the apps of tenant acme");

    Orlop__KeyValue label = ORLOP__KEY_VALUE__INIT, *labels = &label;
    Orlop__StoredContent c = ORLOP__STORED_CONTENT__INIT;
    Orlop__ContentCreateRequest create = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    label.value = text;
    c.name = "key";
    c.labels = &labels;
    c.n_labels = 1;
    create.content = &c;
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_CONTENT_CREATE, &create).code, 0);
    create.tenant = "acme";
    tenancy_expect(tenancy_ask(f, ORLOP__ENTRY__WHAT_CONTENT_CREATE, &create), -EINVAL,
                   "at most 4 KiB");
}

/* Two bytes each in the log, and many times that in memory. */
static void test_apps_count_as_they_are_in_memory(void **state) {
    enum { MANY = 400000 };
    static uint8_t zero[1];
    struct fixture *f = *state;
    struct shop s;
    auto_free ProtobufCMessageUnknownField *fields = mem_array(MANY, sizeof *fields);
    for (size_t i = 0; i < MANY; i++)
        fields[i] = (ProtobufCMessageUnknownField){.tag = 15, .len = 1, .data = zero};
    tenancy_open_shop(f, &s, "acme");
    s.resources.base.unknown_fields = fields;
    s.resources.base.n_unknown_fields = MANY;
    tenancy_expect(tenancy_up(f, &s), -EDQUOT, "this app of tenant acme would take");
    s.resources.base.n_unknown_fields = 0;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    state_app(&f->state, "acme@shop")->spec->arena.used = 2 * QUOTA_BYTES_TENANT;
    assert_int_equal(tenancy_up(f, &s).code, 0);
    s.web.image = "image:2";
    tenancy_expect(tenancy_up(f, &s), -EDQUOT, "of the schedulers' memory; at most 160");

    /* Who is above its share does not get further by the room that each change makes. */
    struct app *a = state_app(&f->state, "acme@shop");
    char dir[] = "/a";
    a->spec->arena.used = 1 << 20;
    for (s.web.working_dir = dir; a->n_history < STATE_HISTORY; dir[1]++)
        assert_int_equal(tenancy_up(f, &s).code, 0);
    a->spec->arena.used = 2 * QUOTA_BYTES_TENANT;
    tenancy_expect(tenancy_up(f, &s), -EDQUOT, "of the schedulers' memory; at most 160");
}

/* Each dry run and each start of a scheduler hashes that again, for all revisions. */
static void test_a_definition_counts_for_each_mention(void **state) {
    enum { MOUNTS = 180 };
    static char text[15 << 10], targets[MOUNTS][16];
    static Orlop__Mount mounts[MOUNTS], *list[MOUNTS];
    struct fixture *f = *state;
    struct shop s;
    Orlop__KeyValue label = ORLOP__KEY_VALUE__INIT, *labels = &label;
    tenancy_open_shop(f, &s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    state_app(&f->state, "acme@shop")->spec->arena.used = 2 * QUOTA_BYTES_TENANT - (250 << 10);
    for (size_t i = 0; i < MOUNTS; i++) {
        mounts[i] = *s.web.mounts[0];
        mounts[i].target = targets[i];
        snprintf(targets[i], sizeof targets[i], "/%zu", i);
        list[i] = &mounts[i];
    }
    s.web.mounts = list;
    s.web.n_mounts = MOUNTS;
    s.web.replicas = 0;
    label.key = "note";
    label.value = text;
    memset(text, 'x', sizeof text - 1);
    s.volume.labels = &labels;
    s.volume.n_labels = 1;
    tenancy_expect(tenancy_up(f, &s), -EDQUOT, "of the schedulers' memory; at most 160");
    s.volume.n_labels = 0;
    assert_int_equal(tenancy_up(f, &s).code, 0);
}

static void test_an_unchanged_app_gets_no_revision_beyond_the_memory(void **state) {
    struct fixture *f = *state;
    struct shop s;
    tenancy_open_shop(f, &s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    struct app *a = state_app(&f->state, "acme@shop");
    a->spec->arena.used = 2 * QUOTA_BYTES_TENANT;
    Orlop__AppApplyRequest r = tenancy_up_of(&s);
    r.force_recreate = &s.web.name;
    r.n_force_recreate = 1;
    tenancy_expect(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r), -EDQUOT,
                   "of the schedulers' memory");

    Orlop__AppRemoveRequest down = ORLOP__APP_REMOVE_REQUEST__INIT;
    down.app = a->name;
    r = tenancy_up_of(&s);
    assert_int_equal(apply_admits_app(&f->state, &r, NULL), 0);
    assert_int_equal(tenancy_ask(f, ORLOP__ENTRY__WHAT_APP_REMOVE, &down).code, 0);
    tenancy_expect(tenancy_apply_unasked(f, ORLOP__ENTRY__WHAT_APP_APPLY, &r), -EBUSY,
                   "changed by another request");
    assert_int_equal(a->n_history, 0);
}

/* No scheduler would start again. */
static void test_nothing_is_kept_that_a_snapshot_may_not_have(void **state) {
    struct fixture *f = *state;
    struct state restored;
    struct shop s;
    char name[500];
    tenancy_open_shop(f, &s, "acme");
    s.volume.name = name;
    snprintf(name, sizeof name, "d{{%400s}}", ".Task.Slot");
    struct err why = tenancy_up(f, &s);
    tenancy_expect_snapshot_opens(&f->state, &restored);
    state_fini(&restored);
    tenancy_expect(why, -EINVAL, "placeholders included");

    auto_free char *text = mem_zalloc(CHECK_APP_BYTES);
    Orlop__KeyValue label = ORLOP__KEY_VALUE__INIT, *labels = &label;
    s.volume.name = "data";
    s.web.service_labels = &labels;
    s.web.n_service_labels = 1;
    s.web.replicas = 0;
    label.key = "note";
    label.value = text;
    memset(text, 'x', CHECK_APP_BYTES - 1);
    text[2 * (size_t) CHECK_APP_BYTES - 1 - protobuf_c_message_get_packed_size(&s.app.base)] = 0;
    assert_int_equal(protobuf_c_message_get_packed_size(&s.app.base), CHECK_APP_BYTES);
    why = tenancy_up(f, &s);
    tenancy_expect_snapshot_opens(&f->state, &restored);
    state_fini(&restored);
    tenancy_expect(why, -EINVAL, "with what the scheduler adds to it");
}

/* What is refused above, as release 0.2.0 has kept it. */
static void test_snapshot_of_a_release_that_has_kept_it_opens(void **state) {
    struct fixture *f = *state;
    struct state restored;
    struct shop s;
    char asked[500], kept[TENANT_FULL_MAX];
    tenancy_open_shop(f, &s, "acme");
    assert_int_equal(tenancy_up(f, &s).code, 0);
    Orlop__App *app = state_app(&f->state, "acme@shop")->spec->app;
    snprintf(asked, sizeof asked, "d{{%400s}}", ".Task.Slot");
    app->volumes[0]->name = tenant_full("acme", asked, kept);
    tenancy_expect_snapshot_opens(&f->state, &restored);
    assert_string_equal(state_app(&restored, "acme@shop")->spec->app->volumes[0]->name, kept);
    state_fini(&restored);

    kept[sizeof "acme@d{{"] = '/'; /* no release has written this */
    assert_int_equal(check_app_stored(app, NULL), -EINVAL);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_manifests_leave_room_in_the_snapshot, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_rename_is_a_revision_like_others, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_revision_that_a_task_needs_makes_no_room,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_what_is_kept_beside_an_app_is_bounded, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_apps_count_as_they_are_in_memory, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_a_definition_counts_for_each_mention, tenancy_setup,
                                        tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_an_unchanged_app_gets_no_revision_beyond_the_memory,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_nothing_is_kept_that_a_snapshot_may_not_have,
                                        tenancy_setup, tenancy_teardown),
        cmocka_unit_test_setup_teardown(test_snapshot_of_a_release_that_has_kept_it_opens,
                                        tenancy_setup, tenancy_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
