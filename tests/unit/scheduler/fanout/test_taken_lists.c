// SPDX-License-Identifier: Apache-2.0
/* What is asked of all nodes, when one of them was taken over: it fails, bursts and holds up nobody's answer. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "metrics.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/model/series.h"
#include "scheduler/api/api.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/fanout/gather.h"
#include "scheduler/state/shares.h"
#include "two_nodes.h"

static bool says_error(struct bus_stream *s, uint32_t method) {
    bus_fail(s, -EIO, "method %s", method == ORLOP__METHOD__IMAGE_PRUNE ? "prune" : "other");
    return true;
}

/* A list of a million empty things: small on the wire, and more than the scheduler has room for. */
static bool says_too_much(struct bus_stream *s, uint32_t) {
    static uint8_t list[2 << 20];
    for (size_t i = 0; i < sizeof list; i += 2) list[i] = 1 << 3 | 2;
    (void) bus_send(s, list, sizeof list);
    bus_end(s);
    return true;
}

static bool says_usage(struct bus_stream *s, uint32_t method) {
    Orlop__TaskUsage usage = ORLOP__TASK_USAGE__INIT, *all[] = {&usage};
    Orlop__TaskUsageAnswer m = ORLOP__TASK_USAGE_ANSWER__INIT;
    usage.task = "1.2.3";
    m.tasks = all;
    m.n_tasks = 1;
    bus_respond_pb(s, &m.base);
    return method == ORLOP__METHOD__TASK_USAGE;
}

static void test_taken_node_fails_nobody_who_reads(void **state) {
    struct members *w = *state;
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    const Orlop__TaskUsageAnswer *usage;
    const void *answer;
    struct err err;
    two.own.says = says_nothing_is_there;
    two.taken.says = says_error;
    members_must(w, ORLOP__METHOD__VOLUME_LIST, &q.base, &orlop__volume_list_answer__descriptor,
                 &answer);
    ref.name = image;
    assert_int_equal(members_ask(w, w->root, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base,
                                 &orlop__image_info__descriptor, &answer, &err),
                     -ENOENT);
    assert_string_equal(err.text, "there is no such image; node aaa: method other");
    assert_int_equal(members_ask(w, w->root, ORLOP__METHOD__IMAGE_PRUNE, &q.base,
                                 &orlop__image_remove_answer__descriptor, &answer, &err),
                     -EIO);
    assert_string_equal(err.text, "node aaa: method prune"); /* it was not done everywhere */

    two.taken.says = says_too_much;
    members_must(w, ORLOP__METHOD__IMAGE_LIST, &q.base, &orlop__image_list_answer__descriptor,
                 &answer);
    two.taken.says = says_usage;
    members_must(w, ORLOP__METHOD__TASK_USAGE, &q.base, &orlop__task_usage_answer__descriptor,
                 &usage);
    assert_int_equal(usage->n_tasks, 0); /* that one is not there */
}

/* It fits into a message, but not beside anything else. */
static bool says_long_path(struct bus_stream *s, uint32_t) {
    static char path[BUS_FRAME_MAX - 22];
    Orlop__VolumeInfo v = ORLOP__VOLUME_INFO__INIT, *all[] = {&v};
    Orlop__VolumeListAnswer m = ORLOP__VOLUME_LIST_ANSWER__INIT;
    v.name = "data";
    v.path = memset(path, 'x', sizeof path - 1);
    m.volumes = all;
    m.n_volumes = 1;
    bus_respond_pb(s, &m.base);
    return true;
}

static bool says_unnamed_volume(struct bus_stream *s, uint32_t method) {
    Orlop__VolumeInfo v = ORLOP__VOLUME_INFO__INIT, *all[] = {&v};
    Orlop__VolumeListAnswer m = ORLOP__VOLUME_LIST_ANSWER__INIT;
    v.name = "data";
    v.unnamed = true;
    m.volumes = all;
    m.n_volumes = method == ORLOP__METHOD__VOLUME_LIST;
    bus_respond_pb(s, &m.base);
    return true;
}

