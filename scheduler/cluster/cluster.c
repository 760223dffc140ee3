// SPDX-License-Identifier: Apache-2.0
/* Who we are and who there is. The book of members is the replicated table; while the log has none,
 * as on a machine that has just joined, it is STATE/cluster/members, which follows the table. */
#include "cluster.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "bystander.h"
#include "ca.h"
#include "internal.h"
#include "proto/defaults.h"
#include "proto/identity/members.h"
#include "proto/identity/seal.h"
#include "rpc.pb-c.h"
#include "runtime/base/host.h"
#include "runtime/base/log.h"
#include "runtime/base/mem.h"
#include "runtime/base/str.h"
#include "scheduler/agents.h"
#include "scheduler/api/api.h"

enum { BOOK_BUDGET = 1 << 20, MINUTE_MS = 60 * 1000 };

const char *cluster__name(const struct cluster *c) {
    return c->identity ? identity_info(c->identity)->name : "";
}

const struct member *cluster__find(const struct cluster *c, uint64_t id, const char *node) {
    for (size_t i = 0; i < c->n_book; i++)
        if ((id && c->book[i].id == id) || (node && str_eq(c->book[i].node, node)))
            return &c->book[i];
    return NULL;
}

bool cluster__is_joining(const struct cluster *c) {
    return *c->log_dir != 0;
}

/* --- the book -------------------------------------------------------------------------------- */

const Orlop__Members *cluster_members(const struct cluster *c, struct arena *a) {
    Orlop__Members *m = arena_alloc(a, sizeof *m);
    Orlop__Member *all = arena_alloc(a, (c->n_book + 1) * sizeof *all);
    Orlop__Member **list = arena_alloc(a, (c->n_book + 1) * sizeof *list);
    if (!m || !all || !list) return NULL;
    orlop__members__init(m);
    for (size_t i = 0; i < c->n_book; i++) {
        orlop__member__init(&all[i]);
        all[i].id = c->book[i].id;
        all[i].node = (char *) (uintptr_t) c->book[i].node;
        all[i].address = (char *) (uintptr_t) c->book[i].address;
        list[i] = &all[i];
    }
    m->idx = c->book_idx;
    m->members = list;
    m->n_members = c->n_book;
    struct store_view v = {0};
    if (c->sched->store) store_look(c->sched->store, &v);
    const struct member *leader = v.leader ? cluster__find(c, v.leader, NULL) : NULL;
    if (leader) m->leader = (char *) (uintptr_t) leader->node;
    return m;
}

static void save_book(const struct cluster *c) {
    struct arena a;
    struct err err = {0};
    arena_init(&a, BOOK_BUDGET);
    const Orlop__Members *m = cluster_members(c, &a);
    if (!m || members_save(c->dir, m, &err) < 0)
        log_warn("cluster.members", "error=\"%s\"", m ? err.text : "no memory");
    arena_fini(&a);
}

static void add_to_book(struct cluster *c, const Orlop__Member *m) {
    if (c->n_book == STATE_MEMBERS_MAX) return;
    struct member *b = &c->book[c->n_book++];
    *b = (struct member){.id = m->id};
    snprintf(b->node, sizeof b->node, "%s", m->node);
    snprintf(b->address, sizeof b->address, "%s", m->address);
}

void cluster__take_members(struct cluster *c, const Orlop__Members *m) {
    c->n_book = 0;
    c->book_idx = m->idx;
    for (size_t i = 0; i < m->n_members; i++) add_to_book(c, m->members[i]);
}

static void load_book(struct cluster *c) {
    struct arena a;
    const Orlop__Members *m;
    struct err err = {0};
    arena_init(&a, BOOK_BUDGET);
    int r = members_load(c->dir, &a, &m, &err);
    if (r == 0 && m->idx >= c->book_idx) cluster__take_members(c, m);
    if (r < 0 && r != -ENOENT) log_warn("cluster.members", "error=\"%s\"", err.text);
    arena_fini(&a);
}

void cluster__follow_table(struct cluster *c) {
    const struct state *s = &c->sched->state;
    if (!s->n_members || s->members_idx <= c->book_idx) return;
    memcpy(c->book, s->members, sizeof c->book);
    c->n_book = s->n_members;
    c->book_idx = s->members_idx;
    save_book(c);
    peers_sync(c);
    agents_tell_members(c->sched->agents);
}

static void on_turn(struct sched_waiter *w) {
    struct cluster *c = container_of(w, struct cluster, waiter);
    copies_look(&c->copies);
    if (!c->identity || c->closing) return;
    cluster__follow_table(c);
    peers_follow(c);
    members_turn(c);
    ca_turn(c);
}

/* Of a machine that was demoted the agent gets a node's certificate: the next process is a bystander. */
static void on_minute(uv_timer_t *t) {
    struct cluster *c = t->data;
    if (bystander_is(&c->sched->paths))
        (void) kill(getpid(), SIGTERM);
    else
        ca_turn(c);
}

