// SPDX-License-Identifier: Apache-2.0
#include "lockout_rig.h"

#include <fcntl.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/members.h"

int use(struct members *w, const struct who *p, uint32_t method) {
    const ProtobufCMessageDescriptor *d =
        method == ORLOP__METHOD__TOKEN_LIST ? &orlop__token_list_answer__descriptor
        : method == ORLOP__METHOD__APP_LIST ? &orlop__app_list_answer__descriptor
                                            : &orlop__member_list_answer__descriptor;
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    struct client *c = members_dial(p);
    struct err err;
    void *answer;
    int r = members_ask(w, c, method, &q.base, d, &answer, &err);
    client_close(c);
    return r;
}

int renew(struct members *w, const struct who *p, const char *name, struct who *ret) {
    Orlop__RenewRequest q = ORLOP__RENEW_REQUEST__INIT;
    struct client *c = members_dial(p);
    const Orlop__RenewAnswer *m = NULL;
    struct err err;
    ret->key = mem_strdup(p->key);
    char *csr = NULL;
    assert_int_equal(cert_create_csr(ret->key, &csr, &err), 0);
    q.request = csr;
    if (name) q.name = name;
    int r = members_ask(w, c, ORLOP__METHOD__RENEW, &q.base, &orlop__renew_answer__descriptor, &m,
                        &err);
    client_close(c);
    mem_free(csr);
    ret->name = p->name;
    if (r == 0) {
        ret->cert = str_writable(m->cert);
        ret->cas = str_writable(m->cas);
    } else {
        cert_wipe_and_free_key(ret->key);
        ret->key = NULL;
    }
    return r;
}

bool keeps_key(struct members *w, const char *name) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__Cluster *m;
    members_must(w, ORLOP__METHOD__CLUSTER_SHOW, &q.base, &orlop__cluster__descriptor, &m);
    for (size_t i = 0; i < m->n_principals; i++)
        if (str_eq(m->principals[i]->name, name)) return m->principals[i]->keeps_key;
    return false;
}

void read_key(const struct members *w, uint8_t ret[static SEAL_KEY_LEN]) {
    auto_free char *path = mem_printf("%s/cluster/key", w->state), *text = NULL;
    size_t n;
    assert_int_equal(fd_read_file(AT_FDCWD, path, SEAL_KEY_LEN, &text, &n), 0);
    assert_int_equal(n, SEAL_KEY_LEN);
    memcpy(ret, text, n);
}

void first_answer(void *ctx, struct bus_stream *, const struct err *err) {
    struct err *ret = ctx;
    *ret = *err;
    if (!ret->code) ret->code = 1;
}

int ask_once(const char *url, const struct who *p, uint32_t method, const ProtobufCMessage *q,
             struct err *ret) {
    static const struct bus_stream_ops ops = {.closed = first_answer};
    struct identity *id = members_identity(p);
    struct bus_stream *stream;
    struct client *c;
    *ret = (struct err){0};
    assert_int_equal(client_dial(url, id, MEMBERS_PATIENCE_MS, &c, ret), 0);
    identity_free(id);
    assert_int_equal(bus_request_pb(client_conn(c), method, q, &ops, ret, &stream), 0);
    while (!ret->code) client_run_once(c);
    client_close(c);
    return ret->code == 1 ? 0 : ret->code;
}

void install(const struct members *w, const struct who *p, char *at, const char *state) {
    Orlop__Member self = ORLOP__MEMBER__INIT, *all[] = {w->cluster->members[0], &self};
    Orlop__Members m = ORLOP__MEMBERS__INIT;
    uint8_t key[SEAL_KEY_LEN];
    auto_free char *dir = mem_printf("%s/cluster", state);
    self.node = p->name;
    self.address = at;
    m.members = all;
    m.n_members = array_len(all);
    read_key(w, key);
    assert_int_equal(identity_save(dir, p->cas, p->cert, p->key, NULL), 0);
    assert_int_equal(seal_save_key(dir, key, NULL), 0);
    assert_int_equal(members_save(dir, &m, NULL), 0);
}

static bool is_heard(struct members *w, const char *node) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__MemberListAnswer *m;
    members_must(w, ORLOP__METHOD__MEMBER_LIST, &q.base, &orlop__member_list_answer__descriptor,
                 &m);
    for (size_t i = 0; i < m->n_members; i++)
        if (str_eq(m->members[i]->member->node, node)) return m->members[i]->heard;
    return false;
}

void begin_asking(struct client *c, uint32_t method, const ProtobufCMessage *q, struct err *ret) {
    static const struct bus_stream_ops ops = {.closed = first_answer};
    struct bus_stream *stream;
    *ret = (struct err){0};
    assert_int_equal(bus_request_pb(client_conn(c), method, q, &ops, ret, &stream), 0);
    bus_end(stream);
}

int end_asking(struct client *c, const struct err *answer) {
    while (!answer->code) client_run_once(c);
    return answer->code == 1 ? 0 : answer->code;
}

struct client *dial_at(const char *url, const struct who *p) {
    struct identity *id = members_identity(p);
    struct client *c;
    struct err err = {0};
    assert_int_equal(client_dial(url, id, MEMBERS_PATIENCE_MS, &c, &err), 0);
    identity_free(id);
    return c;
}

void run_second(struct members *w, const struct who *s, struct members *second) {
    char at[] = "127.0.0.1:7673";
    snprintf(second->run, sizeof second->run, "%s/run2", w->dir);
    snprintf(second->state, sizeof second->state, "%s/state2", w->dir);
    install(w, s, at, second->state);
    members_run(second);
    for (int64_t left = MEMBERS_PATIENCE_MS; !is_heard(w, s->name); left -= 10) {
        if (left < 0) fail_msg("the second scheduler does not come");
        (void) client_wait(w->root, 10);
    }
}
