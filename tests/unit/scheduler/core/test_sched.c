// SPDX-License-Identifier: Apache-2.0
/* The whole scheduler: process, log on disk, api.sock, a client and a pretending agent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/upgrade.h"
#include "proto/validate/check.h"
#include "scheduler/api/api.h"
#include "shop.h"
#include "tests/lib/manifest_text.h"

static bool web_serves_three(struct rig *r) {
    return (uintptr_t) map_get(&r->services, "web") == 4;
}

static void remove_shop(struct rig *r) {
    struct arena a;
    arena_init(&a, 1 << 20);
    Orlop__AppRemoveRequest q = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    q.request = &id;
    q.app = "shop";
    q.volumes = true;
    assert_non_null(rig_call(r, ORLOP__METHOD__APP_REMOVE, &q.base,
                             &orlop__write_answer__descriptor, &a, NULL));
    arena_fini(&a);
}

static void test_app_runs_and_goes(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    rig_dial_agent(r);
    shop_apply(r, "3", 0, &err, &revision);
    assert_int_equal(err.code, 0);
    assert_int_equal(revision, 1);
    assert_true(shop_wait(r, true, 2));
    assert_true(rig_until(r, web_serves_three));
    assert_int_equal(map_len(&r->tasks), 4);
    assert_int_equal(r->fulls, 1);
    assert_true(r->commits > 0);
    remove_shop(r);
    assert_true(shop_wait(r, false, 0));
    assert_int_equal(map_len(&r->tasks), 0);
    assert_non_null(map_get(&r->volumes_gone, "shop_data"));
}

static size_t task_ids(const struct rig *r, char ids[4][64]) {
    size_t n = 0;
    const char *id;
    for (size_t i = 0; n < 4 && map_next(&r->tasks, &i, &id, NULL); n++)
        snprintf(ids[n], 64, "%s", id);
    return n;
}

static void test_kill_loses_nothing_acknowledged(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    rig_dial_agent(r);
    shop_apply(r, "3", 0, &err, &revision);
    assert_true(shop_wait(r, true, 2));
    assert_true(rig_until(r, web_serves_three));
    char ids[4][64];
    size_t n = task_ids(r, ids);
    rig_kill_scheduler(r);
    rig_run_scheduler(r);
    assert_true(shop_is(r, true, 2)); /* before anybody asks for anything */
    /* The same request again: the same answer, nothing done twice. */
    revision = 0;
    shop_apply(r, "3", r->requests, &err, &revision);
    assert_int_equal(err.code, 0);
    assert_int_equal(revision, 1);
    assert_true(shop_wait(r, true, 2));
    assert_int_equal(map_len(&r->tasks), 4);
    for (size_t i = 0; i < n; i++) assert_non_null(map_get(&r->tasks, ids[i]));
    shop_apply(r, "1", 0, &err, &revision);
    assert_int_equal(revision, 2);
    assert_true(shop_wait(r, true, 2));
}

static void test_broken_app_is_refused_with_a_sentence(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    shop_apply(r, "10001", 0, &err, &revision);
    assert_int_equal(err.code, -EINVAL);
    assert_string_equal(err.text, "service web: 10001 replicas; at most 10000");
    assert_int_equal(revision, 0);
}

/* OWN: as another scheduler passes on what one of its people asks. */
static void *ask_for_tenant(struct rig *r, bool own, uint32_t method, const ProtobufCMessage *m,
                            const ProtobufCMessageDescriptor *desc, struct arena *a,
                            struct err *err) {
    Orlop__ForTenant q = ORLOP__FOR_TENANT__INIT;
    size_t len;
    auto_free uint8_t *body = pb_pack(m, &len);
    q.tenant = "acme";
    q.method = method;
    q.own = own;
    q.body = (ProtobufCBinaryData){len, body};
    *err = (struct err){0};
    return rig_call(r, ORLOP__METHOD__FOR_TENANT, &q.base, desc, a, err);
}

