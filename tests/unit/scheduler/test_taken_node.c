// SPDX-License-Identifier: Apache-2.0
/* A plain node that was taken over says that it has whatever image is asked for, and would like to be told logins. An
 * administrator who is on no machine of the cluster is served by the scheduler's own node. Both nodes only pretend.
 * Seen to fail when session/claims.c believes all (A8). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <uv.h>

#include "agent.pb-c.h"
#include "cli/cli.h"
#include "fake_node.h"
#include "images.pb-c.h"
#include "members.h"
#include "metrics.pb-c.h"
#include "proto/bus/bus.h"
#include "proto/series.h"
#include "runtime/base/clock.h"
#include "runtime/base/mem.h"
#include "runtime/base/str.h"

#define SHARED_ADDRESS 0xc0000207u /* 192.0.2.7 */

static void wait_until_synced(struct members *w, struct fake_node *n) {
    for (int64_t left = MEMBERS_PATIENCE_MS; !n->synced; left -= 10) {
        if (left < 0) fail_msg("node %s is not taken", n->name);
        (void) client_wait(w->root, 10);
    }
}

#define TIMES_16(x) x x x x x x x x x x x x x x x x
static char evil[] = "sha256:" TIMES_16("e0e0"), good[] = "sha256:" TIMES_16("900d"),
            image[] = "nginx", secret[] = "hunter2";

/* The scheduler's own node, and a plain one. */
static struct {
    struct who who;
    struct fake_node own, taken;
} two;

static int two_setup(void **state) {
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

static int two_teardown(void **state) {
    node_stop(&two.taken);
    node_stop(&two.own);
    members_forget(&two.who, false);
    return members_teardown(state);
}

/* What ADA's `up` is told that the image means; NULL: nobody has it. */
static const char *resolve(struct members *w, struct client *ada, Orlop__ImageRef__Ask how) {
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

static void test_taken_node_decides_nothing_and_hears_no_password(void **state) {
    struct members *w = *state;
    struct who ada = members_join(w, "admin", "ada"), node = members_join(w, "node", "aaa");
    static struct fake_node taken, own;
    taken = (struct fake_node){.name = node.name, .digest = evil, .id = members_identity(&node)};
    own = (struct fake_node){.name = w->cluster->members[0]->node};
    const void *answer;
    struct err err;
    snprintf(taken.url, sizeof taken.url, "%s", members_url);
    snprintf(own.url, sizeof own.url, "ipc://%s/api.sock", w->run);
    struct client *c = members_dial(&ada);

    /* It is there first, and alone. */
    node_start(&taken);
    wait_until_synced(w, &taken);
    node_start(&own);
    wait_until_synced(w, &own);
    assert_null(resolve(w, c, ORLOP__IMAGE_REF__ASK__NEVER));
    assert_true(taken.asked > 0); /* it did say so */
    assert_null(resolve(w, c, ORLOP__IMAGE_REF__ASK__ALWAYS));
    Orlop__RegistryLogin login = ORLOP__REGISTRY_LOGIN__INIT;
    login.registry = image;
    login.password = secret;
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__REGISTRY_LOGIN, &login.base,
                                 &orlop__empty__descriptor, &answer, &err),
                     0);
    Orlop__ImagePushRequest push = ORLOP__IMAGE_PUSH_REQUEST__INIT;
    push.name = image;
    push.login = &login;
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__IMAGE_PUSH, &push.base,
                                 &orlop__empty__descriptor, &answer, &err),
                     -EPERM);
    assert_int_equal(taken.passwords, 0);
    assert_int_equal(own.passwords, 2);

    /* Nor when others know the image: whoever answers first. */
    own.digest = good;
    for (int i = 0; i < 20; i++)
        assert_string_equal(resolve(w, c, ORLOP__IMAGE_REF__ASK__NEVER), good);
    client_close(c);
    node_stop(&taken);
    node_stop(&own);
    members_forget(&ada, false);
    members_forget(&node, false);
}

static int tag(struct members *w, char *name, char *to) {
    Orlop__ImageTagRequest q = ORLOP__IMAGE_TAG_REQUEST__INIT;
    const void *answer;
    struct err err;
    q.name = name;
    q.to = to;
    return members_ask(w, w->root, ORLOP__METHOD__IMAGE_TAG, &q.base,
                       &orlop__image_tag_answer__descriptor, &answer, &err);
}

static bool says_untagged(struct bus_stream *s, uint32_t method) {
    static char *names[] = {"made-up:1", "shop:1"};
    Orlop__ImageRemoveAnswer m = ORLOP__IMAGE_REMOVE_ANSWER__INIT;
    m.untagged = names;
    m.n_untagged = array_len(names);
    if (method == ORLOP__METHOD__IMAGE_PRUNE) bus_answer_pb(s, &m.base);
    return method == ORLOP__METHOD__IMAGE_PRUNE;
}

/* The names in the log, once all is in it that was proposed before. */
static const Orlop__Snapshot *names_kept(struct members *w) {
    (void) members_token(w, "viewer");
    return members_look_inside(w);
}