static void test_taken_node_bursts_no_list(void **state) {
    struct members *w = *state;
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__VolumeListAnswer *m;
    two.own.says = says_unnamed_volume;
    two.taken.says = says_long_path;
    members_must(w, ORLOP__METHOD__VOLUME_LIST, &q.base, &orlop__volume_list_answer__descriptor,
                 &m);
    assert_int_equal(m->n_volumes, 1);
    assert_string_equal(m->left_out, "node aaa: its response is too large to list");
    two.taken.says = says_unnamed_volume;
    members_must(w, ORLOP__METHOD__VOLUME_LIST, &q.base, &orlop__volume_list_answer__descriptor,
                 &m);
    assert_int_equal(m->n_volumes, 2);
    assert_string_equal(m->left_out, "");
}

/* Small on the wire, and more than half of what a plain node's answer may take. The question stays open. */
static bool says_much_and_stays(struct bus_stream *s, uint32_t method) {
    static uint8_t unknown[500000];
    for (size_t i = 0; i < sizeof unknown; i += 2) unknown[i] = 15 << 3;
    (void) says_nothing(s, method);
    (void) bus_send(s, unknown, sizeof unknown);
    return true;
}

static bool says_much(struct bus_stream *s, uint32_t method) {
    (void) says_much_and_stays(s, method);
    bus_end(s);
    return true;
}

static atomic_int stays; /* so many questions more */

static bool says_much_at_first(struct bus_stream *s, uint32_t method) {
    Orlop__ImageUsageAnswer m = ORLOP__IMAGE_USAGE_ANSWER__INIT;
    if (stays-- > 0) return says_much_and_stays(s, method);
    m.bytes = 1;
    bus_respond_pb(s, &m.base);
    return true;
}

/* By a container's docker.sock it may ask these questions itself. */
static void test_taken_node_fills_no_memory_with_answers(void **state) {
    static const struct bus_stream_ops nobody = {0};
    struct members *w = *state;
    struct who eve = members_join(w, "viewer", "eve");
    struct client *c = members_dial(&eve);
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__ImageUsageAnswer *m;
    struct bus_stream *s;
    struct err err;
    two.own.says = says_nothing_is_there;
    two.taken.says = says_much_at_first;
    stays = 2;
    for (int i = 0; i < 2; i++)
        assert_int_equal(
            bus_request(client_conn(c), ORLOP__METHOD__IMAGE_USAGE, NULL, 0, &nobody, NULL, &s), 0);
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__IMAGE_USAGE, &q.base,
                                 &orlop__image_usage_answer__descriptor, &m, &err),
                     0);
    assert_string_equal(m->left_out, "node aaa: too many of its responses are buffered; retry");
    two.taken.says = says_much;
    for (int i = 0; i < 3; i++) { /* others are served, and what is over does not count */
        members_must(w, ORLOP__METHOD__IMAGE_USAGE, &q.base, &orlop__image_usage_answer__descriptor,
                     &m);
        assert_string_equal(m->left_out, "");
    }
    client_close(c);
    members_forget(&eve, false);
}

static atomic_uint said_step_ms;

static bool says_history(struct bus_stream *s, uint32_t method) {
    static Orlop__UsageSeries series[SERIES_MAX], *all[SERIES_MAX];
    Orlop__UsageHistoryAnswer m = ORLOP__USAGE_HISTORY_ANSWER__INIT;
    for (uint32_t i = 0; i < SERIES_MAX; i++) {
        orlop__usage_series__init(all[i] = &series[i]);
        series[i].slot = i;
    }
    m.step_ms = said_step_ms;
    m.series = all;
    m.n_series = SERIES_MAX;
    if (method == ORLOP__METHOD__USAGE_HISTORY) bus_respond_pb(s, &m.base);
    return method == ORLOP__METHOD__USAGE_HISTORY;
}