static int for_tenant(struct rig *r, uint32_t method, const ProtobufCMessage *m, struct err *err) {
    struct arena a;
    arena_init(&a, 1 << 20);
    (void) ask_for_tenant(r, false, method, m, &orlop__empty__descriptor, &a, err);
    arena_fini(&a);
    return err->code;
}

static void make_tenant(struct rig *r, uint32_t requests) {
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    Orlop__TenantSetRequest set = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    struct arena a;
    arena_init(&a, 1 << 20);
    t.name = "acme";
    t.requests = requests;
    set.request = &id;
    set.wanted = &t;
    set.create = true;
    assert_non_null(rig_call(r, ORLOP__METHOD__TENANT_SET, &set.base,
                             &orlop__write_answer__descriptor, &a, NULL));
    arena_fini(&a);
}

/* How often acme was told that it has reached a limit. */
static size_t count_limits(struct rig *r) {
    Orlop__EventsRequest q = ORLOP__EVENTS_REQUEST__INIT;
    struct arena a;
    struct err err;
    arena_init(&a, 1 << 20);
    const Orlop__EventBatch *b = ask_for_tenant(r, false, ORLOP__METHOD__EVENTS, &q.base,
                                                &orlop__event_batch__descriptor, &a, &err);
    assert_int_equal(err.code, 0);
    size_t n = b ? b->n_events : 0;
    for (size_t i = 0; i < n; i++) {
        assert_string_equal(b->events[i]->kind, "tenant.limit");
        assert_string_equal(b->events[i]->text, "requests: more than 10 a second");
    }
    arena_fini(&a);
    return n;
}

/* What an administrator does for it is not counted. */
static void test_a_tenant_has_its_share_of_requests(void **state) {
    struct rig *r = *state;
    struct arena a;
    struct err err = {0};
    Orlop__AppListRequest q = ORLOP__APP_LIST_REQUEST__INIT;
    arena_init(&a, 16 << 20);
    make_tenant(r, 10);
    for (int i = 0; i < 200; i++)
        assert_int_equal(for_tenant(r, ORLOP__METHOD__APP_LIST, &q.base, &err), 0);
    assert_int_equal(count_limits(r), 0);
    while (!count_limits(r)) /* it asks until it is answered */
        assert_non_null(ask_for_tenant(r, true, ORLOP__METHOD__APP_LIST, &q.base,
                                       &orlop__app_list_answer__descriptor, &a, &err));
    arena_fini(&a);
}

/* What is searched for, what is kept while it waits, and what has to be decoded. */
static void test_a_tenants_requests_are_small(void **state) {
    static const char *names[API_TENANT_NAMES_MAX + 1];
    static char text[API_TENANT_BYTES + 1];
    struct rig *r = *state;
    struct arena a;
    struct err err;
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    arena_init(&a, 1 << 20);
    make_tenant(r, 0);
    for (size_t i = 0; i < array_len(names); i++) names[i] = "web";
    q.services = names;
    q.n_services = array_len(names);
    assert_int_equal(for_tenant(r, ORLOP__METHOD__TASK_LIST, &q.base, &err), -ENOENT);
    assert_null(ask_for_tenant(r, true, ORLOP__METHOD__TASK_LIST, &q.base,
                               &orlop__empty__descriptor, &a, &err));
    assert_string_equal(err.text, "a request can contain at most 1000 names");
    names[0] = text;
    memset(text, 'x', API_TENANT_BYTES);
    q.n_services = 1;
    assert_null(ask_for_tenant(r, true, ORLOP__METHOD__TASK_LIST, &q.base,
                               &orlop__empty__descriptor, &a, &err));
    assert_string_equal(err.text, "a tenant's request takes more than 4096 KiB");
    arena_fini(&a);
}

static int by_tenant(struct rig *r, uint32_t method, const ProtobufCMessage *m, struct err *err) {
    struct arena a;
    arena_init(&a, 1 << 20);
    (void) ask_for_tenant(r, true, method, m, &orlop__empty__descriptor, &a, err);
    arena_fini(&a);
    return err->code;
}

