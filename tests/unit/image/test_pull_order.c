// SPDX-License-Identifier: Apache-2.0
/* What a registry is asked for whom. Store and registry are played. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "agent/images/pull.h"

static struct {
    bool registry, unnamed, foreign, over;
    bool trickles; /* the registry */
    char name[16]; /* that who asks is told */
} asked;

void collection_record_arrival(struct agent_images *, int, uint64_t, bool) {
}
void collection_await_space(struct agent_images *, struct space_waiter *, void (*done)(void *ctx),
                            void *ctx) {
    (void) done, (void) ctx;
    fail_msg("no pull here lacks space");
}
void collection_stop_waiting(struct agent_images *, struct space_waiter *) {
}

static int note(const struct image_pull_request *q) {
    asked.registry = true;
    asked.unnamed = q->unnamed;
    asked.foreign = q->share.tenant && strcmp(q->share.tenant, "acme@") == 0;
    return 0;
}

int image_pull(struct image_store *, const struct image_pull_request *q, struct image_info *ret,
               struct err *err) {
    (void) err;
    while (asked.trickles && !q->stopped(q->ctx)) (void) poll(NULL, 0, 1);
    if (asked.trickles) return -ECANCELED;
    return note(q) + strv_add(&ret->names, "corp/secret");
}
int image_resolve_remote(struct image_store *, const struct image_pull_request *q,
                         char ret[static IMAGE_DIGEST_MAX], struct err *err) {
    (void) err;
    *ret = 0;
    return note(q);
}
int image_push(struct image_store *, const struct image_pull_request *q, struct image_info *,
               struct err *err) {
    (void) err;
    return note(q);
}
int image_try_login(const struct image_pull_request *q, struct err *err) {
    (void) err;
    return note(q);
}
int image_resolve(struct image_store *, const char *, char ret[static IMAGE_DIGEST_MAX],
                  struct err *err) {
    (void) err;
    *ret = 0;
    return 0;
}
int image_inspect(struct image_store *, const char *, struct image_info *ret, struct err *err) {
    (void) err;
    return strv_add(&ret->names, "corp/secret");
}
int64_t image_age_ms(struct image_store *, const char *) {
    return 0;
}
void image_info_fini(struct image_info *i) {
    strv_fini(&i->names);
}
void agent_images__quota_init(struct images_share *s, const struct agent_images *, const char *app,
                              uint64_t) {
    tenant_beside(app, "", s->tenant);
    s->of.tenant = *s->tenant ? s->tenant : NULL;
}
void agent_images__evict_over_quota(struct agent_images *, const struct image_quota *) {
}
void agent_images__unref(struct agent_images *a) {
    a->refs--;
}

static void over(void *, int result, const struct err *err, const struct image_info *info, bool) {
    (void) err;
    assert_int_equal(result, 0);
    assert_int_equal(info->names.n, 1);
    snprintf(asked.name, sizeof asked.name, "%s", info->names.v[0]);
    asked.over = true;
}

static void order(const char *owner, const char *name, bool resolve) {
    static const struct pull_ops ops = {.over = over};
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    struct agent_images a = {.refs = 1};
    struct err err = {0};
    struct pull *p;
    uv_loop_t loop;
    ref.ask = ORLOP__IMAGE_REF__ASK__ALWAYS;
    list_init(&a.pulls);
    list_init(&a.waiting_pulls);
    memset(&asked, 0, sizeof asked);
    assert_int_equal(uv_loop_init(&loop), 0);
    a.loop = &loop;
    const struct pull_order o = {.name = name, .owner = owner, .ask = resolve ? &ref : NULL};
    assert_int_equal(pull_start(&a, &o, &ops, NULL, &p, &err), 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_true(asked.over);
    assert_int_equal(a.refs, 1);
}

/* What a name means on a node is everybody's: a tenant's registry, or its word, does not change it. */
static void test_what_tenants_pull_or_resolve_gets_no_name(void **) {
    for (int resolve = 0; resolve < 2; resolve++) {
        order("acme@shop", "web", resolve);
        assert_true(asked.unnamed && asked.foreign);
        assert_string_equal(asked.name, "web");
        order("shop", "web", resolve);
        assert_false(asked.unnamed || asked.foreign);
        assert_string_equal(asked.name, "corp/secret");
    }
}

/* That an image is here proves nothing for who knows its digest. */
static void test_a_tenants_digest_is_asked_for(void **) {
    order("acme@shop", "web@sha256:1", true);
    assert_true(asked.registry);
    order("shop", "web@sha256:1", true);
    assert_false(asked.registry);
}

static void on_end(void *ctx, int result, const struct err *err, const struct image_info *, bool) {
    (void) err;
    *(int *) ctx = result;
}

/* Each tenant has a registry that never ends. Who comes next need not wait for all of them. */
static void test_tenants_take_turns(void **) {
    static const struct pull_ops ops = {.over = on_end};
    enum { ALL = AGENT_IMAGES_TENANTS_MAX };
    struct agent_images a = {.refs = 1, .turn_ms = INT64_MAX};
    struct pull *p[ALL + 1] = {0};
    int ends[ALL + 1] = {0};
    char owner[32];
    struct err err = {0};
    uv_loop_t loop;
    asked.trickles = true;
    list_init(&a.pulls);
    list_init(&a.waiting_pulls);
    assert_int_equal(uv_loop_init(&loop), 0);
    a.loop = &loop;
    const struct pull_order o = {.name = "web", .owner = owner};
    for (int i = 0; i < ALL; i++) {
        (void) snprintf(owner, sizeof owner, "t%d@", i);
        assert_int_equal(pull_start(&a, &o, &ops, &ends[i], &p[i], &err), 0);
    }
    (void) snprintf(owner, sizeof owner, "next@");
    assert_int_equal(pull_start(&a, &o, &ops, &ends[ALL], &p[ALL], &err), -EBUSY);
    assert_false(uv_run(&loop, UV_RUN_NOWAIT) == 0 || ends[0]);
    a.turn_ms = 0;
    assert_int_equal(pull_start(&a, &o, &ops, &ends[ALL], &p[ALL], &err), -EBUSY);
    while (a.refs > ALL) (void) uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(ends[0], -EAGAIN);
    assert_int_equal(pull_start(&a, &o, &ops, &ends[ALL], &p[ALL], &err), 0);
    for (int i = 1; i <= ALL; i++) pull_stop(p[i]);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    for (int i = 1; i <= ALL; i++) assert_int_equal(ends[i], -ECANCELED);
    assert_int_equal(uv_loop_close(&loop), 0);
    asked.trickles = false;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_tenants_digest_is_asked_for),
        cmocka_unit_test(test_tenants_take_turns),
        cmocka_unit_test(test_what_tenants_pull_or_resolve_gets_no_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