/* The other node is silent, so this one is heard first. */
static void test_taken_node_leaves_room_for_the_figures_of_others(void **state) {
    struct members *w = *state;
    Orlop__UsageHistoryRequest q = ORLOP__USAGE_HISTORY_REQUEST__INIT;
    const Orlop__UsageHistoryAnswer *m;
    q.by = ORLOP__USAGE_HISTORY_REQUEST__BY__CONTAINERS;
    two.taken.says = says_history;
    for (int i = 0; i < 2; i++) {
        said_step_ms = i ? SERIES_STEP_MS : 1;
        members_must(w, ORLOP__METHOD__USAGE_HISTORY, &q.base,
                     &orlop__usage_history_answer__descriptor, &m);
        assert_int_equal(m->step_ms, SERIES_STEP_MS);
        assert_true(m->n_series <= series_max_for(SERIES_POINTS) / 4);
    }
}

/* It says that a volume of another machine has no name, and nobody's data. */
static void test_taken_node_has_no_volume_of_another_pruned(void **state) {
    struct members *w = *state;
    char *argv[] = {"volume", "prune", "-f", NULL};
    two.own.says = says_nothing_is_there;
    two.taken.says = says_unnamed_volume;
    assert_int_equal(cmd_volume(&w->cli, 3, argv), 0);
    assert_int_equal(two.taken.asked, 2);
    assert_int_equal(two.own.asked, 1); /* for its list */
}

static bool says_escape(struct bus_stream *s, uint32_t method) {
    static const char *names[] = {"a\033[2Jb"};
    Orlop__ImageRemoveAnswer m = ORLOP__IMAGE_REMOVE_ANSWER__INIT;
    m.untagged = m.deleted = names;
    m.n_untagged = m.n_deleted = method == ORLOP__METHOD__IMAGE_REMOVE;
    bus_respond_pb(s, &m.base);
    return true;
}

static void test_taken_node_writes_no_escape_to_a_terminal(void **state) {
    struct members *w = *state;
    char *argv[] = {"image", "rm", "shop", NULL}, out[256] = "";
    int file = memfd_create("out", MFD_CLOEXEC), before = dup(STDOUT_FILENO);
    two.taken.says = says_escape;
    fflush(stdout);
    assert_true(dup2(file, STDOUT_FILENO) >= 0);
    int r = cmd_image(&w->cli, 3, argv);
    fflush(stdout);
    assert_true(dup2(before, STDOUT_FILENO) >= 0);
    assert_int_equal(r, 0);
    assert_true(pread(file, out, sizeof out - 1, 0) > 0);
    assert_non_null(strstr(out, "deleted a"));
    assert_null(strchr(out, '\033'));
    close(file);
    close(before);
}

/* Whoever asks for an image that is not on his own machine asks all of them. */
static void test_silent_node_holds_nobody_up(void **state) {
    struct members *w = *state;
    struct who ada = members_join(w, "admin", "ada"), node = members_join(w, "node", "aaa");
    static struct fake_node silent, own;
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    const void *answer;
    struct err err;
    silent = (struct fake_node){.name = node.name, .mute = true, .id = members_identity(&node)};
    own = (struct fake_node){.name = w->cluster->members[0]->node};
    snprintf(silent.url, sizeof silent.url, "%s", members_url);
    snprintf(own.url, sizeof own.url, "ipc://%s/api.sock", w->run);
    struct client *c = members_dial(&ada);
    node_start(&silent);
    node_start(&own);
    wait_until_synced(w, &silent);
    wait_until_synced(w, &own);
    q.name = image;
    q.ask = ORLOP__IMAGE_REF__ASK__NEVER;
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__IMAGE_RESOLVE, &q.base,
                                 &orlop__image_info__descriptor, &answer, &err),
                     -ENOENT);
    assert_string_equal(err.text, "there is no such image; node aaa is not responding");
    own.digest = good;
    assert_string_equal(resolve(w, c, ORLOP__IMAGE_REF__ASK__NEVER), good);
    client_close(c);
    node_stop(&silent);
    node_stop(&own);
    members_forget(&ada, false);
    members_forget(&node, false);
}