/* Each of them is compared with the name of each service. */
static void test_a_tenant_names_few_services(void **state) {
    enum { MANY = API_TENANT_NAMES_MAX + 1 };
    static const char *names[MANY];
    static char too_long[CHECK_NAME_MAX + 2];
    static Orlop__ScaleTo to = ORLOP__SCALE_TO__INIT, *tos[MANY];
    struct rig *r = *state;
    struct err err;
    Orlop__AppApplyRequest up = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__AppScaleRequest scale = ORLOP__APP_SCALE_REQUEST__INIT;
    Orlop__TaskUsageRequest usage = ORLOP__TASK_USAGE_REQUEST__INIT;
    size_t *const counts[] = {&up.n_only, &up.n_keep, &up.n_force_recreate, &up.n_ranked};
    make_tenant(r, UINT32_MAX);
    for (size_t i = 0; i < MANY; i++) names[i] = "web", tos[i] = &to;
    up.only = up.keep = up.force_recreate = up.ranked = usage.tasks = names;
    for (size_t i = 0; i < array_len(counts); i++) {
        *counts[i] = MANY;
        assert_int_equal(by_tenant(r, ORLOP__METHOD__APP_APPLY, &up.base, &err), -E2BIG);
        *counts[i] = MANY - 1;
        assert_int_equal(by_tenant(r, ORLOP__METHOD__APP_APPLY, &up.base, &err), -EINVAL);
    }
    scale.services = tos;
    scale.n_services = usage.n_tasks = MANY;
    assert_int_equal(by_tenant(r, ORLOP__METHOD__APP_SCALE, &scale.base, &err), -E2BIG);
    assert_int_equal(by_tenant(r, ORLOP__METHOD__TASK_USAGE, &usage.base, &err), -ENOENT);

    Orlop__Service web = ORLOP__SERVICE__INIT, *services[] = {&web};
    Orlop__App app = ORLOP__APP__INIT;
    app.services = services;
    app.n_services = 1;
    web.name = memset(too_long, 'x', CHECK_NAME_MAX + 1);
    up.app = &app;
    up.n_only = 0;
    assert_int_equal(by_tenant(r, ORLOP__METHOD__APP_APPLY, &up.base, &err), -EINVAL);
    assert_true(str_starts(err.text, "service name")); /* before its image is looked at */
}

/* By its name alone it would be whatever a node has, also what another's login has brought. */
static void test_a_tenants_image_has_a_digest(void **state) {
    struct rig *r = *state;
    struct err err;
    struct arena a;
    arena_init(&a, 1 << 20);
    Orlop__RequestId id;
    make_tenant(r, 0);
    Orlop__Service web = ORLOP__SERVICE__INIT, *services[] = {&web};
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest up = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__AppRunRequest run = ORLOP__APP_RUN_REQUEST__INIT;
    app.name = "shop";
    app.services = services;
    app.n_services = 1;
    web.name = run.service = "web";
    web.image = "private:1";
    up.request = run.request = &id;
    up.app = run.app = &app;
    id = rig_request_id(r);
    assert_int_equal(for_tenant(r, ORLOP__METHOD__APP_APPLY, &up.base, &err), -EPERM);
    assert_non_null(strstr(err.text, "image private:1 by digest"));
    assert_int_equal(for_tenant(r, ORLOP__METHOD__APP_RUN, &run.base, &err), -EPERM);
    run.app = NULL;
    assert_int_equal(for_tenant(r, ORLOP__METHOD__APP_RUN, &run.base, &err), -EINVAL);
    arena_fini(&a);
}

static int up_with(struct rig *r, Orlop__App *app, char *digest, struct err *err) {
    Orlop__AppApplyRequest up = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    struct arena a;
    arena_init(&a, 1 << 20);
    up.request = &id;
    up.app = app;
    app->services[0]->image_digest = digest;
    (void) ask_for_tenant(r, false, ORLOP__METHOD__APP_APPLY, &up.base,
                          &orlop__app_apply_answer__descriptor, &a, err);
    arena_fini(&a);
    return err->code;
}

