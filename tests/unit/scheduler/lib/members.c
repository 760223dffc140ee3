// SPDX-License-Identifier: Apache-2.0
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "members.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/upgrade.h"
#include "scheduler/raft/snapshot_frame.h"

enum { BACKUP_HEAD = 16 };

const char members_url[] = "tls://127.0.0.1:7671";

/* --- requests -------------------------------------------------------------------------------- */

int members_ask(struct members *w, struct client *c, uint32_t method, const ProtobufCMessage *q,
                const ProtobufCMessageDescriptor *d, void *ret, struct err *err) {
    void *answer = NULL;
    *err = (struct err){0};
    int r = client_try_decode(c, method, q, d, &w->arena, &answer, err);
    if (r == 0) memcpy(ret, &answer, sizeof answer);
    return r;
}

void members_must(struct members *w, uint32_t method, const ProtobufCMessage *q,
                  const ProtobufCMessageDescriptor *d, void *ret) {
    struct err err;
    if (members_ask(w, w->root, method, q, d, ret, &err) < 0)
        fail_msg("method %u: %s", method, err.text);
}

struct identity *members_identity(const struct who *p) {
    struct identity *id;
    struct err err = {0};
    if (identity_new(p->cas, p->cert, p->key, &id, &err) < 0) fail_msg("%s", err.text);
    return id;
}

struct client *members_dial(const struct who *p) {
    struct identity *id = members_identity(p);
    struct client *c;
    struct err err = {0};
    if (client_dial(members_url, id, MEMBERS_PATIENCE_MS, &c, &err) < 0)
        fail_msg("dial: %s", err.text);
    identity_free(id);
    return c;
}

/* There is one, for those of role "tenant". */

static void make_tenant(struct members *w) {
    Orlop__TenantSetRequest q = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    Orlop__RequestId id;
    const void *answer;
    client_request_id(w->root, &id);
    t.name = "acme";
    q.request = &id;
    q.wanted = &t;
    q.create = true;
    members_must(w, ORLOP__METHOD__TENANT_SET, &q.base, &orlop__write_answer__descriptor, &answer);
}

/* Whose it is says who asks, not the request. */
static void make_token(struct members *w, const Orlop__TokenCreateRequest *q,
                       const char *of_tenant) {
    Orlop__ForTenant m = ORLOP__FOR_TENANT__INIT;
    const void *answer;
    auto_free uint8_t *body = pb_pack(&q->base, &m.body.len);
    m.tenant = of_tenant;
    m.method = ORLOP__METHOD__TOKEN_CREATE;
    m.body.data = body;
    members_must(w, of_tenant ? ORLOP__METHOD__FOR_TENANT : m.method,
                 of_tenant ? &m.base : &q->base, &orlop__write_answer__descriptor, &answer);
}

struct token members_token(struct members *w, const char *role) {
    struct token t;
    struct err err = {0};
    uint8_t hash[TOKEN_HASH_LEN];
    bool of_tenant = str_starts(role, "tenant");
    Orlop__RequestId id;
    Orlop__TokenCreateRequest q = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    assert_int_equal(token_generate_secret(&t, &err), 0);
    token_hash(t.secret, hash);
    if (of_tenant) make_tenant(w);
    client_request_id(w->root, &id);
    q.request = &id;
    q.role = !of_tenant ? role : str_eq(role, "tenant") ? "admin" : "viewer";
    q.hash = (ProtobufCBinaryData){sizeof hash, hash};
    q.ttl_ms = 3600000;
    make_token(w, &q, of_tenant ? "acme" : NULL);
    return t;
}

int members_try_join(struct members *w, struct token *t, const char *key, const char *name,
                     const Orlop__JoinAnswer **ret, struct err *err) {
    struct identity *pinned;
    struct client *c;
    Orlop__JoinRequest j = ORLOP__JOIN_REQUEST__INIT;
    char *csr = NULL;
    assert_int_equal(cert_create_csr(key, &csr, err), 0);
    j.request = csr;
    j.state_version = STATE_VERSION_NEWEST;
    assert_int_equal(identity_new_pinned(w->cluster->pin.data, &pinned, err), 0);
    assert_int_equal(client_dial(members_url, pinned, MEMBERS_PATIENCE_MS, &c, err), 0);
    identity_free(pinned);
    j.secret = (ProtobufCBinaryData){sizeof t->secret, t->secret};
    j.name = name;
    j.keeps_key = w->keeps_key;
    int r =
        members_ask(w, c, ORLOP__METHOD__JOIN, &j.base, &orlop__join_answer__descriptor, ret, err);
    client_close(c);
    mem_free(csr);
    return r;
}