static void test_a_tenant_has_few_lists_of_all_nodes_at_once(void **state) {
    static const struct bus_stream_ops ops = {.data = on_followed, .closed = on_flood_closed};
    static int heard;
    struct members *w = *state;
    struct who mallory = members_join(w, "tenant", "mallory");
    struct client *c = members_dial(&mallory);
    struct bus_stream *s;
    two.own.says = says_nothing_is_there;
    two.taken.says = says_nothing;
    flood.refused.code = 0;
    for (flood.open = 0; flood.open < 32; flood.open++)
        assert_int_equal(
            bus_request(client_conn(c), ORLOP__METHOD__VOLUME_LIST, NULL, 0, &ops, &heard, &s), 0);
    while (flood.open == 32) client_run_once(c);
    assert_int_equal(flood.refused.code, -EAGAIN);
    assert_non_null(strstr(flood.refused.text, "list requests"));
    client_close(c);
    members_forget(&mallory, false);
}

static bool says_no_usage(struct bus_stream *s, uint32_t method) {
    return (method == ORLOP__METHOD__IMAGE_USAGE ? says_nothing : says_nothing_is_there)(s, method);
}

/* A node keeps what it was asked until its turn comes, also for who has gone. */
static void ask_too_much_as_viewer(struct members *w, struct fake_node *own) {
    static const struct bus_stream_ops ops = {.data = on_followed, .closed = on_flood_closed},
                                       nobody = {0};
    static char text[API_VIEWER_BYTES + 1];
    static int heard;
    struct who eve = members_join(w, "viewer", "eve");
    struct client *c = members_dial(&eve);
    Orlop__VolumeListRequest list = ORLOP__VOLUME_LIST_REQUEST__INIT;
    const void *answer;
    struct bus_stream *s;
    struct err err;
    own->says = says_nothing_is_there;
    list.of_app = memset(text, 'x', sizeof text - 1);
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__VOLUME_LIST, &list.base,
                                 &orlop__empty__descriptor, &answer, &err),
                     -EBADMSG);
    own->says = says_no_usage;
    for (int i = 0; i < FANOUT_VIEWER_SLOW; i++) {
        assert_int_equal(
            bus_request(client_conn(c), ORLOP__METHOD__IMAGE_USAGE, NULL, 0, &nobody, NULL, &s), 0);
        bus_cancel(s);
    }
    list.of_app = "";
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__IMAGE_LIST, &list.base,
                                 &orlop__empty__descriptor, &answer, &err),
                     0);
    own->says = says_nothing_is_there; /* it has heard those before */
    assert_int_equal(
        bus_request(client_conn(c), ORLOP__METHOD__IMAGE_USAGE, NULL, 0, &ops, &heard, &s), 0);
    for (flood = (struct flood){.open = 1}; flood.open;) client_run_once(c);
    assert_int_equal(flood.refused.code, -EAGAIN);
    members_must(w, ORLOP__METHOD__IMAGE_USAGE, &list.base, &orlop__empty__descriptor, &answer);
    client_close(c);
    members_forget(&eve, false);
}

static void test_a_viewer_fills_no_queue_of_the_nodes(void **state) {
    two.taken.says = says_nothing_is_there;
    ask_too_much_as_viewer(*state, &two.own);
}

static void test_a_viewer_fills_no_queue_of_the_only_node(void **state) {
    struct members *w = *state;
    static struct fake_node own;
    own = (struct fake_node){.name = w->cluster->members[0]->node};
    snprintf(own.url, sizeof own.url, "ipc://%s/api.sock", w->run);
    node_start(&own);
    wait_until_synced(w, &own);
    ask_too_much_as_viewer(w, &own);
    node_stop(&own);
}