/* Whoever knows a digest has not the image: a node may have it by another's login. */
static void test_a_tenant_runs_what_it_was_given(void **state) {
    struct rig *r = *state;
    struct err err;
    struct arena a;
    enum { HERE, REGISTRY, PULL, NEVER, ALL };
    static char digests[ALL][80];
    Orlop__Service web = ORLOP__SERVICE__INIT, *services[] = {&web};
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    Orlop__ImagePullRequest pull = ORLOP__IMAGE_PULL_REQUEST__INIT;
    arena_init(&a, 1 << 20);
    make_tenant(r, 0);
    rig_dial_agent(r);
    app.name = "shop";
    app.services = services;
    app.n_services = 1;
    web.name = "web";
    ref.name = pull.name = web.image = "private:1";
    for (int i = 0; i < ALL; i++) {
        (void) snprintf(digests[i], sizeof digests[i], "sha256:%064d", i);
        r->image = digests[i];
        ref.ask = i == REGISTRY ? ORLOP__IMAGE_REF__ASK__ALWAYS : ORLOP__IMAGE_REF__ASK__NEVER;
        assert_int_equal(up_with(r, &app, digests[i], &err), -EPERM);
        assert_non_null(strstr(err.text, "tenant acme has no verified access to image private:1"));
        if (i == NEVER) break;
        bool pulls = i == PULL;
        while (!ask_for_tenant(
            r, false, pulls ? ORLOP__METHOD__IMAGE_PULL : ORLOP__METHOD__IMAGE_RESOLVE,
            pulls ? &pull.base : &ref.base,
            pulls ? &orlop__image_pull_answer__descriptor : &orlop__image_info__descriptor, &a,
            &err))
            if (err.code != -ENOTCONN && err.code != -EAGAIN) /* the node comes */
                fail_msg("%s", err.text);
        if (up_with(r, &app, digests[i], &err) < 0) fail_msg("%s", err.text);
    }
    /* The next leader has not heard that, and sees it in the app. */
    rig_kill_scheduler(r);
    rig_run_scheduler(r);
    assert_int_equal(up_with(r, &app, digests[HERE], &err), 0);
    assert_int_equal(up_with(r, &app, digests[NEVER], &err), -EPERM);
    arena_fini(&a);
}

static uint64_t apply_with_login(struct rig *r, const char *token, const char *command) {
    struct err err = {0};
    struct arena a;
    arena_init(&a, 1 << 20);
    Orlop__RegistryLogin l = ORLOP__REGISTRY_LOGIN__INIT, *logins = &l;
    Orlop__Service web = ORLOP__SERVICE__INIT, *services[] = {&web};
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    l.registry = "reg.example";
    l.identity_token = token;
    web.name = "web";
    web.image = "reg.example/web:1";
    web.replicas = 1;
    web.has_command = true;
    web.command = &command;
    web.n_command = 1;
    app.name = "shop";
    app.services = services;
    app.logins = &logins;
    app.n_services = app.n_logins = 1;
    q.request = &id;
    q.app = &app;
    const Orlop__AppApplyAnswer *m = rig_call(r, ORLOP__METHOD__APP_APPLY, &q.base,
                                              &orlop__app_apply_answer__descriptor, &a, &err);
    if (!m) fail_msg("%s", err.text);
    uint64_t revision = m->revision;
    arena_fini(&a);
    return revision;
}

static bool has_third_token(struct rig *r) {
    return str_eq(r->token, "third");
}

