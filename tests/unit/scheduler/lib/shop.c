// SPDX-License-Identifier: Apache-2.0
#include "shop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/str.h"
#include "tests/lib/manifest_text.h"

int shop_setup(void **state) {
    static struct rig r;
    rig_start(&r);
    *state = &r;
    return 0;
}

int shop_teardown(void **state) {
    rig_stop(*state);
    return 0;
}

void shop_apply(struct rig *r, const char *replicas, uint64_t number, struct err *err,
                uint64_t *ret_revision) {
    struct manifest_text m;
    manifest_text_init(&m);
    char rep[32];
    snprintf(rep, sizeof rep, "replicas=%s", replicas);
    char net[] = "network", key[] = "default", vol[] = "volume", data[] = "data";
    const char *n[] = {net, key}, *v[] = {vol, data};
    manifest_text_add(&m, n, 2);
    manifest_text_add(&m, v, 2);
    char s1[] = "service", db[] = "db", dbnet[] = "net=default", mount[] = "mount=data:/data";
    const char *d[] = {s1, db, dbnet, mount};
    manifest_text_add(&m, d, 4);
    char s2[] = "service", web[] = "web", webnet[] = "net=default", needs[] = "needs=db:started";
    const char *w[] = {s2, web, rep, webnet, needs};
    manifest_text_add(&m, w, 5);
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id = rig_request_id(r);
    if (number) id.number = number;
    q.request = &id;
    q.app = manifest_text_app(&m, "shop");
    q.remove_orphans = true;
    struct arena a;
    arena_init(&a, 1 << 20);
    *err = (struct err){0};
    Orlop__AppApplyAnswer *ans = rig_call(r, ORLOP__METHOD__APP_APPLY, &q.base,
                                          &orlop__app_apply_answer__descriptor, &a, err);
    if (ans) *ret_revision = ans->revision;
    arena_fini(&a);
    manifest_text_fini(&m);
}

bool shop_is(struct rig *r, bool exists, size_t settled) {
    struct arena a;
    arena_init(&a, 4 << 20);
    Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    q.app = "shop";
    Orlop__AppStatusAnswer *s = rig_call(r, ORLOP__METHOD__APP_STATUS, &q.base,
                                         &orlop__app_status_answer__descriptor, &a, NULL);
    size_t n = 0;
    for (size_t i = 0; s && i < s->n_services; i++) n += s->services[i]->settled ? 1 : 0;
    bool is = s && s->exists == (protobuf_c_boolean) exists && n == settled;
    arena_fini(&a);
    return is;
}

bool shop_wait(struct rig *r, bool exists, size_t settled) {
    uint64_t until = uv_hrtime() + (uint64_t) RIG_DEADLINE_MS * 1000000;
    while (!shop_is(r, exists, settled))
        if (uv_hrtime() > until) return false;
    return true;
}

bool shop_node_is(struct rig *r, const char *name, const char *state) {
    struct arena a;
    arena_init(&a, 4 << 20);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__NodeListAnswer *n = rig_call(r, ORLOP__METHOD__NODE_LIST, &q.base,
                                              &orlop__node_list_answer__descriptor, &a, NULL);
    bool is = false;
    for (size_t i = 0; n && i < n->n_nodes; i++)
        is |= str_eq(n->nodes[i]->name, name) && str_eq(n->nodes[i]->state, state);
    arena_fini(&a);
    return is;
}

void shop_lose_node(struct rig *r) {
    uint64_t until = uv_hrtime() + (uint64_t) RIG_DEADLINE_MS * 1000000;
    rig_hang_up_agent(r);
    while (!shop_node_is(r, "n1", "down")) assert_true(uv_hrtime() < until);
}