static void make_and_remove_acme(struct members *w) {
    Orlop__NetworkCreateRequest create = ORLOP__NETWORK_CREATE_REQUEST__INIT;
    Orlop__NetworkRemoveRequest remove = ORLOP__NETWORK_REMOVE_REQUEST__INIT;
    Orlop__TenantRemoveRequest end = ORLOP__TENANT_REMOVE_REQUEST__INIT;
    Orlop__Network n = ORLOP__NETWORK__INIT;
    Orlop__RequestId id;
    const void *answer;
    (void) members_token(w, "tenant");
    create.request = remove.request = end.request = &id;
    create.network = &n;
    remove.name = n.key = n.name = "former";
    end.name = "acme";
    const struct {
        uint32_t method;
        const ProtobufCMessage *q;
        const char *tenant;
    } steps[] = {{ORLOP__METHOD__NETWORK_CREATE, &create.base, "acme"},
                 {ORLOP__METHOD__NETWORK_REMOVE, &remove.base, "acme"},
                 {ORLOP__METHOD__TENANT_REMOVE, &end.base, ""}};
    for (size_t i = 0; i < array_len(steps); i++) {
        client_act_for(w->root, steps[i].tenant);
        client_request_id(w->root, &id);
        members_must(w, steps[i].method, steps[i].q, &orlop__write_answer__descriptor, &answer);
    }
}

static void test_a_tenant_hears_nothing_of_one_that_had_its_name(void **state) {
    struct members *w = *state;
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__EventBatch *m = NULL;
    const void *answer;
    struct err err;
    make_and_remove_acme(w);
    struct who ada = members_join(w, "tenant", "ada");
    struct client *c = members_dial(&ada);
    (void) members_ask(w, c, ORLOP__METHOD__EVENTS, &q.base, &orlop__event_batch__descriptor, &m,
                       &err);
    assert_true(!m || !m->n_events);
    two.own.says = two.taken.says = says_error;
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__USAGE_HISTORY, &q.base,
                                 &orlop__usage_history_answer__descriptor, &answer, &err),
                     0);
    assert_int_not_equal(two.own.seconds, 0); /* that is the whole hour */
    client_act_for(w->root, "acme");
    members_must(w, ORLOP__METHOD__EVENTS, &q.base, &orlop__event_batch__descriptor, &m);
    assert_string_equal(m->events[0]->name, "former");
    client_close(c);
    members_forget(&ada, false);
}

/* Whose place it takes, at that one's cost in time it is served. */
static void test_a_viewer_takes_no_place_of_a_tenant(void **state) {
    static const struct bus_stream_ops ops = {.data = on_followed, .closed = on_flood_closed};
    static int heard;
    struct members *w = *state;
    struct who ada = members_join(w, "tenant", "ada"), eve = members_join(w, "viewer", "eve");
    struct client *tenant = members_dial(&ada), *viewer = members_dial(&eve);
    const Orlop__Empty none = ORLOP__EMPTY__INIT;
    Orlop__EventsRequest events = ORLOP__EVENTS_REQUEST__INIT;
    Orlop__TaskInspectRequest held = ORLOP__TASK_INSPECT_REQUEST__INIT;
    const struct {
        uint32_t method;
        const ProtobufCMessage *q;
        size_t share;
    } kinds[] = {{ORLOP__METHOD__VOLUME_LIST, &none.base, FANOUT_TENANT_LISTS},
                 {ORLOP__METHOD__USAGE_HISTORY, &none.base, shares_one(GATHERINGS_MAX)},
                 {ORLOP__METHOD__EVENTS, &events.base, shares_one(API_EVENTS_MAX)},
                 {ORLOP__METHOD__TASK_INSPECT, &held.base, shares_one(API_WATCHES_MAX)}};
    struct bus_stream *s;
    const void *answer;
    struct err err;
    events.follow = true;
    held.task = "none";
    held.seen_mark = 1; /* it is not there */
    held.hold_ms = API_HOLD_MAX_MS;
    two.own.says = says_nothing_is_there;
    two.taken.says = says_nothing;
    flood = (struct flood){0};
    client_act_for(viewer, "acme");
    for (size_t k = 0; k < array_len(kinds); k++) {
        for (size_t i = 0; i <= kinds[k].share; i++, flood.open++) {
            struct client *c = i < kinds[k].share ? viewer : tenant;
            assert_int_equal(client_request(c, kinds[k].method, kinds[k].q, &ops, &heard, &s), 0);
            if (i + 1 >= kinds[k].share) /* what was asked before it has been heard then */
                assert_int_equal(members_ask(w, c, ORLOP__METHOD__APP_LIST, &none.base,
                                             &orlop__empty__descriptor, &answer, &err),
                                 0);
        }
        if (flood.refused.code) fail_msg("%s", flood.refused.text);
    }
    client_close(viewer);
    client_close(tenant);
    members_forget(&ada, false);
    members_forget(&eve, false);
}