/* Helpers of registries give another login each time. */
static void test_a_task_comes_with_the_newest_login(void **state) {
    struct rig *r = *state;
    struct arena a;
    arena_init(&a, 1 << 20);
    assert_int_equal(apply_with_login(r, "first", "one"), 1);
    assert_int_equal(apply_with_login(r, "second", "two"), 2);
    assert_int_equal(apply_with_login(r, "third", "two"), 2);
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = "shop";
    q.revision = 1;
    const Orlop__AppSpecAnswer *was = rig_call(r, ORLOP__METHOD__APP_SPEC, &q.base,
                                               &orlop__app_spec_answer__descriptor, &a, NULL);
    assert_non_null(was);
    assert_int_equal(was->app->n_logins, 0);
    Orlop__AppApplyRequest back = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    back.request = &id;
    back.app = was->app;
    assert_non_null(rig_call(r, ORLOP__METHOD__APP_APPLY, &back.base,
                             &orlop__app_apply_answer__descriptor, &a, NULL));
    rig_dial_agent(r);
    assert_true(rig_until(r, has_third_token));
    arena_fini(&a);
}

/* Where in the log it was done; 0: it was refused with CODE. */
static uint64_t write_idx(struct rig *r, uint32_t method, const ProtobufCMessage *q, int code) {
    struct err err = {0};
    struct arena a;
    arena_init(&a, 1 << 20);
    const Orlop__WriteAnswer *m =
        rig_call(r, method, q, &orlop__write_answer__descriptor, &a, &err);
    uint64_t idx = m ? m->version->idx : 0;
    assert_int_equal(err.code, code);
    arena_fini(&a);
    return idx;
}

static uint64_t create_config(struct rig *r, const char *name, int code) {
    Orlop__ContentCreateRequest q = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    Orlop__StoredContent c = ORLOP__STORED_CONTENT__INIT;
    Orlop__RequestId id = rig_request_id(r);
    c.name = name;
    c.config = true;
    q.content = &c;
    q.request = &id;
    return write_idx(r, ORLOP__METHOD__CONTENT_CREATE, &q.base, code);
}

static void refuse_all(struct rig *r) {
    Orlop__RequestId id = rig_request_id(r);
    const char *names[] = {"nobody"};
    Orlop__Network net = ORLOP__NETWORK__INIT;
    Orlop__AppRemoveRequest remove = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__AppScaleRequest scale = ORLOP__APP_SCALE_REQUEST__INIT;
    Orlop__AppRestartRequest restart = ORLOP__APP_RESTART_REQUEST__INIT;
    Orlop__AppLifeRequest life = ORLOP__APP_LIFE_REQUEST__INIT;
    Orlop__ContentRemoveRequest content = ORLOP__CONTENT_REMOVE_REQUEST__INIT;
    Orlop__NetworkCreateRequest create = ORLOP__NETWORK_CREATE_REQUEST__INIT;
    Orlop__NetworkRemoveRequest network = ORLOP__NETWORK_REMOVE_REQUEST__INIT;
    remove.request = scale.request = restart.request = life.request = &id;
    content.request = create.request = network.request = &id;
    remove.app = scale.app = restart.app = life.app = content.name = network.name = names[0];
    life.verb = ORLOP__LIFE_VERB__LIFE_STOP;
    net.name = "not a name";
    create.network = &net;
    const struct {
        uint32_t method;
        const ProtobufCMessage *q;
        int code;
    } rows[] = {
        {ORLOP__METHOD__APP_REMOVE, &remove.base, -ENOENT},
        {ORLOP__METHOD__APP_SCALE, &scale.base, -ENOENT},
        {ORLOP__METHOD__APP_RESTART, &restart.base, -ENOENT},
        {ORLOP__METHOD__APP_LIFE, &life.base, -ENOENT},
        {ORLOP__METHOD__CONTENT_REMOVE, &content.base, -ENOENT},
        {ORLOP__METHOD__NETWORK_CREATE, &create.base, -EINVAL},
        {ORLOP__METHOD__NETWORK_REMOVE, &network.base, -ENOENT},
    };
    for (size_t i = 0; i < array_len(rows); i++) {
        assert_int_equal(write_idx(r, rows[i].method, rows[i].q, rows[i].code), 0);
        id = rig_request_id(r);
    }
}

