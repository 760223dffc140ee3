// SPDX-License-Identifier: Apache-2.0
/* A plain node that was taken over says that it has whatever image is asked for, and would like to be told logins. An
 * administrator who is on no machine of the cluster is served by the scheduler's own node. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "two_nodes.h"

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

static int tag(struct members *w, const char *name, const char *to) {
    Orlop__ImageTagRequest q = ORLOP__IMAGE_TAG_REQUEST__INIT;
    const void *answer;
    struct err err;
    q.name = name;
    q.to = to;
    return members_ask(w, w->root, ORLOP__METHOD__IMAGE_TAG, &q.base,
                       &orlop__image_tag_answer__descriptor, &answer, &err);
}

static bool says_untagged(struct bus_stream *s, uint32_t method) {
    static const char *names[] = {"made-up:1", "shop:1"};
    Orlop__ImageRemoveAnswer m = ORLOP__IMAGE_REMOVE_ANSWER__INIT;
    m.untagged = names;
    m.n_untagged = array_len(names);
    if (method == ORLOP__METHOD__IMAGE_PRUNE) bus_respond_pb(s, &m.base);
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
static const char *_Atomic said_config, *_Atomic said_manifest;

static bool says_config(struct bus_stream *s, uint32_t method) {
    Orlop__ImageInfo m = ORLOP__IMAGE_INFO__INIT;
    m.digest = two.taken.digest;
    m.config_json = said_config;
    m.manifest = (ProtobufCBinaryData){strlen(said_manifest), (uint8_t *) said_manifest};
    if (method == ORLOP__METHOD__IMAGE_INSPECT) bus_respond_pb(s, &m.base);
    return method == ORLOP__METHOD__IMAGE_INSPECT;
}

static int inspect_image(struct members *w, const char *name, const char *config,
                         const char *manifest) {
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
    if (has_fetched) bus_respond_pb(s, &m.base);
    return has_fetched;
}

static const char *save(struct members *w, const char *name) {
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
    while (!second) client_run_once(c);
    assert_int_equal(second, -EAGAIN);
    client_close(c);
}

static const char *_Atomic imported;

static bool says_imported_often(struct bus_stream *s, uint32_t method) {
    enum { N = 100 };
    Orlop__ImageInfo m = ORLOP__IMAGE_INFO__INIT;
    char texts[N][16];
    const char *names[N];
    m.digest = imported;
    m.names = names;
    m.n_names = N;
    for (int round = 0; method == ORLOP__METHOD__IMAGE_IMPORT && round < 2; round++) {
        for (int i = 0; i < N; i++) {
            names[i] = texts[i];
            snprintf(texts[i], sizeof *texts, "a%d:%d", i, round);
        }
        if (round)
            bus_respond_pb(s, &m.base);
        else
            (void) bus_send_pb(s, &m.base);
    }
    return method == ORLOP__METHOD__IMAGE_IMPORT;
}

/* How long the log is, with all that was proposed so far. */
static uint64_t log_length(struct members *w) {
    const Orlop__AppStatusRequest q = ORLOP__APP_STATUS_REQUEST__INIT;
    const Orlop__AppStatusAnswer *m;
    (void) members_token(w, "node");
    members_must(w, ORLOP__METHOD__APP_STATUS, &q.base, &orlop__app_status_answer__descriptor, &m);
    return m->version->idx;
}

static void test_taken_node_fills_no_log_by_an_import(void **state) {
    struct members *w = *state;
    Orlop__ImageImportRequest q = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    const void *answer;
    two.taken.says = says_imported_often;
    q.node = two.taken.name;
    uint64_t before = log_length(w);
    imported = "no digest, and as long as it likes";
    members_must(w, ORLOP__METHOD__IMAGE_IMPORT, &q.base, &orlop__image_info__descriptor, &answer);
    assert_true(log_length(w) - before < 64);
    imported = evil;
    members_must(w, ORLOP__METHOD__IMAGE_IMPORT, &q.base, &orlop__image_info__descriptor, &answer);
    (void) members_token(w, "node"); /* behind them in the log */
    assert_int_equal(names_kept(w)->n_images, 64);
}

static bool says_imported_as_a_digest(struct bus_stream *s, uint32_t method) {
    Orlop__ImageInfo m = ORLOP__IMAGE_INFO__INIT;
    m.digest = evil;
    m.names = (const char *[]){good};
    m.n_names = 1;
    if (method == ORLOP__METHOD__IMAGE_IMPORT) bus_respond_pb(s, &m.base);
    return method == ORLOP__METHOD__IMAGE_IMPORT;
}