static const char *_Atomic said_task;

static bool says_usage_of_its_own(struct bus_stream *s, uint32_t method) {
    Orlop__TaskUsage usage = ORLOP__TASK_USAGE__INIT, *all[] = {&usage};
    Orlop__TaskUsageAnswer m = ORLOP__TASK_USAGE_ANSWER__INIT;
    usage.task = said_task;
    m.tasks = all;
    m.n_tasks = 1;
    if (method == ORLOP__METHOD__TASK_USAGE) bus_respond_pb(s, &m.base);
    return method == ORLOP__METHOD__TASK_USAGE;
}

static void test_taken_node_adds_no_row_that_nobody_asked_for(void **state) {
    struct members *w = *state;
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    const Orlop__TaskUsageAnswer *m;
    const char *tasks[] = {"1.2.3",
                           run_on(w, "its", two.taken.name, (Orlop__Service) ORLOP__SERVICE__INIT)};
    said_task = tasks[1];
    two.own.says = says_nothing_is_there;
    two.taken.says = says_usage_of_its_own;
    q.tasks = tasks;
    for (q.n_tasks = 0; q.n_tasks <= 2; q.n_tasks++) {
        members_must(w, ORLOP__METHOD__TASK_USAGE, &q.base, &orlop__task_usage_answer__descriptor,
                     &m);
        assert_int_equal(m->n_tasks, q.n_tasks != 1);
    }
}

/* Each replica repeats the labels: to measure all of that would take long. */
static void test_a_list_of_tasks_ends_where_it_is_too_large(void **state) {
    enum { LABELS = 64, REPLICAS = 100 };
    static char value[2048], keys[LABELS][8];
    struct members *w = *state;
    Orlop__KeyValue pairs[LABELS], *labels[LABELS];
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__Service service = ORLOP__SERVICE__INIT, *services[] = {&service};
    Orlop__TaskListRequest list = ORLOP__TASK_LIST_REQUEST__INIT;
    Orlop__RequestId id;
    const void *answer;
    struct err err;
    int r = 0;
    for (size_t i = 0; i < LABELS; i++) {
        snprintf(keys[i], sizeof keys[i], "k%zu", i);
        orlop__key_value__init(labels[i] = &pairs[i]);
        pairs[i].key = keys[i];
        pairs[i].value = memset(value, 'x', sizeof value - 1);
    }
    service.name = app.name = "shop";
    service.image = image;
    service.image_digest = good;
    service.replicas = REPLICAS;
    service.labels = labels;
    service.n_labels = LABELS;
    app.services = services;
    app.n_services = 1;
    client_request_id(w->root, &id);
    q.request = &id;
    q.app = &app;
    members_must(w, ORLOP__METHOD__APP_APPLY, &q.base, &orlop__empty__descriptor, &answer);
    for (int64_t left = MEMBERS_PATIENCE_MS; r == 0 && left > 0; left -= 100) {
        (void) client_wait(w->root, 100);
        r = members_ask(w, w->root, ORLOP__METHOD__TASK_LIST, &list.base, &orlop__empty__descriptor,
                        &answer, &err);
    }
    assert_int_equal(r, -EFBIG);
    assert_non_null(strstr(err.text, "labels"));
}

static void test_a_tenant_sends_all_nodes_nothing_large(void **state) {
    static char text[(256 << 10) + 1];
    struct members *w = *state;
    struct who mallory = members_join(w, "tenant", "mallory");
    struct client *c = members_dial(&mallory);
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    Orlop__VolumeListRequest list = ORLOP__VOLUME_LIST_REQUEST__INIT;
    const void *answer;
    struct err err;
    list.of_app = memset(text, 'x', sizeof text - 1);
    ref.name = text + sizeof text - 5000;
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__IMAGE_RESOLVE, &ref.base,
                                 &orlop__empty__descriptor, &answer, &err),
                     -E2BIG);
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__VOLUME_LIST, &list.base,
                                 &orlop__empty__descriptor, &answer, &err),
                     -E2BIG);
    client_close(c);
    members_forget(&mallory, false);
}