/* Whoever asks in a loop for what cannot be would fill it, and keep the disk busy. */
static void test_refused_writes_are_not_in_the_log(void **state) {
    struct rig *r = *state;
    uint64_t before = create_config(r, "a", 0);
    assert_int_equal(create_config(r, "a", -EEXIST), 0);
    refuse_all(r);
    assert_int_equal(create_config(r, "b", 0), before + 1);
}

static int remove_volume(struct rig *r, bool unless_named, struct err *err) {
    struct arena a;
    arena_init(&a, 1 << 20);
    Orlop__VolumeRef q = ORLOP__VOLUME_REF__INIT;
    q.name = "shop_data";
    q.unless_named = unless_named;
    *err = (struct err){0};
    (void) rig_call(r, ORLOP__METHOD__VOLUME_REMOVE, &q.base, &orlop__empty__descriptor, &a, err);
    arena_fini(&a);
    return err->code;
}

static void test_volume_that_an_app_names_is_kept(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    assert_int_equal(remove_volume(r, true, &err), -ENOTCONN); /* the node's to remove */
    shop_apply(r, "2", 0, &err, &revision);
    assert_int_equal(remove_volume(r, true, &err), -EBUSY);
    assert_string_equal(err.text, "cannot remove volume shop_data: app shop uses it");
    assert_int_equal(remove_volume(r, false, &err), -ENOTCONN); /* `volume rm` */
}

static void apply_images(struct rig *r, char *app_name, size_t n) {
    struct err err = {0};
    struct arena a;
    arena_init(&a, 16 << 20);
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    app.name = app_name;
    app.services = arena_alloc(&a, n * sizeof(void *));
    for (; app.n_services < n; app.n_services++) {
        Orlop__Service *s = app.services[app.n_services] = arena_alloc(&a, sizeof *s);
        char *name = arena_alloc(&a, 32), *digest = arena_alloc(&a, 80);
        orlop__service__init(s);
        snprintf(name, 32, "s%zu", app.n_services);
        snprintf(digest, 80, "sha256:%c%063zu", app_name[5], app.n_services);
        s->name = name;
        s->image = "image:1";
        s->image_digest = digest;
    }
    q.request = &id;
    q.app = &app;
    if (!rig_call(r, ORLOP__METHOD__APP_APPLY, &q.base, &orlop__app_apply_answer__descriptor, &a,
                  &err))
        fail_msg("%s", err.text);
    arena_fini(&a);
}

static void test_prune_keeps_the_images_of_many_apps(void **state) {
    struct rig *r = *state;
    struct err err = {0};
    struct arena a;
    char app[] = "image0";
    arena_init(&a, 1 << 20);
    for (; app[5] < '8'; app[5]++) apply_images(r, app, CHECK_SERVICES_MAX);
    Orlop__ImagePruneRequest q = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    (void) rig_call(r, ORLOP__METHOD__IMAGE_PRUNE, &q.base, &orlop__image_remove_answer__descriptor,
                    &a, &err);
    assert_int_equal(err.code, -ENOTCONN); /* a node would be asked */
    arena_fini(&a);
}

static void test_why_without_a_node_says_so(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    shop_apply(r, "2", 0, &err, &revision);
    struct arena a;
    arena_init(&a, 1 << 20);
    Orlop__WhyRequest q = ORLOP__WHY_REQUEST__INIT;
    q.app = "shop";
    q.subject = "web";
    Orlop__WhyAnswer *w;
    do w = rig_call(r, ORLOP__METHOD__WHY, &q.base, &orlop__why_answer__descriptor, &a, &err);
    while (w && w->n_lines < 4); /* until the plan has made the tasks */
    assert_non_null(w);
    if (!w) return; /* for the compiler: the assertion jumps */
    assert_false(w->healthy);
    assert_string_equal(w->lines[0], "shop-db-1: no node has joined yet: is an agent running?");
    assert_string_equal(w->lines[2], "web waits for db to start: it is pending");
    arena_fini(&a);
}