bool cluster_lacks_copy(struct cluster *c, const char *digest, char text[static ERR_TEXT_MAX]) {
    return copies_lack(&c->copies, digest, text);
}

/* --- life ------------------------------------------------------------------------------------ */

static int open_port(struct cluster *c, struct err *err) {
    char url[32];
    const struct member *self = cluster__find(c, 0, cluster__name(c));
    if (!self || !*self->address) return 0;
    snprintf(c->address, sizeof c->address, "%s", self->address);
    if (c->listener) return 0;
    char host[HOST_MAX];
    const char *colon;
    uint32_t port = DEFAULT_PORT;
    struct host_ip ip;
    host_of(self->address, host, &colon);
    if (*colon && str_to_u32(colon + 1, 65535, &port) < 0)
        return err_say(err, -EINVAL, "%s is no address of a scheduler", self->address);
    bool v6 = host_to_ip(host, &ip) && host_is_v6(&ip);
    snprintf(url, sizeof url, "tls://%s:%u", v6 ? "[::]" : "0.0.0.0", port);
    return bus_listen(c->sched->bus, url, &api_conn_ops, c->sched, &c->listener, err);
}

int cluster_load(struct cluster *c, struct err *err) {
    struct identity *id;
    int r = identity_load(c->dir, &id, err);
    if (r == -ENOENT) return 0;
    if (r == 0) r = bus_set_identity(c->sched->bus, id, err);
    if (r < 0) return r;
    identity_free(c->identity);
    c->identity = id;
    if (identity_info(id)->role != ROLE_SCHEDULER) return 0;
    (void) uv_timer_start(&c->minute, on_minute, MINUTE_MS, MINUTE_MS); /* has a callback */
    load_book(c);
    r = open_port(c, err);
    if (r == 0) peers_sync(c);
    return r;
}

/* A member of several reads its log only once another one leads: who has lost the key is to know before. */
static int expect_key(const struct cluster *c, struct err *err) {
    bool member = c->identity && identity_info(c->identity)->role == ROLE_SCHEDULER;
    int r = member && c->sched->seal ? seal_expect_key(c->sched->seal, err) : 0;
    return r < 0 ? err_wrap(err, r, "read the log") : 0;
}

int cluster_new(struct sched *s, struct cluster **ret, struct err *err) {
    struct cluster *c = mem_zalloc(sizeof *c);
    if (!c) return err_set(err, -ENOMEM, "look at the cluster");
    c->sched = s;
    paths_state(&s->paths, "cluster", c->dir);
    uv_timer_init(s->loop, &c->beat);
    uv_timer_init(s->loop, &c->minute);
    c->beat.data = c->minute.data = c;
    copies_init(&c->copies, s);
    c->waiter.turn = on_turn;
    sched_add_waiter(s, &c->waiter);
    *ret = c;
    int r = cluster_load(c, err);
    return r < 0 ? r : expect_key(c, err);
}

void cluster_close(struct cluster *c) {
    if (c->closing) return;
    c->closing = true;
    sched_drop_waiter(&c->waiter);
    copies_close(&c->copies);
    spread_close(&c->spread);
    peers_close(c);
    uv_close((uv_handle_t *) &c->beat, NULL);
    uv_close((uv_handle_t *) &c->minute, NULL);
}

void cluster_free(struct cluster *c) {
    if (!c) return;
    copies_fini(&c->copies);
    identity_free(c->identity);
    pace_fini(&c->renewals);
    mem_free(c);
}

bool cluster_joins(struct cluster *c, const char *dir, void (*done)(void *ctx), void *ctx) {
    const struct member *self = cluster__find(c, 0, cluster__name(c));
    bool scheduler = c->identity && identity_info(c->identity)->role == ROLE_SCHEDULER;
    if (!scheduler || !self || self->id || c->n_book < 2) return false;
    snprintf(c->log_dir, sizeof c->log_dir, "%s", dir);
    c->joined = done;
    c->joined_ctx = ctx;
    peers_sync(c);
    return true;
}

/* --- what schedulers ask each other ---------------------------------------------------------- */

/* A number is believed only to whom the book has under the name of its certificate. */
void cluster_raft(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__RaftOpen *open = (const void *) req;
    const struct cluster *c = s->cluster;
    const char *name = bus_conn_peer(bus_stream_conn(stream)).name;
    const struct member *m = cluster__find(c, 0, name);
    if (!c->sched->store)
        bus_fail(stream, -EAGAIN, "the scheduler is starting");
    else if (m && m->id == open->from)
        store_accept(c->sched->store, m->id, stream);
    else if (open->from < c->sched->state.next_member)
        bus_fail(stream, -EKEYREVOKED, "%s is no scheduler of this cluster any more", name);
    else
        bus_fail(stream, -EAGAIN, "%s is not known here yet", name);
}