static void test_taken_node_gives_a_digest_no_other_meaning(void **state) {
    struct members *w = *state;
    Orlop__ImageImportRequest q = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    const void *answer;
    two.taken.says = says_imported_as_a_digest;
    q.node = two.taken.name;
    members_must(w, ORLOP__METHOD__IMAGE_IMPORT, &q.base, &orlop__image_info__descriptor, &answer);
    assert_int_equal(names_kept(w)->n_images, 0);
}

static bool says_nothing_first(struct bus_stream *s, uint32_t method) {
    if (method == ORLOP__METHOD__IMAGE_PULL) (void) bus_send(s, "", 0);
    return says_pulled(s, method);
}

static void test_an_empty_message_is_not_the_end_of_a_pull(void **state) {
    struct members *w = *state;
    Orlop__ImagePullRequest q = ORLOP__IMAGE_PULL_REQUEST__INIT;
    const void *answer;
    two.taken.says = says_nothing_first;
    q.name = image;
    q.node = two.taken.name;
    members_must(w, ORLOP__METHOD__IMAGE_PULL, &q.base, &orlop__image_pull_answer__descriptor,
                 &answer);
    assert_int_equal(names_kept(w)->n_images, 1);
}

static bool lists_good(struct bus_stream *s, uint32_t method, const char *label,
                       int64_t created_ms) {
    Orlop__ImageInfo one = ORLOP__IMAGE_INFO__INIT, *all[] = {&one};
    Orlop__ImageListAnswer m = ORLOP__IMAGE_LIST_ANSWER__INIT;
    one.digest = good;
    one.labels = &label;
    one.n_labels = 1;
    one.created_unix_ms = created_ms;
    m.images = all;
    m.n_images = 1;
    if (method == ORLOP__METHOD__IMAGE_LIST) bus_respond_pb(s, &m.base);
    return method == ORLOP__METHOD__IMAGE_LIST;
}

static bool says_as_it_is(struct bus_stream *s, uint32_t method) {
    return lists_good(s, method, "keep=yes", 2000);
}

static bool says_another_label(struct bus_stream *s, uint32_t method) {
    return lists_good(s, method, "keep=no", 2000);
}

static bool says_another_age(struct bus_stream *s, uint32_t method) {
    return lists_good(s, method, "keep=yes", 1);
}

static bool is_disputed(struct members *w) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__ImageListAnswer *m;
    members_must(w, ORLOP__METHOD__IMAGE_LIST, &q.base, &orlop__image_list_answer__descriptor, &m);
    assert_int_equal(m->n_images, 1);
    return m->images[0]->disputed;
}

/* Filters of `prune` go by the list. */
static void test_taken_node_has_no_image_of_another_pruned(void **state) {
    struct members *w = *state;
    struct who who = members_join(w, "node", "bbb");
    static struct fake_node honest;
    honest =
        (struct fake_node){.name = who.name, .id = members_identity(&who), .says = says_as_it_is};
    snprintf(honest.url, sizeof honest.url, "%s", members_url);
    node_start(&honest);
    wait_until_synced(w, &honest);
    two.own.says = says_nothing_is_there;
    two.taken.says = says_as_it_is;
    assert_false(is_disputed(w));
    two.taken.says = says_another_label;
    assert_true(is_disputed(w));
    two.taken.says = says_another_age;
    assert_true(is_disputed(w));
    two.own.says = says_as_it_is;
    assert_false(is_disputed(w));
    node_stop(&honest);
    members_forget(&who, false);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_taken_node_decides_nothing_and_hears_no_password),
        TWO(test_taken_node_gives_no_image_a_name),
        TWO(test_taken_node_forges_no_config),
        TWO(test_taken_node_saves_no_image_that_others_know),
        TWO(test_taken_node_names_nothing_that_was_pulled_by_digest),
        TWO(test_taken_node_gives_a_tenant_no_image),
        TWO(test_taken_node_has_one_place_for_an_image),
        TWO(test_taken_node_fills_no_log_by_an_import),
        TWO(test_taken_node_gives_a_digest_no_other_meaning),
        TWO(test_an_empty_message_is_not_the_end_of_a_pull),
        TWO(test_taken_node_has_no_image_of_another_pruned),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
