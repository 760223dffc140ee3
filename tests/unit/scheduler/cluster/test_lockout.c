// SPDX-License-Identifier: Apache-2.0
/* Who was taken over, or has left, stays out, whatever it has kept: its certificate, and of a scheduler the CA's
 * key. A real scheduler in a network of its own; scheduler/cluster/README.md has the table.
 * Seen to fail without roles.c's look at the member's row, and when a follower does not say who has asked (A8). */
#include <errno.h>
#include <signal.h>
#include <sys/wait.h>

#include "lockout_rig.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/identity/token.h"
#include "proto/model/upgrade.h"
#include "raft.pb-c.h"

/* By who has no token: JOIN is looked at no further. */
static int join_without(struct members *w, const char *request) {
    uint8_t secret[TOKEN_SECRET_LEN] = {1};
    Orlop__JoinRequest q = ORLOP__JOIN_REQUEST__INIT;
    q.state_version = STATE_VERSION_NEWEST;
    struct identity *pinned;
    struct client *c;
    struct err err = {0};
    const void *answer;
    assert_int_equal(identity_new_pinned(w->cluster->pin.data, &pinned, &err), 0);
    assert_int_equal(client_dial(members_url, pinned, MEMBERS_PATIENCE_MS, &c, &err), 0);
    identity_free(pinned);
    q.secret = (ProtobufCBinaryData){sizeof secret, secret};
    q.request = request;
    int r = members_ask(w, c, ORLOP__METHOD__JOIN, &q.base, &orlop__join_answer__descriptor,
                        &answer, &err);
    client_close(c);
    return r;
}

static int try_to_remove(struct members *w, const struct who *p) {
    Orlop__PrincipalRemoveRequest q = ORLOP__PRINCIPAL_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    struct err err;
    const void *answer;
    client_request_id(w->root, &id);
    q.request = &id;
    q.name = p->name;
    return members_ask(w, w->root, ORLOP__METHOD__PRINCIPAL_REMOVE, &q.base,
                       &orlop__write_answer__descriptor, &answer, &err);
}

static void remove_one(struct members *w, const struct who *p) {
    assert_int_equal(try_to_remove(w, p), 0);
}

/* Who has one of the tokens of before looks for a CA that is not there any more. */
static size_t void_tokens(struct members *w) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__TokenListAnswer *m;
    size_t n = 0;
    members_must(w, ORLOP__METHOD__TOKEN_LIST, &q.base, &orlop__token_list_answer__descriptor, &m);
    for (size_t i = 0; i < m->n_tokens; i++) n += m->tokens[i]->of_older_ca ? 1 : 0;
    return n;
}

static void rotate(struct members *w) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    members_must(w, ORLOP__METHOD__CA_ROTATE, &q.base, &orlop__cluster__descriptor, &w->cluster);
}

/* A certificate as P has, made with the CA's key and a key of one's own. */
static struct who forge(const struct who *p, const Orlop__StoredCa *ca) {
    struct who ret = {.name = p->name, .cas = p->cas};
    struct cert_info info;
    struct err err = {0};
    char *request;
    assert_int_equal(cert_inspect(p->cert, &info, &err), 0);
    struct cert_grant grant = {.role = info.role,
                               .name = p->name,
                               .id = info.id,
                               .now_s = clock_unix_ms() / 1000,
                               .days = CERT_DAYS};
    assert_int_equal(cert_new_key(&ret.key, &err), 0);
    assert_int_equal(cert_create_csr(ret.key, &request, &err), 0);
    assert_int_equal(cert_issue(ca->cert, ca->key, request, &grant, &ret.cert, &err), 0);
    mem_free(request);
    return ret;
}