static void test_taken_node_gives_no_image_a_name(void **state) {
    struct members *w = *state;
    Orlop__ImagePruneRequest prune = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    const void *answer;
    struct err err;
    two.taken.digest = ""; /* what a name means that has no meaning */
    assert_null(resolve(w, w->root, ORLOP__IMAGE_REF__ASK__NEVER));
    two.taken.digest = evil;
    assert_int_equal(tag(w, image, "shop:1"), -ENOENT);
    assert_int_equal(tag(w, "e0e0", "shop:1"), -ENOENT);
    assert_int_equal(names_kept(w)->n_images, 0);

    two.own.digest = good;
    assert_int_equal(tag(w, image, "shop:1"), 0);
    two.own.digest = NULL;
    two.taken.says = says_untagged;
    members_must(w, ORLOP__METHOD__IMAGE_PRUNE, &prune.base,
                 &orlop__image_remove_answer__descriptor, &answer);
    const Orlop__Snapshot *m = names_kept(w);
    assert_int_equal(m->n_images, 1);
    assert_string_equal(m->images[0]->digest, good);

    /* What is on a plain node alone is still tagged: by its id, or by a name that the cluster knows. */
    ref.name = "shop:1";
    assert_int_equal(members_ask(w, w->root, ORLOP__METHOD__IMAGE_INSPECT, &ref.base,
                                 &orlop__image_info__descriptor, &answer, &err),
                     -ENOENT);
    two.taken.digest = good;
    assert_int_equal(tag(w, "shop:1", "shop:2"), 0);
    assert_int_equal(tag(w, "900d900d900d", "shop:3"), 0);
    assert_int_equal(names_kept(w)->n_images, 3);
}

/* Its manifest has the digest of the document {}, too, but not as that of its config. */
static char true_config[] = "{\"config\":{\"User\":\"app\"}}",
            true_digest[] =
                "sha256:a5073cf124be8d235390ffe3020c3b5eebaf91ac9d75a32f49ce68a1773f70d4",
            true_manifest[] =
                "{\"annotations\":{\"config\":\"\\\"{\",\"digest\":\"sha256:44136fa355b3678a1146ad"
                "16f7e8649e94fb4fc21fe77e8310c060f61caaff8a\"}, \"config\": {\"a\":{\"digest\""
                ":\"sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaf"
                "f8a\"},\"digest\" : \"sha256:c9d7147422e3247d86906307227a9ed7fdfcee85a6992"
                "f016a1edb9070bfb92b\"}}";
static char *_Atomic said_config, *_Atomic said_manifest;

static bool says_config(struct bus_stream *s, uint32_t method) {
    Orlop__ImageInfo m = ORLOP__IMAGE_INFO__INIT;
    m.digest = two.taken.digest;
    m.config_json = said_config;
    m.manifest = (ProtobufCBinaryData){strlen(said_manifest), (uint8_t *) said_manifest};
    if (method == ORLOP__METHOD__IMAGE_INSPECT) bus_answer_pb(s, &m.base);
    return method == ORLOP__METHOD__IMAGE_INSPECT;
}

static int inspect_image(struct members *w, char *name, char *config, char *manifest) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    const Orlop__ImageInfo *m;
    struct err err;
    said_config = config;
    said_manifest = manifest;
    q.name = name;
    int r = members_ask(w, w->root, ORLOP__METHOD__IMAGE_INSPECT, &q.base,
                        &orlop__image_info__descriptor, &m, &err);
    if (r == 0) assert_int_equal(m->manifest.len, 0);
    return r;
}

static void test_taken_node_forges_no_config(void **state) {
    struct members *w = *state;
    two.taken.says = says_config;
    two.taken.digest = true_digest;
    assert_int_equal(inspect_image(w, true_digest, "{\"config\":{}}", true_manifest), -ENOENT);
    assert_int_equal(inspect_image(w, true_digest, "{}", true_manifest), -ENOENT);
    assert_int_equal(inspect_image(w, true_digest, true_config, ""), -ENOENT);
    assert_int_equal(inspect_image(w, good, true_config, true_manifest), -ENOENT);
    assert_int_equal(inspect_image(w, "900d900d900d", true_config, true_manifest), -ENOENT);
    assert_int_equal(inspect_image(w, true_digest, true_config, true_manifest), 0);
    two.taken.digest = good;
    assert_int_equal(inspect_image(w, good, true_config, true_manifest), -ENOENT);
}

static atomic_bool has_fetched, has_named;

/* What it saves is an ImageInfo, for the test to know whose it is. */
static bool says_saved(struct bus_stream *s, uint32_t method) {
    Orlop__ImageInfo m = ORLOP__IMAGE_INFO__INIT;
    m.digest = good;
    m.os = has_named ? "fetched and named" : "fetched";
    if (method == ORLOP__IMAGES_METHOD__IMAGE_KEEP) has_fetched = true;
    if (method == ORLOP__METHOD__IMAGE_NAME) has_named = has_fetched;
    if (has_fetched) bus_answer_pb(s, &m.base);
    return has_fetched;
}

static const char *save(struct members *w, char *name) {
    Orlop__ImageSaveRequest q = ORLOP__IMAGE_SAVE_REQUEST__INIT;
    const Orlop__ImageInfo *m;
    q.names = &name;
    q.n_names = 1;
    has_fetched = has_named = false;
    members_must(w, ORLOP__METHOD__IMAGE_SAVE, &q.base, &orlop__image_info__descriptor, &m);
    return m->os;
}