struct who members_join(struct members *w, const char *role, const char *name) {
    struct who me = {0};
    struct token t = members_token(w, role);
    struct err err = {0};
    const Orlop__JoinAnswer *in = NULL;
    assert_int_equal(cert_new_key(&me.key, &err), 0);
    if (members_try_join(w, &t, me.key, name, &in, &err) < 0) fail_msg("join: %s", err.text);
    ensure(in);
    me.name = in->name;
    me.cert = str_writable(in->cert);
    me.cas = str_writable(in->cas);
    return me;
}

void members_forget(struct who *p, bool forged) {
    cert_wipe_and_free_key(p->key);
    if (forged) mem_free(str_writable(p->cert));
}

static int take_part(void *ctx, const uint8_t *data, size_t len) {
    return buf_add(ctx, data, len);
}

void members_backup(struct members *w, struct buf *ret) {
    struct err err = {0};
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    buf_init(ret, 1 << 20);
    assert_int_equal(client_stream(w->root, ORLOP__METHOD__BACKUP, &q.base, take_part, ret, &err),
                     0);
}

const Orlop__Snapshot *members_look_inside(struct members *w) {
    struct buf b;
    members_backup(w, &b);
    size_t head = BACKUP_HEAD + sizeof(struct snapshot_frame);
    const void *m = arena_unpack(&w->arena, &orlop__snapshot__descriptor,
                                 (const uint8_t *) b.data + head, b.len - head);
    assert_non_null(m);
    buf_fini(&b);
    return m;
}

/* --- the world ------------------------------------------------------------------------------- */

/* Once: what dials has threads, which stay where they were begun. */
static bool own_loopback(void) {
    static bool done;
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    if (done) return true;
    if (geteuid() != 0 || unshare(CLONE_NEWNET) < 0) return false;
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return done = ioctl(fd, SIOCSIFFLAGS, &lo) == 0;
}

void members_add_address(const char *ip) {
    struct ifreq lo = {.ifr_name = "lo:1"};
    struct sockaddr_in a = {.sin_family = AF_INET};
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(inet_pton(AF_INET, ip, &a.sin_addr), 1);
    memcpy(&lo.ifr_addr, &a, sizeof a);
    assert_int_equal(ioctl(fd, SIOCSIFADDR, &lo), 0);
}

void members_run(struct members *w) {
    w->pid = fork();
    if (w->pid) return;
    (void) prctl(PR_SET_PDEATHSIG, SIGKILL); /* also when a check has failed */
    execl(SCHEDULER_PROGRAM, "scheduler", "--run-dir", w->run, "--state-dir", w->state, NULL);
    _exit(127);
}

void members_kill(struct members *w) {
    if (!w->pid) return;
    kill(w->pid, SIGKILL);
    waitpid(w->pid, NULL, 0);
    w->pid = 0;
}

int members_setup(void **state) {
    static struct members w;
    struct err err = {0};
    char dir[] = "/tmp/orlop-test-lockout-XXXXXX";
    Orlop__ClusterInitRequest init = ORLOP__CLUSTER_INIT_REQUEST__INIT;
    w = (struct members){0};
    if (!own_loopback()) skip();
    assert_non_null(mkdtemp(dir));
    snprintf(w.dir, sizeof w.dir, "%s", dir);
    snprintf(w.run, sizeof w.run, "%s/run", dir);
    snprintf(w.state, sizeof w.state, "%s/state", dir);
    arena_init(&w.arena, 64 << 20);
    members_run(&w);
    w.cli = (struct cli){.run_dir = w.run, .state_dir = w.state};
    assert_int_equal(cli_paths(&w.cli), 0);
    assert_int_equal(client_try_open(&w.cli, MEMBERS_PATIENCE_MS, &w.root, &err), 0);
    client_set_retry_ms(w.root, MEMBERS_PATIENCE_MS);
    init.address = "127.0.0.1:7671";
    members_must(&w, ORLOP__METHOD__CLUSTER_INIT, &init.base, &orlop__cluster__descriptor,
                 &w.cluster);
    *state = &w;
    return 0;
}

int members_teardown(void **state) {
    struct members *w = *state;
    client_close(w->root);
    members_kill(w);
    arena_fini(&w->arena);
    return fd_remove_tree(AT_FDCWD, w->dir);
}