static void test_whoever_was_removed_stays_out(void **state) {
    static struct {
        char *role, *name;
        uint32_t method;
        int before; /* what it says to METHOD */
    } rows[] = {
        {"node", "n", ORLOP__METHOD__MEMBER_LIST, -EPERM},
        {"scheduler", "s", ORLOP__METHOD__TOKEN_LIST, 0},
        {"viewer", "v", ORLOP__METHOD__MEMBER_LIST, 0},
        {"admin", "a", ORLOP__METHOD__TOKEN_LIST, 0},
        {"tenant", "t", ORLOP__METHOD__APP_LIST, 0},
    };
    struct members *w = *state;
    struct who next = {0};
    for (size_t i = 0; i < array_len(rows); i++) {
        struct who p = members_join(w, rows[i].role, rows[i].name);
        assert_int_equal(use(w, &p, rows[i].method), rows[i].before);
        assert_int_equal(renew(w, &p, NULL, &next), 0);
        assert_int_equal(use(w, &next, rows[i].method), rows[i].before);
        remove_one(w, &p);
        assert_int_equal(use(w, &p, rows[i].method), -EKEYREVOKED);
        assert_int_equal(use(w, &next, rows[i].method), -EKEYREVOKED);
        members_forget(&next, false);
        assert_int_equal(renew(w, &p, NULL, &next), -EKEYREVOKED);
        members_forget(&p, false);
    }
}

/* The others dial each of Raft's members, whatever has become of its certificate. */
static void test_who_is_sent_the_log_is_demoted_first(void **state) {
    struct members *w = *state;
    struct who s = members_join(w, "scheduler", "s");
    struct client *c = members_dial(&s);
    Orlop__MemberHello hello = ORLOP__MEMBER_HELLO__INIT;
    Orlop__MemberRemoveRequest demote = ORLOP__MEMBER_REMOVE_REQUEST__INIT;
    const void *answer;
    struct err err;
    int r;
    hello.address = "127.0.0.1:1";
    hello.state_version = STATE_VERSION_NEWEST;
    do /* until the first scheduler has its own row */
        r = members_ask(w, c, ORLOP__METHOD__MEMBER_HELLO, &hello.base, &orlop__empty__descriptor,
                        &answer, &err);
    while (r == -EAGAIN);
    client_close(c);
    assert_int_equal(r, 0);
    assert_int_equal(try_to_remove(w, &s), -EBUSY);
    demote.node = s.name;
    members_must(w, ORLOP__METHOD__MEMBER_REMOVE, &demote.base, &orlop__empty__descriptor, &answer);
    remove_one(w, &s);
    members_forget(&s, false);
}

/* Not even for a scheduler, removed or not: it is how one would become an administrator. */
static void test_nobody_gets_the_certificate_of_another(void **state) {
    struct members *w = *state;
    struct who got = {0}, ada = members_join(w, "admin", "ada"),
               old = members_join(w, "scheduler", "old"), node = members_join(w, "node", "node");
    assert_int_equal(join_without(w, "no request"), -EACCES);
    assert_int_equal(renew(w, &old, ada.name, &got), -EPERM);
    assert_int_equal(renew(w, &node, ada.name, &got), -EPERM);
    remove_one(w, &old);
    assert_int_equal(void_tokens(w), 0);
    rotate(w);
    assert_int_equal(void_tokens(w), 3);
    assert_int_equal(renew(w, &old, ada.name, &got), -EKEYREVOKED);
    assert_int_equal(use(w, &ada, ORLOP__METHOD__TOKEN_LIST), 0);
    members_forget(&ada, false);
    members_forget(&old, false);
    members_forget(&node, false);
}

/* Who knows the CA's key makes whatever certificate it likes; the log knows which keys the members have. */
static void test_forged_certificate_is_good_for_nothing(void **state) {
    struct members *w = *state;
    struct who got = {0}, ada = members_join(w, "admin", "ada"),
               old = members_join(w, "scheduler", "old");
    struct who forged = forge(&ada, members_look_inside(w)->cas[0]);
    remove_one(w, &old);
    for (int rotated = 0; rotated < 2; rotated++) {
        assert_int_equal(use(w, &forged, ORLOP__METHOD__TOKEN_LIST), -EKEYREVOKED);
        assert_int_equal(renew(w, &forged, NULL, &got), -EKEYREVOKED);
        assert_int_equal(use(w, &ada, ORLOP__METHOD__TOKEN_LIST), 0);
        if (!rotated) rotate(w);
    }
    assert_int_equal(renew(w, &ada, NULL, &got), 0);
    assert_int_equal(use(w, &got, ORLOP__METHOD__TOKEN_LIST), 0);
    members_forget(&got, false);
    members_forget(&ada, false);
    members_forget(&old, false);
    members_forget(&forged, true);
}