static void test_taken_node_saves_no_image_that_others_know(void **state) {
    struct members *w = *state;
    two.taken.digest = good;
    assert_int_equal(tag(w, "900d900d900d", "shop:1"), 0);
    assert_int_equal(names_kept(w)->n_images, 1);
    two.own.says = says_saved;
    assert_string_equal(save(w, "shop:1"), "fetched and named");
    assert_string_equal(save(w, "900d900d900d"), "fetched");
}

static bool says_pulled(struct bus_stream *s, uint32_t method) {
    Orlop__ImagePullAnswer m = ORLOP__IMAGE_PULL_ANSWER__INIT;
    Orlop__ImageInfo info = ORLOP__IMAGE_INFO__INIT;
    char *names[] = {image};
    info.digest = good;
    info.names = names;
    info.n_names = 1;
    m.what_case = ORLOP__IMAGE_PULL_ANSWER__WHAT_IMAGE;
    m.image = &info;
    if (method == ORLOP__METHOD__IMAGE_PULL) bus_answer_pb(s, &m.base);
    return method == ORLOP__METHOD__IMAGE_PULL;
}

static void test_taken_node_names_nothing_that_was_pulled_by_digest(void **state) {
    struct members *w = *state;
    Orlop__ImagePullRequest pull = ORLOP__IMAGE_PULL_REQUEST__INIT;
    const void *answer;
    char pinned[128];
    snprintf(pinned, sizeof pinned, "other@%s", good);
    two.taken.says = says_pulled;
    pull.name = pinned;
    pull.node = two.taken.name;
    members_must(w, ORLOP__METHOD__IMAGE_PULL, &pull.base, &orlop__image_pull_answer__descriptor,
                 &answer);
    assert_int_equal(names_kept(w)->n_images, 0);
}

/* The tenant at C pulls by NODE and asks for the image by its digest. Is its app with that image taken then? */
static int pull_and_run(struct members *w, struct client *c, char *node) {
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
    if (r < 0 && !strstr(err.text, "no registry has given")) fail_msg("%s", err.text);
    return r;
}

/* He would run it on that node, which would be sent it. */
static void test_taken_node_gives_a_tenant_no_image(void **state) {
    struct members *w = *state;
    struct who tenant = members_join(w, "tenant", "t");
    struct client *c = members_dial(&tenant);
    two.taken.digest = good;
    two.taken.says = two.own.says = says_pulled;
    assert_int_equal(pull_and_run(w, c, two.taken.name), -EPERM);
    assert_int_equal(pull_and_run(w, c, two.own.name), 0);
    client_close(c);
    members_forget(&tenant, false);
}

static bool says_error(struct bus_stream *s, uint32_t method) {
    bus_fail(s, -EIO, "method %s", method == ORLOP__METHOD__IMAGE_PRUNE ? "prune" : "other");
    return true;
}

static bool says_nothing_is_there(struct bus_stream *s, uint32_t method) {
    const Orlop__Empty none = ORLOP__EMPTY__INIT;
    if (method != ORLOP__METHOD__IMAGE_RESOLVE) bus_answer_pb(s, &none.base);
    return method != ORLOP__METHOD__IMAGE_RESOLVE;
}

/* A list of a million empty things: small on the wire, and more than the scheduler has room for. */
static bool says_too_much(struct bus_stream *s, uint32_t method) {
    static uint8_t list[2 << 20];
    (void) method;
    for (size_t i = 0; i < sizeof list; i += 2) list[i] = 1 << 3 | 2;
    (void) !bus_send(s, list, sizeof list);
    bus_end(s);
    return true;
}