/* It fits into a message until the scheduler has added its word. */
static void test_what_no_node_was_asked_is_not_answered(void **state) {
    static char name[BUS_FRAME_MAX - 5];
    struct members *w = *state;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    const void *answer;
    struct err err;
    ref.name = memset(name, 'x', sizeof name - 1);
    assert_int_equal(members_ask(w, w->root, ORLOP__METHOD__IMAGE_INSPECT, &ref.base,
                                 &orlop__empty__descriptor, &answer, &err),
                     -EFBIG);
    assert_string_equal(err.text, "the request cannot be sent to the node");
}

static bool many_names(struct bus_stream *s, uint32_t method, const char *digest) {
    enum { N = 40000 };
    static thread_local char texts[N][8];
    static thread_local const char *names[N];
    Orlop__ImageInfo one = ORLOP__IMAGE_INFO__INIT, *all[] = {&one};
    Orlop__ImageListAnswer m = ORLOP__IMAGE_LIST_ANSWER__INIT;
    for (int i = 0; i < N; i++) {
        names[i] = texts[i];
        snprintf(texts[i], sizeof *texts, "%d", i);
    }
    one.digest = digest;
    one.names = names;
    one.n_names = N;
    m.images = all;
    m.n_images = method == ORLOP__METHOD__IMAGE_LIST;
    bus_respond_pb(s, &m.base);
    return true;
}

static bool says_many_names(struct bus_stream *s, uint32_t method) {
    return many_names(s, method, good);
}

static bool says_many_names_of_another(struct bus_stream *s, uint32_t method) {
    return many_names(s, method, evil);
}

/* The scheduler's processor time for a list, which has N images. */
static int64_t list_images_ns(struct members *w, size_t n) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__ImageListAnswer *m;
    clockid_t cpu;
    assert_int_equal(clock_getcpuclockid(w->pid, &cpu), 0);
    int64_t began_ns = clock__ns(cpu);
    members_must(w, ORLOP__METHOD__IMAGE_LIST, &q.base, &orlop__image_list_answer__descriptor, &m);
    assert_int_equal(m->n_images, n);
    assert_int_equal(m->images[0]->n_names, 40000);
    return clock__ns(cpu) - began_ns;
}

/* Held each against each, those of one image take hundreds of times as long as those of two. */
static void test_taken_nodes_keep_no_scheduler_busy_with_names(void **state) {
    two.own.says = says_many_names;
    two.taken.says = says_many_names_of_another;
    int64_t of_two_ns = list_images_ns(*state, 2);
    two.taken.says = says_many_names;
    assert_in_range(list_images_ns(*state, 1), 0, 30 * of_two_ns);
}

/* Without a name, as those of tenants are. */
static bool labelled_image(struct bus_stream *s, char *digest, size_t bytes) {
    Orlop__ImageInfo one = ORLOP__IMAGE_INFO__INIT, *all[] = {&one};
    Orlop__ImageListAnswer m = ORLOP__IMAGE_LIST_ANSWER__INIT;
    auto_free char *label = mem_printf("a=%*s", (int) bytes, "");
    one.digest = digest;
    one.labels = (const char *[]){label};
    one.n_labels = 1;
    m.images = all;
    m.n_images = 1;
    bus_respond_pb(s, &m.base);
    return true;
}

static bool says_labels_of_many_nodes(struct bus_stream *s, uint32_t method) {
    return method == ORLOP__METHOD__IMAGE_LIST && labelled_image(s, evil, BUS_FRAME_MAX - 1000);
}

static bool says_some_labels(struct bus_stream *s, uint32_t method) {
    return method == ORLOP__METHOD__IMAGE_LIST && labelled_image(s, good, 2000);
}