/* The scheduler BY tells the leader that the member of FORGED has that key. */
static void plant(struct members *w, const struct who *by, const struct who *forged, bool keeps) {
    Orlop__RenewRequest q = ORLOP__RENEW_REQUEST__INIT;
    struct client *c = members_dial(by);
    struct cert_info info;
    struct err err;
    const void *answer;
    assert_int_equal(cert_inspect(forged->cert, &info, &err), 0);
    ProtobufCBinaryData key = {sizeof info.key, info.key};
    q.name = forged->name;
    q.keys = &key;
    q.n_keys = 1;
    q.keeps_key = keeps;
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__RENEW, &q.base,
                                 &orlop__renew_answer__descriptor, &answer, &err),
                     0);
    client_close(c);
}

static int renew_with_key(struct members *w, struct who *p, const char *key) {
    Orlop__RenewRequest q = ORLOP__RENEW_REQUEST__INIT;
    struct client *c = members_dial(p);
    const Orlop__RenewAnswer *m = NULL;
    struct err err;
    char *csr = NULL;
    assert_int_equal(cert_create_csr(key, &csr, &err), 0);
    q.request = csr;
    q.keeps_key = true;
    int r = members_ask(w, c, ORLOP__METHOD__RENEW, &q.base, &orlop__renew_answer__descriptor, &m,
                        &err);
    client_close(c);
    mem_free(csr);
    if (r == 0) p->cert = str_writable(m->cert);
    if (r == 0) p->cas = str_writable(m->cas);
    return r;
}

static int renew_same_key(struct members *w, struct who *p) {
    return renew_with_key(w, p, p->key);
}

static void wait_for_key(struct members *w, const char *name) {
    for (int64_t left = MEMBERS_PATIENCE_MS; !keeps_key(w, name); left -= 10) {
        if (left < 0) fail_msg("the key of %s stays open", name);
        (void) client_wait(w->root, 10);
    }
}

static void test_scheduler_gives_no_member_a_key(void **state) {
    struct members *w = *state;
    w->keeps_key = true;
    struct who ada = members_join(w, "admin", "ada"), old = members_join(w, "scheduler", "old");
    struct who forged = forge(&ada, members_look_inside(w)->cas[0]);
    plant(w, &old, &forged, false);
    plant(w, &old, &forged, true);
    remove_one(w, &old);
    rotate(w);
    assert_int_equal(use(w, &forged, ORLOP__METHOD__TOKEN_LIST), -EKEYREVOKED);
    assert_int_equal(renew_same_key(w, &forged), -EKEYREVOKED);
    assert_int_equal(renew_with_key(w, &ada, forged.key), -EPERM);
    assert_int_equal(renew_same_key(w, &ada), 0);
    assert_int_equal(use(w, &ada, ORLOP__METHOD__TOKEN_LIST), 0);
    members_forget(&ada, false);
    members_forget(&old, false);
    members_forget(&forged, true);
}

/* One of an older release can be given a key. That ends with the first certificate that it gets after its upgrade. */
static void test_upgraded_member_has_its_own_key_alone(void **state) {
    struct members *w = *state;
    struct who ada = members_join(w, "admin", "ada"), old = members_join(w, "scheduler", "old");
    struct who forged = forge(&ada, members_look_inside(w)->cas[0]);
    plant(w, &old, &forged, false);
    remove_one(w, &old);
    rotate(w);
    assert_false(keeps_key(w, ada.name));
    assert_int_equal(renew_with_key(w, &ada, forged.key), -EPERM);
    assert_int_equal(use(w, &forged, ORLOP__METHOD__TOKEN_LIST), 0);
    assert_int_equal(renew_same_key(w, &ada), 0);
    wait_for_key(w, ada.name);
    assert_int_equal(use(w, &forged, ORLOP__METHOD__TOKEN_LIST), -EKEYREVOKED);
    assert_int_equal(use(w, &ada, ORLOP__METHOD__TOKEN_LIST), 0);
    members_forget(&ada, false);
    members_forget(&old, false);
    members_forget(&forged, true);
}