static bool says_usage(struct bus_stream *s, uint32_t method) {
    Orlop__TaskUsage usage = ORLOP__TASK_USAGE__INIT, *all[] = {&usage};
    Orlop__TaskUsageAnswer m = ORLOP__TASK_USAGE_ANSWER__INIT;
    usage.task = "1.2.3";
    m.tasks = all;
    m.n_tasks = 1;
    bus_answer_pb(s, &m.base);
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
static bool says_long_name(struct bus_stream *s, uint32_t method) {
    static char name[BUS_FRAME_MAX - 16];
    Orlop__VolumeInfo v = ORLOP__VOLUME_INFO__INIT, *all[] = {&v};
    Orlop__VolumeListAnswer m = ORLOP__VOLUME_LIST_ANSWER__INIT;
    (void) method;
    v.name = memset(name, 'x', sizeof name - 1);
    m.volumes = all;
    m.n_volumes = 1;
    bus_answer_pb(s, &m.base);
    return true;
}

static bool says_unnamed_volume(struct bus_stream *s, uint32_t method) {
    Orlop__VolumeInfo v = ORLOP__VOLUME_INFO__INIT, *all[] = {&v};
    Orlop__VolumeListAnswer m = ORLOP__VOLUME_LIST_ANSWER__INIT;
    v.name = "data";
    v.unnamed = true;
    m.volumes = all;
    m.n_volumes = method == ORLOP__METHOD__VOLUME_LIST;
    bus_answer_pb(s, &m.base);
    return true;
}

static void test_taken_node_bursts_no_list(void **state) {
    struct members *w = *state;
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__VolumeListAnswer *m;
    two.own.says = says_unnamed_volume;
    two.taken.says = says_long_name;
    members_must(w, ORLOP__METHOD__VOLUME_LIST, &q.base, &orlop__volume_list_answer__descriptor,
                 &m);
    assert_int_equal(m->n_volumes, 1);
    assert_string_equal(m->left_out, "node aaa: its part is too large for one list");
    two.taken.says = says_unnamed_volume;
    members_must(w, ORLOP__METHOD__VOLUME_LIST, &q.base, &orlop__volume_list_answer__descriptor,
                 &m);
    assert_int_equal(m->n_volumes, 2);
    assert_string_equal(m->left_out, "");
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
    if (method == ORLOP__METHOD__USAGE_HISTORY) bus_answer_pb(s, &m.base);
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
        assert_true(m->n_series <= SERIES_MAX / 4);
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
    static char *names[] = {"a\033[2Jb"};
    Orlop__ImageRemoveAnswer m = ORLOP__IMAGE_REMOVE_ANSWER__INIT;
    m.untagged = m.deleted = names;
    m.n_untagged = m.n_deleted = method == ORLOP__METHOD__IMAGE_REMOVE;
    bus_answer_pb(s, &m.base);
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
    assert_string_equal(err.text, "there is no such image; node aaa does not answer");
    own.digest = good;
    assert_string_equal(resolve(w, c, ORLOP__IMAGE_REF__ASK__NEVER), good);
    client_close(c);
    node_stop(&silent);
    node_stop(&own);
    members_forget(&ada, false);
    members_forget(&node, false);
}

static const Orlop__NodeInfo *inspect(struct members *w, const char *node) {
    Orlop__NodeInspectRequest q = ORLOP__NODE_INSPECT_REQUEST__INIT;
    const Orlop__NodeInfo *m;
    q.node = (char *) (uintptr_t) node;
    members_must(w, ORLOP__METHOD__NODE_INSPECT, &q.base, &orlop__node_info__descriptor, &m);
    return m;
}

static bool is_out_of_reach(struct members *w, const char *node) {
    return strstr(inspect(w, node)->network, "out of reach") != NULL;
}

/* The address is the one that N comes from, whoever said so before. */
static void test_taken_node_has_no_address_of_another(void **state) {
    struct members *w = *state;
    struct who a = members_join(w, "node", "aaa"), b = members_join(w, "node", "bbb");
    static struct fake_node taken, n;
    taken =
        (struct fake_node){.name = a.name, .id = members_identity(&a), .address = SHARED_ADDRESS};
    n = (struct fake_node){.name = b.name, .id = members_identity(&b), .address = SHARED_ADDRESS};
    members_add_address("192.0.2.7");
    snprintf(taken.url, sizeof taken.url, "%s", members_url);
    snprintf(n.url, sizeof n.url, "tls://192.0.2.7:7671");
    node_start(&taken);
    wait_until_synced(w, &taken);
    assert_false(is_out_of_reach(w, a.name));
    node_start(&n);
    wait_until_synced(w, &n);
    for (int64_t left = MEMBERS_PATIENCE_MS; !is_out_of_reach(w, a.name); left -= 10) {
        if (left < 0) fail_msg("%s has the address of %s", a.name, b.name);
        (void) client_wait(w->root, 10);
    }
    assert_false(is_out_of_reach(w, b.name));
    node_stop(&taken);
    node_stop(&n);
    members_forget(&a, false);
    members_forget(&b, false);
}

/* N says Hello anew, with what AS has: false when it is refused. */
static bool again(struct members *w, struct fake_node *n, const struct who *p,
                  const struct fake_node *as) {
    struct fake_node next = {.name = n->name,
                             .id = p ? members_identity(p) : NULL,
                             .hostname = as->hostname,
                             .other_address = as->other_address,
                             .key = as->key};
    memcpy(next.url, n->url, sizeof next.url);
    node_stop(n);
    *n = next;
    node_start(n);
    for (int64_t left = MEMBERS_PATIENCE_MS; !n->synced && !n->refused; left -= 10) {
        if (left < 0) fail_msg("node %s hears nothing", n->name);
        (void) client_wait(w->root, 10);
    }
    return n->synced;
}

/* With another's key it would get that one's frames, with its hostname the containers that are to run there. */
static void test_taken_node_has_no_key_or_hostname_of_another(void **state) {
    struct members *w = *state;
    struct fake_node *n = &two.taken;
    assert_true(again(w, &two.own, NULL, &(struct fake_node){.hostname = "db1", .key = 1}));
    assert_false(again(w, n, &two.who, &(struct fake_node){.key = 1}));
    assert_int_equal(n->refused, -EEXIST);
    assert_true(again(w, n, &two.who, &(struct fake_node){.hostname = "renamed", .key = 2}));
    assert_true(again(w, n, &two.who, &(struct fake_node){.hostname = "DB1", .key = 2}));
    assert_string_equal(inspect(w, n->name)->inventory->hostname, "renamed");
    assert_true(again(w, n, &two.who, &(struct fake_node){.hostname = two.own.name}));
    assert_string_equal(inspect(w, n->name)->inventory->hostname, "renamed");
}

/* What the other node is told to doubt, once the plain one says that it has ADDRESS. */
static uint32_t doubted(struct members *w, char *address) {
    assert_true(again(w, &two.taken, &two.who, &(struct fake_node){.other_address = address}));
    assert_true(again(w, &two.own, NULL, &(struct fake_node){0}));
    return two.own.unproven;
}

static void test_taken_node_proves_no_address_by_saying_so(void **state) {
    struct members *w = *state;
    assert_int_equal(doubted(w, "192.0.2.9"), 0); /* it has joined with it */
    assert_int_equal(doubted(w, "198.51.100.5"), STRANGER);
    assert_int_equal(doubted(w, "198.51.100.5"), STRANGER);
    assert_int_equal(doubted(w, "127.0.0.1"), 0); /* it comes from there */
    assert_int_equal(doubted(w, "192.0.2.9"), 0);
}

/* --- docker.sock --- */

static Orlop__Service with_socket(Orlop__Service__DockerApi right) {
    static Orlop__Mount mount = ORLOP__MOUNT__INIT, *mounts[] = {&mount};
    Orlop__Service s = ORLOP__SERVICE__INIT;
    mount.kind = ORLOP__MOUNT__KIND__BIND;
    mount.source = mount.target = "/var/run/docker.sock";
    s.mounts = mounts;
    s.n_mounts = 1;
    s.docker_api = right;
    return s;
}

/* The tasks of SERVICE, once N of them are on nodes. NODE NULL: any. */
static const Orlop__TaskListAnswer *run_as(struct members *w, struct client *c, char *name,
                                           const char *node, Orlop__Service service, size_t n) {
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__App app = ORLOP__APP__INIT;
    Orlop__Service *services[] = {&service};
    struct err err;
    Orlop__Placement where = ORLOP__PLACEMENT__INIT;
    Orlop__RequestId id;
    char text[128], *constraints[] = {text};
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

static char *run_on(struct members *w, char *name, const char *node, Orlop__Service service) {
    return run_as(w, w->root, name, node, service, 1)->tasks[0]->task;
}

static int ask_for(struct members *w, struct client *c, char *task, uint32_t method) {
    Orlop__ForTask q = ORLOP__FOR_TASK__INIT;
    const void *answer;
    struct err err;
    q.task = task;
    q.method = method;
    return members_ask(w, c, ORLOP__METHOD__FOR_TASK, &q.base, &orlop__empty__descriptor, &answer,
                       &err);
}

static void on_followed(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    (void) s, (void) body, (void) len;
    *(int *) ctx = 1;
}

static void on_followed_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    (void) s;
    *(int *) ctx = err->code;
}

/* What TASK follows is ended by the scheduler when it has: here, with its node. */
static int follow_to_its_end(struct members *w, char *task) {
    static const struct bus_stream_ops ops = {.data = on_followed, .closed = on_followed_closed};
    static uint8_t follow[] = {2 << 3, 1}; /* EventsRequest */
    static int heard;
    Orlop__ForTask q = ORLOP__FOR_TASK__INIT;
    Orlop__NodeRemoveRequest rm = ORLOP__NODE_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    struct bus_stream *s;
    const void *answer;
    q.task = task;
    q.method = ORLOP__METHOD__EVENTS;
    q.body = (ProtobufCBinaryData){sizeof follow, follow};
    assert_int_equal(
        bus_request_pb(client_conn(w->root), ORLOP__METHOD__FOR_TASK, &q.base, &ops, &heard, &s),
        0);
    while (!heard) client_turn(w->root);
    assert_int_equal(heard, 1);
    client_request_id(w->root, &id);
    rm.request = &id;
    rm.node = two.taken.name;
    rm.force = true;
    members_must(w, ORLOP__METHOD__NODE_REMOVE, &rm.base, &orlop__empty__descriptor, &answer);
    for (int64_t left = MEMBERS_PATIENCE_MS; heard == 1 && left > 0; left -= 10)
        (void) client_wait(w->root, 10);
    return heard;
}

static void test_taken_node_has_the_sockets_of_its_own_containers(void **state) {
    static const uint32_t never[] = {ORLOP__METHOD__APP_APPLY, ORLOP__METHOD__BACKUP,
                                     ORLOP__METHOD__EXEC,      ORLOP__METHOD__FOR_MEMBER,
                                     ORLOP__METHOD__FOR_TASK,  ORLOP__METHOD__RENEW};
    struct members *w = *state;
    const Orlop__Service reads = with_socket(ORLOP__SERVICE__DOCKER_API__READ);
    char *looks = run_on(w, "looks", two.taken.name, reads),
         *without = run_on(w, "without", two.taken.name, (Orlop__Service) ORLOP__SERVICE__INIT),
         *elsewhere = run_on(w, "elsewhere", two.own.name, reads);
    struct client *c = members_dial(&two.who);
    assert_int_equal(ask_for(w, c, looks, ORLOP__METHOD__TASK_LIST), 0);
    for (size_t i = 0; i < array_len(never); i++)
        assert_int_equal(ask_for(w, c, looks, never[i]), -EPERM);
    assert_int_equal(ask_for(w, c, without, ORLOP__METHOD__TASK_LIST), -EPERM);
    assert_int_equal(ask_for(w, c, elsewhere, ORLOP__METHOD__TASK_LIST), -EPERM);
    assert_int_equal(ask_for(w, c, "1.2.3", ORLOP__METHOD__TASK_LIST), -EPERM);
    client_close(c);
    assert_int_equal(follow_to_its_end(w, looks), -EPERM);
    assert_int_equal(ask_for(w, w->root, looks, ORLOP__METHOD__TASK_LIST), -EPERM);
}

static void test_taken_node_draws_nothing_that_may_do_everything(void **state) {
    struct members *w = *state;
    const Orlop__Service all = with_socket(ORLOP__SERVICE__DOCKER_API__ALL);
    const Orlop__TaskListAnswer *m = run_as(w, w->root, "portainer", NULL, all, 4);
    for (size_t i = 0; i < m->n_tasks; i++) assert_string_equal(m->tasks[i]->node, two.own.name);
    char *named = run_on(w, "named", two.taken.name, all); /* somebody has decided so */
    struct client *c = members_dial(&two.who);
    assert_int_equal(ask_for(w, c, named, ORLOP__METHOD__TOKEN_LIST), 0);
    client_close(c);
}

static void test_a_demoted_machine_is_no_administrator_by_a_socket(void **state) {
    struct members *w = *state;
    struct who was = members_join(w, "scheduler", "was");
    static struct fake_node node;
    Orlop__MemberHello hello = ORLOP__MEMBER_HELLO__INIT;
    Orlop__MemberRemoveRequest demote = ORLOP__MEMBER_REMOVE_REQUEST__INIT;
    const void *answer;
    struct err err;
    node = (struct fake_node){.name = was.name, .id = members_identity(&was)};
    snprintf(node.url, sizeof node.url, "%s", members_url);
    node_start(&node);
    wait_until_synced(w, &node);
    struct client *c = members_dial(&was);
    hello.address = "127.0.0.1:1";
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__MEMBER_HELLO, &hello.base,
                                 &orlop__empty__descriptor, &answer, &err),
                     0);
    char *task = run_on(w, "portainer", NULL, with_socket(ORLOP__SERVICE__DOCKER_API__ALL));
    assert_int_equal(ask_for(w, c, task, ORLOP__METHOD__TOKEN_LIST), 0);
    demote.node = was.name;
    members_must(w, ORLOP__METHOD__MEMBER_REMOVE, &demote.base, &orlop__empty__descriptor, &answer);
    assert_int_equal(ask_for(w, c, task, ORLOP__METHOD__TOKEN_LIST), -EPERM);
    client_close(c);
    node_stop(&node);
    members_forget(&was, false);
}