/* The second line that `why` says of an app of one task that ends as ENDS says. */
static void why_of_end(struct rig *r, const char *app, Orlop__RestartPolicy *policy,
                       Orlop__TaskStatus *ends, char ret[256]) {
    struct manifest_text m;
    struct arena a;
    struct err err;
    manifest_text_init(&m);
    arena_init(&a, 4 << 20);
    char s[] = "service", web[] = "web";
    const char *words[] = {s, web};
    manifest_text_add(&m, words, 2);
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    q.request = &id;
    q.app = manifest_text_app(&m, app);
    q.app->services[0]->restart = policy;
    r->ends = ends;
    assert_non_null(rig_call(r, ORLOP__METHOD__APP_APPLY, &q.base,
                             &orlop__app_apply_answer__descriptor, &a, &err));
    Orlop__WhyRequest wq = ORLOP__WHY_REQUEST__INIT;
    wq.app = (char *) (uintptr_t) app;
    Orlop__WhyAnswer *w;
    do w = rig_call(r, ORLOP__METHOD__WHY, &wq.base, &orlop__why_answer__descriptor, &a, &err);
    while (w && (w->n_lines < 3 || !strstr(w->lines[0], ends->reason)));
    assert_non_null(w);
    if (w) snprintf(ret, 256, "%s", w->lines[1]);
    arena_fini(&a);
    manifest_text_fini(&m);
}

static void test_why_of_an_end_says_what_comes_next(void **state) {
    struct rig *r = *state;
    Orlop__RestartPolicy never = ORLOP__RESTART_POLICY__INIT, always = never, thrice = never;
    never.condition = ORLOP__RESTART_POLICY__CONDITION__NO;
    always.condition = ORLOP__RESTART_POLICY__CONDITION__UNLESS_STOPPED;
    thrice.condition = ORLOP__RESTART_POLICY__CONDITION__ON_FAILURE;
    thrice.max_attempts = 3;
    Orlop__TaskStatus missing = ORLOP__TASK_STATUS__INIT, ended = missing, rejected = missing;
    missing.state = ended.state = ORLOP__TASK_STATE__FAILED;
    missing.exit_known = ended.exit_known = true;
    missing.exit_code = 127;
    missing.reason = "exec: nope: not found";
    ended.exit_code = 1;
    ended.started_unix_ms = 1;
    ended.restarts = 3;
    ended.reason = "exit code 1";
    rejected.state = ORLOP__TASK_STATE__REJECTED;
    rejected.reason = "port 80 is taken";
    const struct {
        const char *app;
        Orlop__RestartPolicy *policy;
        Orlop__TaskStatus *ends;
        const char *says;
    } cases[] = {
        {"a", &never, &missing, "a-web-1: its restart policy does not allow a restart"},
        {"b", &always, &missing,
         "b-web-1: this start failure is not retried under any restart policy"},
        {"c", &thrice, &missing,
         "c-web-1: this start failure is not retried under any restart policy"},
        {"d", &thrice, &ended, "d-web-1: its restart policy does not allow a restart"},
        {"e", &always, &rejected, "e-web-1: that was attempt 1; retrying in "},
    };
    rig_dial_agent(r);
    for (size_t i = 0; i < array_len(cases); i++) {
        char line[256] = "";
        why_of_end(r, cases[i].app, cases[i].policy, cases[i].ends, line);
        if (!str_starts(line, cases[i].says)) assert_string_equal(line, cases[i].says);
    }
    r->ends = NULL;
}