/* Each handshake shows the new CA, so the pin in a token keeps nobody out. */
static void test_tokens_end_with_their_ca(void **state) {
    struct members *w = *state;
    struct token kept = members_token(w, "scheduler");
    struct who s = members_join(w, "scheduler", "s"), thief = {0};
    const Orlop__JoinAnswer *in;
    struct err err;
    assert_int_equal(cert_new_key(&thief.key, NULL), 0);
    rotate(w);
    assert_int_equal(members_try_join(w, &kept, thief.key, "thief", &in, &err), -EACCES);
    assert_non_null(strstr(err.text, "revoked by 'orlop ca rotate'"));
    assert_int_equal(members_try_join(w, &kept, s.key, "s", &in, &err), -EACCES); /* S's, again */
    members_forget(&s, false);
    members_forget(&thief, false);
}

/* Who has led, or has passed it on, has seen the request with which a scheduler joined. */
static void test_repeated_join_tells_the_logs_key_to_a_scheduler_alone(void **state) {
    struct members *w = *state;
    struct who s = members_join(w, "scheduler", "s");
    struct token of_tenant = members_token(w, "tenant"), fit = members_token(w, "scheduler");
    const Orlop__JoinAnswer *in;
    struct err err;
    assert_int_equal(members_try_join(w, &of_tenant, s.key, "s", &in, &err), -EACCES);
    assert_int_equal(members_try_join(w, &fit, s.key, "s", &in, &err), 0);
    assert_string_equal(in->name, "s");
    assert_int_equal(in->key.len, SEAL_KEY_LEN);
    members_forget(&s, false);
}

/* Who has the log's key of before, and a copy of the log of afterwards, cannot read it. */
static void test_log_gets_another_key_with_the_ca(void **state) {
    struct members *w = *state;
    uint8_t before[SEAL_KEY_LEN], now[SEAL_KEY_LEN];
    int status;
    struct who old = members_join(w, "scheduler", "old");
    read_key(w, before);
    remove_one(w, &old);
    rotate(w);
    int64_t left = MEMBERS_PATIENCE_MS;
    for (read_key(w, now); memcmp(before, now, sizeof now) == 0; read_key(w, now)) {
        if ((left -= 10) < 0) fail_msg("the key stays");
        (void) client_wait(w->root, 10);
    }
    struct who ada = members_join(w, "admin", "ada"); /* is in the log now */
    members_kill(w);
    members_run(w);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    members_must(w, ORLOP__METHOD__CLUSTER_SHOW, &q.base, &orlop__cluster__descriptor, &w->cluster);
    assert_int_equal(use(w, &ada, ORLOP__METHOD__TOKEN_LIST), 0);
    members_kill(w);

    auto_free char *dir = mem_printf("%s/cluster", w->state);
    assert_int_equal(seal_save_key(dir, before, NULL), 0);
    assert_int_equal(seal_save_other_keys(dir, before, 0, NULL), 0);
    members_run(w);
    assert_int_equal(waitpid(w->pid, &status, 0), w->pid);
    w->pid = 0;
    assert_true(WIFEXITED(status) && WEXITSTATUS(status) == 1);
    members_forget(&ada, false);
    members_forget(&old, false);
}

/* For the members, which each answers by itself. */
static int ask_at(const char *url, const struct who *p, struct err *ret) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    return ask_once(url, p, ORLOP__METHOD__MEMBER_LIST, &q.base, ret);
}

/* It does not know who was removed: it lets nobody in until it has heard. */
static void test_scheduler_without_a_log_lets_nobody_in(void **state) {
    struct members *w = *state;
    struct members fresh = {0};
    struct err err;
    char at[] = "127.0.0.1:7673";
    struct who ada = members_join(w, "admin", "ada"), bob = members_join(w, "viewer", "bob"),
               old = members_join(w, "scheduler", "old"), s = members_join(w, "scheduler", "s");
    snprintf(fresh.run, sizeof fresh.run, "%s/run2", w->dir);
    snprintf(fresh.state, sizeof fresh.state, "%s/state2", w->dir);
    install(w, &s, at, fresh.state);
    remove_one(w, &ada);
    remove_one(w, &old);
    members_kill(w);
    members_run(&fresh);
    fresh.cli = (struct cli){.run_dir = fresh.run, .state_dir = fresh.state};
    assert_int_equal(cli_paths(&fresh.cli), 0);
    assert_int_equal(client_try_open(&fresh.cli, MEMBERS_PATIENCE_MS, &fresh.root, &err), 0);
    assert_int_equal(ask_at("tls://127.0.0.1:7673", &ada, &err), -EAGAIN);
    assert_non_null(strstr(err.text, "has not synchronised the cluster's membership"));
    assert_int_equal(ask_at("tls://127.0.0.1:7673", &bob, &err), -EAGAIN);
    assert_int_equal(ask_at("tls://127.0.0.1:7673", &old, &err), -EAGAIN);
    uint8_t bytes[SEAL_KEY_LEN] = {1};
    Orlop__LogKey key = ORLOP__LOG_KEY__INIT;
    key.key = (ProtobufCBinaryData){sizeof bytes, bytes};
    assert_int_equal(
        ask_once("tls://127.0.0.1:7673", &old, ORLOP__METHOD__LOG_KEY, &key.base, &err), -EAGAIN);
    client_close(fresh.root);
    members_kill(&fresh);
    members_forget(&ada, false);
    members_forget(&bob, false);
    members_forget(&old, false);
    members_forget(&s, false);
}