static void test_taken_node_enters_no_replica_that_leads_to_another_node(void **state) {
    struct members *w = *state;
    Orlop__Service agent = with_socket(ORLOP__SERVICE__DOCKER_API__APP);
    Orlop__ExecRequest exec = ORLOP__EXEC_REQUEST__INIT;
    Orlop__ForTask q = ORLOP__FOR_TASK__INIT;
    const void *answer;
    struct err err;
    agent.privileged = true;
    const Orlop__TaskListAnswer *m = run_as(w, w->root, "agent", NULL, agent, 2);
    bool first = str_eq(m->tasks[0]->node, two.taken.name);
    assert_string_equal(m->tasks[first]->node, two.own.name);
    exec.task = m->tasks[first]->task;
    auto_free uint8_t *body = pb_pack(&exec.base, &q.body.len);
    q.body.data = body;
    q.task = m->tasks[!first]->task;
    q.method = ORLOP__METHOD__EXEC;
    struct client *c = members_dial(&two.who);
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__FOR_TASK, &q.base, &orlop__empty__descriptor,
                                 &answer, &err),
                     -EPERM);
    assert_non_null(strstr(err.text, "leads out of it"));
    client_close(c);
}

static struct {
    size_t open;
    struct err refused;
} flood;

static void on_flood_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    (void) ctx, (void) s;
    flood.open--;
    if (err->code) flood.refused = *err;
}

