// SPDX-License-Identifier: Apache-2.0
#include "two_nodes.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

void wait_until_synced(struct members *w, struct fake_node *n) {
    for (int64_t left = MEMBERS_PATIENCE_MS; !n->synced; left -= 10) {
        if (left < 0) fail_msg("node %s is not taken", n->name);
        (void) client_wait(w->root, 10);
    }
}

#define TIMES_16(x) x x x x x x x x x x x x x x x x
char evil[] = "sha256:" TIMES_16("e0e0"), good[] = "sha256:" TIMES_16("900d"), image[] = "nginx";
char secret[] = "hunter2";

struct two_nodes two;
struct flood flood;

int two_setup(void **state) {
    members_setup(state);
    struct members *w = *state;
    two.who = members_join(w, "node", "aaa");
    two.taken = (struct fake_node){
        .name = two.who.name, .id = members_identity(&two.who), .other_address = "192.0.2.9"};
    two.own = (struct fake_node){.name = w->cluster->members[0]->node};
    snprintf(two.taken.url, sizeof two.taken.url, "%s", members_url);
    snprintf(two.own.url, sizeof two.own.url, "ipc://%s/api.sock", w->run);
    node_start(&two.taken);
    node_start(&two.own);
    wait_until_synced(w, &two.taken);
    wait_until_synced(w, &two.own);
    return 0;
}

int two_teardown(void **state) {
    node_stop(&two.taken);
    node_stop(&two.own);
    members_forget(&two.who, false);
    return members_teardown(state);
}

bool says_pulled(struct bus_stream *s, uint32_t method) {
    Orlop__ImagePullAnswer m = ORLOP__IMAGE_PULL_ANSWER__INIT;
    Orlop__ImageInfo info = ORLOP__IMAGE_INFO__INIT;
    const char *names[] = {image};
    info.digest = good;
    info.names = names;
    info.n_names = 1;
    m.what_case = ORLOP__IMAGE_PULL_ANSWER__WHAT_IMAGE;
    m.image = &info;
    if (method == ORLOP__METHOD__IMAGE_PULL) bus_respond_pb(s, &m.base);
    return method == ORLOP__METHOD__IMAGE_PULL;
}

bool says_nothing(struct bus_stream *s, uint32_t) {
    static const struct bus_stream_ops ignored = {0};
    bus_stream_accept(s, &ignored, NULL);
    return true;
}

bool says_nothing_is_there(struct bus_stream *s, uint32_t method) {
    const Orlop__Empty none = ORLOP__EMPTY__INIT;
    if (method != ORLOP__METHOD__IMAGE_RESOLVE) bus_respond_pb(s, &none.base);
    return method != ORLOP__METHOD__IMAGE_RESOLVE;
}

const char *resolve(struct members *w, struct client *ada, Orlop__ImageRef__Ask how) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    Orlop__RegistryLogin login = ORLOP__REGISTRY_LOGIN__INIT;
    const Orlop__ImageInfo *m;
    struct err err;
    login.password = secret;
    q.name = image;
    q.ask = how;
    q.login = &login;
    int r = members_ask(w, ada, ORLOP__METHOD__IMAGE_RESOLVE, &q.base,
                        &orlop__image_info__descriptor, &m, &err);
    if (r < 0 && r != -ENOENT) fail_msg("resolve: %s", err.text);
    return r == 0 ? m->digest : NULL;
}

int pull_and_run(struct members *w, struct client *c, const char *node) {
    Orlop__ImagePullRequest pull = ORLOP__IMAGE_PULL_REQUEST__INIT;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__Service service = ORLOP__SERVICE__INIT, *services[] = {&service};
    Orlop__RequestId id;
    const void *answer;
    struct err err;
    char pinned[128];
    snprintf(pinned, sizeof pinned, "%s@%s", image, good);
    pull.name = image;
    pull.node = node;
    ref.name = pinned;
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__IMAGE_PULL, &pull.base,
                                 &orlop__image_pull_answer__descriptor, &answer, &err),
                     0);
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base,
                                 &orlop__image_info__descriptor, &answer, &err),
                     0);
    service.name = app.name = "shop";
    service.image = image;
    service.image_digest = good;
    app.services = services;
    app.n_services = 1;
    client_request_id(c, &id);
    q.request = &id;
    q.app = &app;
    int r = members_ask(w, c, ORLOP__METHOD__APP_APPLY, &q.base, &orlop__write_answer__descriptor,
                        &answer, &err);
    if (r < 0 && !strstr(err.text, "has no verified access")) fail_msg("%s", err.text);
    return r;
}

const Orlop__TaskListAnswer *run_as(struct members *w, struct client *c, const char *name,
                                    const char *node, Orlop__Service service, size_t n) {
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__Service *services[] = {&service};
    struct err err;
    Orlop__Placement where = ORLOP__PLACEMENT__INIT;
    Orlop__RequestId id;
    char text[128];
    const char *constraints[] = {text};
    const Orlop__TaskListAnswer *m;
    snprintf(text, sizeof text, "node.id == %s", node ? node : "");
    where.constraints = constraints;
    where.n_constraints = node != NULL;
    app.n_services = 1;
    service.replicas = (uint32_t) n;
    service.name = app.name = name;
    service.image = image;
    service.image_digest = good;
    service.placement = &where;
    app.services = services;
    client_request_id(c, &id);
    q.request = &id;
    q.app = &app;
    if (members_ask(w, c, ORLOP__METHOD__APP_APPLY, &q.base, &orlop__empty__descriptor, &m, &err) <
        0)
        fail_msg("%s: %s", name, err.text);
    Orlop__TaskListRequest list = ORLOP__TASK_LIST_REQUEST__INIT;
    list.app = name;
    for (int64_t left = MEMBERS_PATIENCE_MS; left > 0; left -= 10) {
        size_t placed = 0;
        assert_int_equal(members_ask(w, c, ORLOP__METHOD__TASK_LIST, &list.base,
                                     &orlop__task_list_answer__descriptor, &m, &err),
                         0);
        for (size_t i = 0; i < m->n_tasks; i++) placed += *m->tasks[i]->node != 0;
        if (placed == n) return m;
        (void) client_wait(w->root, 10);
    }
    fail_msg("%s gets no node", name);
    return NULL;
}

const char *run_on(struct members *w, const char *name, const char *node, Orlop__Service service) {
    return run_as(w, w->root, name, node, service, 1)->tasks[0]->task;
}

void on_followed(void *ctx, struct bus_stream *, const uint8_t *, size_t) {
    *(int *) ctx = 1;
}

void on_followed_closed(void *ctx, struct bus_stream *, const struct err *err) {
    *(int *) ctx = err->code;
}

void on_flood_closed(void *, struct bus_stream *, const struct err *err) {
    flood.open--;
    if (err->code) flood.refused = *err;
}