/* A follower takes a scheduler that it does not know for one that has just joined. */
static void test_forged_scheduler_does_not_outlast_its_ca(void **state) {
    struct members *w = *state;
    struct members second = {0};
    struct who s = members_join(w, "scheduler", "s"), nobody = s;
    nobody.name = "nobody";
    struct who forged = forge(&nobody, members_look_inside(w)->cas[0]);
    run_second(w, &s, &second);
    struct client *c = dial_at("tls://127.0.0.1:7673", &forged);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    struct err err;
    begin_asking(c, ORLOP__METHOD__VERSION, &q.base, &err);
    assert_int_equal(end_asking(c, &err), -EAGAIN);
    rotate(w);
    int64_t left = MEMBERS_PATIENCE_MS;
    for (; left > 0 && bus_conn_is_up(client_conn(c)); left -= 10) (void) client_wait(c, 10);
    client_close(c);
    members_kill(&second);
    assert_true(left > 0);
    members_forget(&s, false);
    members_forget(&forged, true);
}

/* It stands still while she is removed, and finds her request beside that news, which it must write first. */
static void test_scheduler_that_is_behind_lets_nobody_in(void **state) {
    struct members *w = *state;
    struct members second = {0};
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__ImageRef image = ORLOP__IMAGE_REF__INIT;
    struct err err, other;
    struct who ada = members_join(w, "admin", "ada"), n = members_join(w, "node", "n"),
               s = members_join(w, "scheduler", "s");
    run_second(w, &s, &second);
    struct client *c = dial_at("tls://127.0.0.1:7673", &ada),
                  *node = dial_at("tls://127.0.0.1:7673", &n);
    const void *answer;
    client_set_retry_ms(c, MEMBERS_PATIENCE_MS);
    assert_int_equal(members_ask(w, c, ORLOP__METHOD__TOKEN_LIST, &q.base,
                                 &orlop__token_list_answer__descriptor, &answer, &err),
                     0);

    /* The leader would look at what the second one's machine needs, not at what this node does. */
    begin_asking(node, ORLOP__METHOD__IMAGE_FETCH, &image.base, &other);
    assert_int_equal(end_asking(node, &other), -EAGAIN);

    assert_int_equal(kill(second.pid, SIGSTOP), 0);
    begin_asking(c, ORLOP__METHOD__TOKEN_LIST, &q.base, &err);
    (void) client_wait(c, 1);
    remove_one(w, &ada);
    assert_int_equal(kill(second.pid, SIGCONT), 0);
    assert_int_not_equal(end_asking(c, &err), 0);

    client_close(c);
    client_close(node);
    members_kill(&second);
    members_forget(&ada, false);
    members_forget(&n, false);
    members_forget(&s, false);
}