/* Its tenant has saved up 1,000 requests, the node's containers ten times as many. */
static void test_a_tenants_socket_takes_nothing_of_the_others(void **state) {
    static const struct bus_stream_ops ops = {.data = on_followed, .closed = on_flood_closed};
    struct members *w = *state;
    const Orlop__Service reads = with_socket(ORLOP__SERVICE__DOCKER_API__READ);
    struct who mallory = members_join(w, "tenant", "mallory");
    struct client *his = members_dial(&mallory), *c = members_dial(&two.who);
    Orlop__ForTask q = ORLOP__FOR_TASK__INIT;
    struct bus_stream *s;
    int heard;
    two.taken.digest = good;
    two.own.says = says_pulled;
    assert_int_equal(pull_and_run(w, his, two.own.name), 0);
    q.task = run_as(w, his, "noisy", two.taken.name, reads, 1)->tasks[0]->task;
    q.method = ORLOP__METHOD__VERSION;
    assert_int_equal(ask_for(w, c, q.task, q.method), 0);
    for (int round = 0; round < 20 && !flood.refused.code; round++) {
        for (; flood.open < 500; flood.open++)
            assert_int_equal(
                bus_request_pb(client_conn(c), ORLOP__METHOD__FOR_TASK, &q.base, &ops, &heard, &s),
                0);
        while (flood.open) client_turn(c);
    }
    assert_non_null(strstr(flood.refused.text, "tenant acme has asked more than"));
    client_close(his);
    client_close(c);
    members_forget(&mallory, false);
}

