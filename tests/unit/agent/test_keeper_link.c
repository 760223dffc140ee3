// SPDX-License-Identifier: Apache-2.0
/* The agent's end of keeper.sock, and a keeper that is this test. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "agent/core/keeper_client.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "proto/model/limits.h"

static struct {
    char dir[64];
    uv_loop_t loop;
    uv_timer_t turn;
    struct klink *link;
    int listener, keeper;
    int signal;      /* of the last request; 0: it was none */
    char listed[64]; /* tasks of each list that came: "a b. " */
} t;

static void on_listed(void *, Orlop__SandboxEntry *const *entries, size_t n) {
    for (size_t i = 0; i < n; i++) strncat(t.listed, entries[i]->task, 8);
    strncat(t.listed, ".", 2);
}

static void on_lost(void *, const struct err *why) {
    fail_msg("%s", why->text);
}

static const struct klink_ops ops = {.listed = on_listed, .lost = on_lost};

static void on_turn(uv_timer_t *) {
}

static int set_up(void **) {
    char path[96];
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    memset(&t, 0, sizeof t);
    snprintf(t.dir, sizeof t.dir, "/tmp/orlop-link-XXXXXX");
    if (!mkdtemp(t.dir)) return -1;
    snprintf(path, sizeof path, "%s/keeper.sock", t.dir);
    memcpy(a.sun_path, path, strlen(path) + 1);
    t.keeper = -1;
    t.listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (bind(t.listener, (struct sockaddr *) &a, sizeof a) < 0 || listen(t.listener, 1) < 0)
        return -1;
    uv_loop_init(&t.loop);
    uv_timer_init(&t.loop, &t.turn);
    uv_timer_start(&t.turn, on_turn, 1, 1);
    return klink_new(&t.loop, path, &ops, NULL, &t.link);
}

static int tear_down(void **) {
    klink_close(t.link);
    uv_close((uv_handle_t *) &t.turn, NULL);
    uv_run(&t.loop, UV_RUN_DEFAULT);
    fd_close(&t.keeper);
    fd_close(&t.listener);
    return uv_loop_close(&t.loop) < 0 ? -1 : fd_remove_tree(AT_FDCWD, t.dir);
}

/* Turns the loop; the test's time limit ends what never comes. */
#define UNTIL(what)                                                                                \
    while (!(what)) uv_run(&t.loop, UV_RUN_ONCE)

/* The id of the next request. */
static uint64_t asked(void) {
    uint8_t packet[1024];
    ssize_t n;
    UNTIL(t.keeper >= 0 || (t.keeper = accept4(t.listener, NULL, NULL, SOCK_NONBLOCK)) >= 0);
    UNTIL((n = recv(t.keeper, packet, sizeof packet, 0)) > 0);
    Orlop__KeeperRequest *m = orlop__keeper_request__unpack(NULL, (size_t) n, packet);
    assert_non_null(m);
    uint64_t id = m->id;
    t.signal = m->what_case == ORLOP__KEEPER_REQUEST__WHAT_SIGNAL ? m->signal->signal : 0;
    orlop__keeper_request__free_unpacked(m, NULL);
    return id;
}

static void answer(uint64_t id, const char *task, bool more) {
    Orlop__KeeperMessage m = ORLOP__KEEPER_MESSAGE__INIT;
    Orlop__SandboxList list = ORLOP__SANDBOX_LIST__INIT;
    Orlop__SandboxEntry entry = ORLOP__SANDBOX_ENTRY__INIT, *entries[] = {&entry};
    size_t n;
    entry.task = task;
    list.entries = entries;
    list.n_entries = 1;
    list.more = more;
    m.id = id;
    m.what_case = ORLOP__KEEPER_MESSAGE__WHAT_LISTED;
    m.listed = &list;
    auto_free uint8_t *packet = pb_pack(&m.base, &n);
    assert_int_equal(send(t.keeper, packet, n, 0), n);
}