/* The scheduler is lost, and a new one begins with BACKUP and `orlop init`. */
static void begin_again(struct members *w, const struct buf *backup) {
    static const struct bus_stream_ops ops = {.closed = first_answer};
    Orlop__RestoreRequest q = ORLOP__RESTORE_REQUEST__INIT;
    Orlop__ClusterInitRequest init = ORLOP__CLUSTER_INIT_REQUEST__INIT;
    Orlop__Empty none = ORLOP__EMPTY__INIT;
    struct bus_stream *stream;
    struct err err = {0};
    const void *answer;
    members_kill(w);
    snprintf(w->state, sizeof w->state, "%s/state2", w->dir);
    members_run(w);
    members_must(w, ORLOP__METHOD__APP_LIST, &none.base, &orlop__app_list_answer__descriptor,
                 &answer);
    assert_int_equal(
        bus_request_pb(client_conn(w->root), ORLOP__METHOD__RESTORE, &q.base, &ops, &err, &stream),
        0);
    assert_int_equal(bus_send(stream, backup->data, backup->len), 0);
    bus_end(stream);
    assert_int_equal(end_asking(w->root, &err), 0);
    init.address = w->cluster->members[0]->address;
    members_must(w, ORLOP__METHOD__CLUSTER_INIT, &init.base, &orlop__cluster__descriptor,
                 &w->cluster);
}

/* He has the CA's key, and comes before the members do. */
static void test_who_has_the_backup_is_nobody_after_a_restore(void **state) {
    struct members *w = *state;
    struct buf backup;
    const char *first = w->cluster->members[0]->node;
    w->keeps_key = true;
    struct who ada = members_join(w, "admin", "ada");
    struct who forged = forge(&ada, members_look_inside(w)->cas[0]);
    wait_for_key(w, first);
    members_backup(w, &backup);
    begin_again(w, &backup);
    assert_int_equal(use(w, &forged, ORLOP__METHOD__TOKEN_LIST), -EKEYREVOKED);
    assert_int_equal(use(w, &ada, ORLOP__METHOD__TOKEN_LIST), 0);

    /* The new machine has the place of the lost one, with a key of its own. */
    struct identity *own;
    auto_free char *dir = mem_printf("%s/cluster", w->state);
    wait_for_key(w, first);
    assert_int_equal(identity_load(dir, &own, NULL), 0);
    assert_memory_equal(members_look_inside(w)->principals[0]->only_key.data,
                        identity_info(own)->key, CERT_KEY_LEN);
    identity_free(own);
    buf_fini(&backup);
    members_forget(&ada, false);
    members_forget(&forged, true);
}

/* What the table in README.md says of those who may only look, and of plain nodes. */
static void test_roles_do_no_more_than_they_may(void **state) {
    static const uint32_t never[] = {ORLOP__METHOD__BACKUP,     ORLOP__METHOD__TOKEN_CREATE,
                                     ORLOP__METHOD__APP_SPEC,   ORLOP__METHOD__EXEC,
                                     ORLOP__METHOD__APP_APPLY,  ORLOP__METHOD__CA_ROTATE,
                                     ORLOP__METHOD__IMAGE_SAVE, ORLOP__METHOD__LOG_KEY,
                                     ORLOP__METHOD__RAFT,       ORLOP__METHOD__FOR_MEMBER};
    struct members *w = *state;
    struct who all[] = {members_join(w, "viewer", "v"), members_join(w, "node", "n"),
                        members_join(w, "admin", "a")};
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const void *answer;
    struct err err;
    for (size_t i = 0; i < array_len(all); i++) {
        struct client *c = members_dial(&all[i]);
        for (size_t k = i < 2 ? 0 : array_len(never) - 3; k < array_len(never);
             k++) /* the last three: schedulers alone */
            assert_int_equal(
                members_ask(w, c, never[k], &q.base, &orlop__empty__descriptor, &answer, &err),
                -EPERM);
        client_close(c);
        members_forget(&all[i], false);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_whoever_was_removed_stays_out),
        TEST(test_who_is_sent_the_log_is_demoted_first),
        TEST(test_nobody_gets_the_certificate_of_another),
        TEST(test_forged_certificate_is_good_for_nothing),
        TEST(test_scheduler_gives_no_member_a_key),
        TEST(test_upgraded_member_has_its_own_key_alone),
        TEST(test_who_has_the_backup_is_nobody_after_a_restore),
        TEST(test_tokens_end_with_their_ca),
        TEST(test_repeated_join_tells_the_logs_key_to_a_scheduler_alone),
        TEST(test_log_gets_another_key_with_the_ca),
        TEST(test_scheduler_without_a_log_lets_nobody_in),
        TEST(test_scheduler_that_is_behind_lets_nobody_in),
        TEST(test_forged_scheduler_does_not_outlast_its_ca),
        TEST(test_roles_do_no_more_than_they_may),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