/* --- shares at the door --- */

static void limit_tenant(struct members *w, uint64_t disk_bytes, uint32_t requests) {
    Orlop__TenantSetRequest q = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    Orlop__RequestId id;
    const void *answer;
    client_request_id(w->root, &id);
    t.name = "acme";
    t.disk_bytes = disk_bytes;
    t.requests = requests;
    q.request = &id;
    q.wanted = &t;
    members_must(w, ORLOP__METHOD__TENANT_SET, &q.base, &orlop__write_answer__descriptor, &answer);
}

static void test_a_tenants_pull_is_held_to_its_disk(void **state) {
    struct members *w = *state;
    struct who tenant = members_join(w, "tenant", "t");
    struct client *c = members_dial(&tenant);
    Orlop__ImagePullRequest pull = ORLOP__IMAGE_PULL_REQUEST__INIT;
    const void *answer;
    struct err err;
    limit_tenant(w, 5 << 20, 0);
    two.own.says = says_pulled;
    pull.name = image;
    pull.image_bytes = UINT64_MAX;
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__IMAGE_PULL, &pull.base,
                                 &orlop__image_pull_answer__descriptor, &answer, &err),
                     0);
    assert_int_equal(two.own.image_bytes, 5 << 20);
    client_close(c);
    members_forget(&tenant, false);
}

/* Else it would have the scheduler decode without end. */
static void test_a_viewers_request_counts_before_it_is_decoded(void **state) {
    static const struct bus_stream_ops ops = {.closed = on_followed_closed};
    static int code;
    struct members *w = *state;
    struct who viewer = members_join(w, "tenant-viewer", "v");
    struct client *c = members_dial(&viewer);
    struct bus_stream *s;
    limit_tenant(w, 0, 1);
    code = -EBADMSG;
    for (int i = 0; i < 200 && code == -EBADMSG; i++) {
        code = 0;
        assert_int_equal(
            bus_request(client_conn(c), ORLOP__METHOD__TASK_LIST, "\xff", 1, &ops, &code, &s), 0);
        while (!code) client_turn(c);
    }
    assert_int_equal(code, -EAGAIN);
    client_close(c);
    members_forget(&viewer, false);
}

static void test_taken_node_piles_up_no_sessions(void **state) {
    static const struct bus_stream_ops ops = {.closed = on_followed_closed};
    static int code;
    struct members *w = *state;
    struct who node = members_join(w, "node", "aaa");
    struct client *c = members_dial(&node);
    struct bus_stream *s;
    code = 0;
    for (int i = 0; i < 20; i++)
        assert_int_equal(
            bus_request(client_conn(c), ORLOP__METHOD__SESSION, NULL, 0, &ops, &code, &s), 0);
    for (int64_t left = MEMBERS_PATIENCE_MS; !code && left > 0; left -= 10)
        (void) client_wait(c, 10);
    assert_int_equal(code, -EBUSY);
    client_close(c);
    members_forget(&node, false);
}

static bool says_nothing(struct bus_stream *s, uint32_t method) {
    static const struct bus_stream_ops ignored = {0};
    (void) method;
    bus_stream_accept(s, &ignored, NULL);
    return true;
}

/* The other node says nothing, so the first question stays open. */
static void test_taken_node_has_one_place_for_an_image(void **state) {
    static const struct bus_stream_ops ops = {.closed = on_followed_closed};
    static int first, second;
    struct members *w = *state;
    struct client *c = members_dial(&two.who);
    Orlop__ImageWanted m = ORLOP__IMAGE_WANTED__INIT;
    struct bus_stream *s;
    (void) run_on(w, "shop", two.taken.name, (Orlop__Service) ORLOP__SERVICE__INIT);
    two.own.says = says_nothing;
    first = second = 0;
    m.digest = good;
    m.node = two.taken.name;
    for (int i = 0; i < 2; i++)
        assert_int_equal(bus_request_pb(client_conn(c), ORLOP__IMAGES_METHOD__IMAGE_SOURCE, &m.base,
                                        &ops, i ? &second : &first, &s),
                         0);
    while (!second) client_turn(c);
    assert_int_equal(second, -EAGAIN);
    client_close(c);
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
    while (flood.open == 32) client_turn(c);
    assert_int_equal(flood.refused.code, -EAGAIN);
    assert_non_null(strstr(flood.refused.text, "lists"));
    client_close(c);
    members_forget(&mallory, false);
}

static bool says_imported_often(struct bus_stream *s, uint32_t method) {
    enum { N = 100 };
    Orlop__ImageInfo m = ORLOP__IMAGE_INFO__INIT;
    char texts[N][16], *names[N];
    m.digest = evil;
    m.names = names;
    m.n_names = N;
    for (int round = 0; method == ORLOP__METHOD__IMAGE_IMPORT && round < 2; round++) {
        for (int i = 0; i < N; i++)
            snprintf(names[i] = texts[i], sizeof *texts, "a%d:%d", i, round);
        if (round)
            bus_answer_pb(s, &m.base);
        else
            (void) !bus_send_pb(s, &m.base);
    }
    return method == ORLOP__METHOD__IMAGE_IMPORT;
}