/* Half a list would end the tasks of the other half. */
static void test_a_list_is_whole_whoever_asks_meanwhile(void **) {
    uint64_t first = asked();
    answer(first, "a", true);
    for (int i = 0; i < 3; i++) uv_run(&t.loop, UV_RUN_ONCE);
    assert_int_equal(klink_list(t.link), 0);
    uint64_t second = asked();
    answer(first, "b", false);
    answer(second, "a", true);
    answer(second, "b", false);
    UNTIL(strchr(t.listed, 'a'));
    assert_string_equal(t.listed, "ab.");
}

static void done(uint64_t id) {
    Orlop__KeeperMessage m = ORLOP__KEEPER_MESSAGE__INIT;
    Orlop__KeeperEmpty empty = ORLOP__KEEPER_EMPTY__INIT;
    size_t n;
    m.id = id;
    m.what_case = ORLOP__KEEPER_MESSAGE__WHAT_DONE;
    m.done = &empty;
    auto_free uint8_t *packet = pb_pack(&m.base, &n);
    assert_int_equal(send(t.keeper, packet, n, 0), n);
}

static void test_a_clients_signals_keep_nobody_waiting(void **) {
    static const int come[] = {SIGUSR1, SIGUSR1, SIGSTOP, SIGCONT};
    (void) asked();
    for (int i = 0; i < 2 * KLINK_QUEUE_MAX; i++)
        assert_int_equal(klink_exec_signal(t.link, 7, i % 2 ? SIGCONT : SIGUSR1), 0);
    assert_int_equal(klink_exec_signal(t.link, 7, SIGSTOP), 0);
    assert_int_equal(klink_exec_signal(t.link, 7, SIGCONT), 0);
    for (int i = 0; i < 2; i++)
        assert_int_equal(klink_pass_signal(t.link, "1.1.1", 1, 1, SIGINT), 0);
    assert_int_equal(klink_signal(t.link, "1.1.2", 1, 1, SIGTERM), 0);
    uint64_t id = asked();
    assert_int_equal(t.signal, come[0]);
    (void) asked();
    assert_int_equal(t.signal, SIGINT);
    (void) asked();
    assert_int_equal(t.signal, SIGTERM);
    for (size_t i = 1; i < array_len(come); i++) {
        done(id);
        id = asked();
        assert_int_equal(t.signal, come[i]);
    }
}

/* Nobody would ask again. */
static void test_a_task_is_closed_however_many_wait(void **) {
    static const struct klink_exec_ops nobody = {0};
    Orlop__KeeperExec e = ORLOP__KEEPER_EXEC__INIT;
    uint64_t id;
    answer(asked(), "a", false);
    UNTIL(*t.listed);
    while (klink_exec(t.link, &e, NULL, 0, &nobody, NULL, &id) == 0) continue;
    assert_int_equal(klink_signal(t.link, "1.1.2", 1, 1, SIGTERM), 0);
    assert_int_equal(klink_close_task(t.link, "1.1.2"), 0);
}

static void on_closed(void *ctx, int status, int, const struct err *err) {
    (void) err;
    *(int *) ctx = status;
}

static void test_what_waited_and_cannot_be_sent_is_answered(void **) {
    static const struct klink_exec_ops hears = {.closed = on_closed};
    static char word[LIMIT_PACKET_BYTES + 1];
    Orlop__KeeperExec e = ORLOP__KEEPER_EXEC__INIT;
    uint64_t id;
    int status = 0;
    answer(asked(), "a", false);
    UNTIL(*t.listed);
    e.apparmor = memset(word, 'x', sizeof word - 1);
    /* It is refused at once until the socket is full. */
    while (klink_exec(t.link, &e, NULL, 0, &hears, &status, &id) == -EMSGSIZE)
        assert_int_equal(klink_signal(t.link, "1.1.2", 1, 1, SIGTERM), 0);
    assert_int_equal(klink_signal(t.link, "1.1.2", 1, 1, SIGKILL), 0);
    while (t.signal != SIGKILL) (void) asked();
    assert_int_equal(status, -EMSGSIZE);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_list_is_whole_whoever_asks_meanwhile, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_clients_signals_keep_nobody_waiting, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_task_is_closed_however_many_wait, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_what_waited_and_cannot_be_sent_is_answered, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