/* Who joins has shown nobody yet who it is: what it sends is not decoded above the size that it needs. */
static void test_large_request_to_join_is_not_decoded(void **state) {
    struct rig *r = *state;
    struct arena a;
    struct err err = {0};
    Orlop__JoinRequest q = ORLOP__JOIN_REQUEST__INIT;
    q.state_version = STATE_VERSION_NEWEST;
    auto_free char *name = mem_zalloc(API_ANONYMOUS_BYTES + 1);
    arena_init(&a, 1 << 20);
    assert_null(
        rig_call(r, ORLOP__METHOD__JOIN, &q.base, &orlop__join_answer__descriptor, &a, &err));
    assert_non_null(strstr(err.text, "the secret must be"));
    memset(name, 'x', API_ANONYMOUS_BYTES);
    q.name = name;
    assert_null(
        rig_call(r, ORLOP__METHOD__JOIN, &q.base, &orlop__join_answer__descriptor, &a, &err));
    assert_string_equal(err.text, "malformed request");
    arena_fini(&a);
}

/* --- who waits for an app --- */

struct waiting {
    struct arena arena;
    const Orlop__AppStatusAnswer *answer;
};

static void status_told(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct waiting *w = ctx;
    (void) s;
    w->answer = arena_unpack(&w->arena, &orlop__app_status_answer__descriptor, body, len);
}

static void status_over(void *ctx, struct bus_stream *s, const struct err *err) {
    (void) ctx;
    (void) s;
    assert_int_equal(err->code, 0);
}

static struct waiting waiting;

static bool is_told(struct rig *r) {
    (void) r;
    return waiting.answer != NULL;
}

static void ask_for_news(struct rig *r, uint64_t mark, uint64_t idx, uint32_t hold_ms) {
    static const struct bus_stream_ops ops = {.data = status_told, .closed = status_over};
    struct bus_stream *s;
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = "shop";
    q.seen_mark = mark;
    q.seen_idx = idx;
    q.hold_ms = hold_ms;
    waiting.answer = NULL;
    assert_int_equal(
        bus_request_pb(r->client, ORLOP__METHOD__APP_STATUS, &q.base, &ops, &waiting, &s), 0);
}

static void test_who_waits_for_an_app_is_told(void **state) {
    struct rig *r = *state;
    struct err err;
    uint64_t revision = 0;
    shop_apply(r, "1", 0, &err, &revision);
    arena_init(&waiting.arena, 4 << 20);
    ask_for_news(r, 0, 0, 60000); /* has seen nothing */
    assert_true(rig_until(r, is_told));
    uint64_t mark = waiting.answer->mark;
    assert_true(mark != 0);
    ask_for_news(r, mark, waiting.answer->version->idx, 1); /* no node joins: the time passes */
    assert_true(rig_until(r, is_told));
    ask_for_news(r, mark, waiting.answer->version->idx, UINT32_MAX);
    rig_dial_agent(r);
    do {
        assert_true(rig_until(r, is_told));
        if (waiting.answer->services[0]->settled) break;
        ask_for_news(r, waiting.answer->mark, waiting.answer->version->idx, UINT32_MAX);
    } while (true);
    assert_true(waiting.answer->mark != mark);
    ask_for_news(r, mark, waiting.answer->version->idx, UINT32_MAX); /* what it has seen is old */
    assert_true(rig_until(r, is_told));
    arena_fini(&waiting.arena);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, shop_setup, shop_teardown)
    const struct CMUnitTest tests[] = {
        T(test_app_runs_and_goes),
        T(test_kill_loses_nothing_acknowledged),
        T(test_broken_app_is_refused_with_a_sentence),
        T(test_a_tenants_image_has_a_digest),
        T(test_a_tenant_runs_what_it_was_given),
        T(test_a_tenant_has_its_share_of_requests),
        T(test_a_tenants_requests_are_small),
        T(test_a_tenant_names_few_services),
        T(test_a_task_comes_with_the_newest_login),
        T(test_refused_writes_are_not_in_the_log),
        T(test_volume_that_an_app_names_is_kept),
        T(test_prune_keeps_the_images_of_many_apps),
        T(test_why_without_a_node_says_so),
        T(test_why_of_an_end_says_what_comes_next),
        T(test_large_request_to_join_is_not_decoded),
        T(test_who_waits_for_an_app_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