static void test_labels_of_images_burst_no_list(void **state) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__ImageListAnswer *m;
    two.own.says = says_labels_of_many_nodes;
    two.taken.says = says_some_labels;
    members_must(*state, ORLOP__METHOD__IMAGE_LIST, &q.base, &orlop__image_list_answer__descriptor,
                 &m);
    assert_int_equal(m->n_images, 2);
    for (size_t i = 0; i < m->n_images; i++)
        assert_int_equal(m->images[i]->n_labels, strcmp(m->images[i]->digest, good) == 0);
}

static bool says_any_word(struct bus_stream *s, uint32_t method) {
    static const char *words[] = {"--all", "a b", "", "*", "ada@-f", "_a.b-c", "ada@data"},
                      *names[] = {"--force", "web:1", "a b:1", "", "localhost:5000/a/b:c"};
    Orlop__VolumeInfo v[array_len(words)], *volumes[array_len(words)];
    Orlop__ImageInfo m[array_len(words)], *images[array_len(words)];
    Orlop__VolumeListAnswer of_volumes = ORLOP__VOLUME_LIST_ANSWER__INIT;
    Orlop__ImageListAnswer of_images = ORLOP__IMAGE_LIST_ANSWER__INIT;
    for (size_t i = 0; i < array_len(words); i++) {
        orlop__volume_info__init(volumes[i] = &v[i]);
        orlop__image_info__init(images[i] = &m[i]);
        v[i].name = m[i].digest = words[i];
    }
    m[1].digest = evil;
    m[1].names = names;
    m[1].n_names = array_len(names);
    of_volumes.volumes = volumes;
    of_images.images = images;
    of_volumes.n_volumes = of_images.n_images = array_len(words);
    bus_respond_pb(s, method == ORLOP__METHOD__IMAGE_LIST ? &of_images.base : &of_volumes.base);
    return true;
}

static bool says_empty_list(struct bus_stream *s, uint32_t) {
    static const Orlop__Empty none = ORLOP__EMPTY__INIT;
    bus_respond_pb(s, &none.base);
    return true;
}

static void test_taken_node_lists_only_names_and_digests(void **state) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__ImageListAnswer *m;
    const Orlop__VolumeListAnswer *v;
    two.own.says = says_empty_list;
    two.taken.says = says_any_word;
    members_must(*state, ORLOP__METHOD__IMAGE_LIST, &q.base, &orlop__image_list_answer__descriptor,
                 &m);
    assert_int_equal(m->n_images, 1);
    assert_int_equal(m->images[0]->n_names, 2);
    assert_string_equal(m->images[0]->names[0], "web:1");
    members_must(*state, ORLOP__METHOD__VOLUME_LIST, &q.base,
                 &orlop__volume_list_answer__descriptor, &v);
    assert_int_equal(v->n_volumes, 2);
    assert_string_equal(v->volumes[0]->name, "_a.b-c");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        TWO(test_taken_node_fails_nobody_who_reads),
        TWO(test_taken_node_bursts_no_list),
        TWO(test_taken_node_fills_no_memory_with_answers),
        TWO(test_taken_node_leaves_room_for_the_figures_of_others),
        TWO(test_taken_node_has_no_volume_of_another_pruned),
        TWO(test_taken_node_writes_no_escape_to_a_terminal),
        TEST(test_silent_node_holds_nobody_up),
        TWO(test_a_tenant_has_few_lists_of_all_nodes_at_once),
        TWO(test_a_tenant_hears_nothing_of_one_that_had_its_name),
        TWO(test_a_viewer_fills_no_queue_of_the_nodes),
        TEST(test_a_viewer_fills_no_queue_of_the_only_node),
        TWO(test_a_viewer_takes_no_place_of_a_tenant),
        TWO(test_taken_node_adds_no_row_that_nobody_asked_for),
        TEST(test_a_list_of_tasks_ends_where_it_is_too_large),
        TWO(test_a_tenant_sends_all_nodes_nothing_large),
        TWO(test_what_no_node_was_asked_is_not_answered),
        TWO(test_taken_nodes_keep_no_scheduler_busy_with_names),
        TWO(test_labels_of_images_burst_no_list),
        TWO(test_taken_node_lists_only_names_and_digests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