static void test_taken_node_fills_no_log_by_an_import(void **state) {
    struct members *w = *state;
    Orlop__ImageImportRequest q = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    const void *answer;
    two.taken.says = says_imported_often;
    q.node = two.taken.name;
    members_must(w, ORLOP__METHOD__IMAGE_IMPORT, &q.base, &orlop__image_info__descriptor, &answer);
    (void) members_token(w, "node"); /* behind them in the log */
    assert_int_equal(names_kept(w)->n_images, 64);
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

static bool says_many_names(struct bus_stream *s, uint32_t method) {
    enum { N = 40000 };
    static _Thread_local char texts[N][8], *names[N];
    Orlop__ImageInfo one = ORLOP__IMAGE_INFO__INIT, *all[] = {&one};
    Orlop__ImageListAnswer m = ORLOP__IMAGE_LIST_ANSWER__INIT;
    for (int i = 0; i < N; i++) snprintf(names[i] = texts[i], sizeof *texts, "%d", i);
    one.digest = good;
    one.names = names;
    one.n_names = N;
    m.images = all;
    m.n_images = method == ORLOP__METHOD__IMAGE_LIST;
    bus_answer_pb(s, &m.base);
    return true;
}

/* Held each against each they take a hundred times as long. */
static void test_taken_nodes_keep_no_scheduler_busy_with_names(void **state) {
    struct members *w = *state;
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__ImageListAnswer *m;
    clockid_t cpu;
    assert_int_equal(clock_getcpuclockid(w->pid, &cpu), 0);
    two.own.says = two.taken.says = says_many_names;
    int64_t began_ns = clock__ns(cpu);
    members_must(w, ORLOP__METHOD__IMAGE_LIST, &q.base, &orlop__image_list_answer__descriptor, &m);
    assert_in_range((clock__ns(cpu) - began_ns) / 1000000, 0, 1500);
    assert_int_equal(m->images[0]->n_names, 40000);
}

static char *_Atomic said_task;

static bool says_usage_of_its_own(struct bus_stream *s, uint32_t method) {
    Orlop__TaskUsage usage = ORLOP__TASK_USAGE__INIT, *all[] = {&usage};
    Orlop__TaskUsageAnswer m = ORLOP__TASK_USAGE_ANSWER__INIT;
    usage.task = said_task;
    m.tasks = all;
    m.n_tasks = 1;
    if (method == ORLOP__METHOD__TASK_USAGE) bus_answer_pb(s, &m.base);
    return method == ORLOP__METHOD__TASK_USAGE;
}

static void test_taken_node_adds_no_row_that_nobody_asked_for(void **state) {
    struct members *w = *state;
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    const Orlop__TaskUsageAnswer *m;
    char *tasks[] = {"1.2.3",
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

#define TEST(f) cmocka_unit_test_setup_teardown(f, members_setup, members_teardown)
#define TWO(f) cmocka_unit_test_setup_teardown(f, two_setup, two_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_taken_node_decides_nothing_and_hears_no_password),
        TWO(test_taken_node_gives_no_image_a_name),
        TWO(test_taken_node_forges_no_config),
        TWO(test_taken_node_saves_no_image_that_others_know),
        TWO(test_taken_node_names_nothing_that_was_pulled_by_digest),
        TWO(test_taken_node_gives_a_tenant_no_image),
        TWO(test_taken_node_fails_nobody_who_reads),
        TWO(test_taken_node_bursts_no_list),
        TWO(test_taken_node_writes_no_escape_to_a_terminal),
        TWO(test_taken_node_leaves_room_for_the_figures_of_others),
        TWO(test_taken_node_has_no_volume_of_another_pruned),
        TWO(test_taken_node_has_no_key_or_hostname_of_another),
        TWO(test_taken_node_proves_no_address_by_saying_so),
        TWO(test_taken_node_has_the_sockets_of_its_own_containers),
        TWO(test_taken_node_draws_nothing_that_may_do_everything),
        TWO(test_taken_node_enters_no_replica_that_leads_to_another_node),
        TWO(test_a_tenants_socket_takes_nothing_of_the_others),
        TEST(test_a_demoted_machine_is_no_administrator_by_a_socket),
        TWO(test_a_tenants_pull_is_held_to_its_disk),
        TEST(test_a_viewers_request_counts_before_it_is_decoded),
        TEST(test_taken_node_piles_up_no_sessions),
        TWO(test_taken_node_has_one_place_for_an_image),
        TWO(test_a_tenant_has_few_lists_of_all_nodes_at_once),
        TWO(test_taken_node_fills_no_log_by_an_import),
        TWO(test_a_tenant_sends_all_nodes_nothing_large),
        TWO(test_what_no_node_was_asked_is_not_answered),
        TWO(test_taken_nodes_keep_no_scheduler_busy_with_names),
        TWO(test_taken_node_adds_no_row_that_nobody_asked_for),
        TEST(test_a_list_of_tasks_ends_where_it_is_too_large),
        TEST(test_silent_node_holds_nobody_up),
        TEST(test_taken_node_has_no_address_of_another),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
