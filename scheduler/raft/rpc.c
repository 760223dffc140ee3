// SPDX-License-Identifier: Apache-2.0
#include "rpc.h"

#include <errno.h>
#include <string.h>

#include "conf.h"
#include "proto/base/mem.h"

enum { WORD = 8, HEAD_BUDGET = 8 << 20, PAYLOAD_MIN = 4096 };

/* --- encoding -------------------------------------------------------------------------------- */

int rpc_pack(Orlop__RaftMessage *m, struct rpc_out *ret) {
    size_t n = orlop__raft_message__get_packed_size(m);
    if (n > RPC_HEAD_MAX) return -EMSGSIZE;
    uint8_t *head = mem_alloc(RPC_PREFIX + n);
    if (!head) return -ENOMEM;
    for (unsigned i = 0; i < RPC_PREFIX; i++) head[i] = (uint8_t) (n >> (24 - 8 * i));
    orlop__raft_message__pack(m, head + RPC_PREFIX);
    *ret = (struct rpc_out){
        .head = head, .head_len = RPC_PREFIX + n, .size = RPC_PREFIX + n + m->payload};
    return 0;
}

/* Each encoder gets a copy of the message, which it points at a body on its own stack. */
static int encode_append(const struct raft_append_entries *a, Orlop__RaftMessage m,
                         struct rpc_out *ret) {
    Orlop__RaftAppend b = ORLOP__RAFT_APPEND__INIT;
    auto_free uint64_t *terms = mem_array(a->n_entries + 1, sizeof *terms);
    auto_free uint32_t *types = mem_array(a->n_entries + 1, sizeof *types);
    auto_free uint32_t *sizes = mem_array(a->n_entries + 1, sizeof *sizes);
    if (!terms || !types || !sizes) return -ENOMEM;
    for (unsigned i = 0; i < a->n_entries; i++) {
        terms[i] = a->entries[i].term;
        types[i] = a->entries[i].type;
        sizes[i] = (uint32_t) a->entries[i].buf.len;
        m.payload += a->entries[i].buf.len;
    }
    b.prev_index = a->prev_log_index;
    b.prev_term = a->prev_log_term;
    b.commit = a->leader_commit;
    b.terms = terms;
    b.types = types;
    b.sizes = sizes;
    b.n_terms = b.n_types = b.n_sizes = a->n_entries;
    m.term = a->term;
    m.what_case = ORLOP__RAFT_MESSAGE__WHAT_APPEND;
    m.append = &b;
    int r = rpc_pack(&m, ret);
    if (r < 0) return r;
    ret->entries = a->entries;
    ret->n_entries = a->n_entries;
    return 0;
}

static int encode_snapshot(const struct raft_install_snapshot *a, Orlop__RaftMessage m,
                           struct rpc_out *ret) {
    Orlop__RaftSnapshot b = ORLOP__RAFT_SNAPSHOT__INIT;
    Orlop__RaftServer servers[RPC_SERVERS_MAX], *list[RPC_SERVERS_MAX];
    if (a->conf.n > RPC_SERVERS_MAX || a->data.len > RPC_PAYLOAD_MAX) return -EMSGSIZE;
    for (unsigned i = 0; i < a->conf.n; i++) {
        orlop__raft_server__init(&servers[i]);
        servers[i].id = a->conf.servers[i].id;
        servers[i].role = (uint32_t) a->conf.servers[i].role;
        list[i] = &servers[i];
    }
    b.last_index = a->last_index;
    b.last_term = a->last_term;
    b.conf_index = a->conf_index;
    b.servers = list;
    b.n_servers = a->conf.n;
    m.term = a->term;
    m.payload = a->data.len;
    m.what_case = ORLOP__RAFT_MESSAGE__WHAT_SNAPSHOT;
    m.snapshot = &b;
    int r = rpc_pack(&m, ret);
    if (r == 0) ret->snapshot = a->data;
    return r;
}

static int encode_append_response(const struct raft_append_entries_result *a,
                                  const struct libraft_extra *extra, Orlop__RaftMessage m,
                                  struct rpc_out *ret) {
    Orlop__RaftAppended b = ORLOP__RAFT_APPENDED__INIT;
    b.rejected = a->rejected;
    b.last_index = a->last_log_index;
    b.features = extra->features;
    b.capacity = extra->capacity;
    m.term = a->term;
    m.what_case = ORLOP__RAFT_MESSAGE__WHAT_APPENDED;
    m.appended = &b;
    return rpc_pack(&m, ret);
}

static int encode_vote(const struct raft_request_vote *a, Orlop__RaftMessage m,
                       struct rpc_out *ret) {
    Orlop__RaftVote b = ORLOP__RAFT_VOTE__INIT;
    b.candidate = a->candidate_id;
    b.last_index = a->last_log_index;
    b.last_term = a->last_log_term;
    b.disrupt_leader = a->disrupt_leader;
    b.pre_vote = a->pre_vote;
    m.term = a->term;
    m.what_case = ORLOP__RAFT_MESSAGE__WHAT_VOTE;
    m.vote = &b;
    return rpc_pack(&m, ret);
}

static int encode_vote_response(const struct raft_request_vote_result *a,
                                const struct libraft_extra *extra, Orlop__RaftMessage m,
                                struct rpc_out *ret) {
    Orlop__RaftVoted b = ORLOP__RAFT_VOTED__INIT;
    b.granted = a->vote_granted;
    b.pre_vote = extra->pre_vote;
    b.features = extra->features;
    b.capacity = extra->capacity;
    m.term = a->term;
    m.what_case = ORLOP__RAFT_MESSAGE__WHAT_VOTED;
    m.voted = &b;
    return rpc_pack(&m, ret);
}

static int encode_timeout(const struct raft_timeout_now *a, Orlop__RaftMessage m,
                          struct rpc_out *ret) {
    Orlop__RaftTimeoutNow b = ORLOP__RAFT_TIMEOUT_NOW__INIT;
    b.last_index = a->last_log_index;
    b.last_term = a->last_log_term;
    m.term = a->term;
    m.what_case = ORLOP__RAFT_MESSAGE__WHAT_TIMEOUT_NOW;
    m.timeout_now = &b;
    return rpc_pack(&m, ret);
}

int rpc_encode(const struct raft_message *a, struct rpc_out *ret) {
    Orlop__RaftMessage m = ORLOP__RAFT_MESSAGE__INIT;
    struct libraft_extra extra = libraft_extra(a);
    m.version = extra.version;
    switch ((int) a->type) {
    case RPC_APPEND:
        return encode_append(&a->append_entries, m, ret);
    case RPC_APPENDED:
        return encode_append_response(&a->append_entries_result, &extra, m, ret);
    case RPC_VOTE:
        return encode_vote(&a->request_vote, m, ret);
    case RPC_VOTED:
        return encode_vote_response(&a->request_vote_result, &extra, m, ret);
    case RPC_SNAPSHOT:
        return encode_snapshot(&a->install_snapshot, m, ret);
    case RPC_TIMEOUT_NOW:
        return encode_timeout(&a->timeout_now, m, ret);
    default:
        return -ENOTSUP;
    }
}

/* Piece 0 is the head, then come the entries, or the snapshot. */
static bool current_output_segment(const struct rpc_out *o, const uint8_t **p, size_t *n) {
    if (o->piece == 0) {
        *p = o->head;
        *n = o->head_len;
    } else if (o->piece <= o->n_entries) {
        *p = o->entries[o->piece - 1].buf.base;
        *n = o->entries[o->piece - 1].buf.len;
    } else {
        *p = o->snapshot.base;
        *n = o->snapshot.len;
        return o->piece == 1 && o->snapshot.base;
    }
    return true;
}

size_t rpc_copy_encoded_bytes(struct rpc_out *o, uint8_t *to, size_t n) {
    size_t done = 0, size;
    const uint8_t *p;
    while (done < n && current_output_segment(o, &p, &size)) {
        size_t n_copy = size - o->at < n - done ? size - o->at : n - done;
        if (n_copy) memcpy(to + done, p + o->at, n_copy);
        done += n_copy;
        o->at += n_copy;
        if (o->at < size) break;
        o->piece++;
        o->at = 0;
    }
    return done;
}

void rpc_out_fini(struct rpc_out *o) {
    mem_free(o->head);
    *o = (struct rpc_out){0};
}

/* --- decoding -------------------------------------------------------------------------------- */

void rpc_in_init(struct rpc_in *in) {
    *in = (struct rpc_in){0};
    arena_init(&in->arena, HEAD_BUDGET);
}

void rpc_in_fini(struct rpc_in *in) {
    mem_free(in->head);
    raft_free(in->payload);
    arena_fini(&in->arena);
    rpc_in_init(in);
}

/* Checks what C-Raft assumes. Both its entries and Orlop's are multiples of 8 bytes long. */
static bool append_ok(const Orlop__RaftMessage *m) {
    const Orlop__RaftAppend *a = m->append;
    uint64_t sum = 0;
    if (a->n_terms > RPC_ENTRIES_MAX || a->n_types != a->n_terms || a->n_sizes != a->n_terms)
        return false;
    for (size_t i = 0; i < a->n_terms; i++) {
        bool known = a->types[i] >= RAFT_COMMAND && a->types[i] <= RAFT_CHANGE;
        if (!known || a->terms[i] == 0 || a->sizes[i] == 0 || a->sizes[i] % WORD) return false;
        sum += a->sizes[i];
    }
    return sum == m->payload && (a->prev_index == 0) == (a->prev_term == 0);
}

static bool snapshot_ok(const Orlop__RaftMessage *m) {
    const Orlop__RaftSnapshot *s = m->snapshot;
    if (s->n_servers == 0 || s->n_servers > RPC_SERVERS_MAX || m->payload == 0) return false;
    for (size_t i = 0; i < s->n_servers; i++) {
        if (s->servers[i]->id == 0 || s->servers[i]->role > RAFT_SPARE) return false;
        for (size_t k = 0; k < i; k++)
            if (s->servers[k]->id == s->servers[i]->id) return false;
    }
    return s->last_index && s->last_term && s->conf_index && s->conf_index <= s->last_index;
}

static bool message_ok(const Orlop__RaftMessage *m) {
    if (m->payload > RPC_PAYLOAD_MAX) return false;
    if (m->what_case == ORLOP__RAFT_MESSAGE__WHAT_APPEND) return m->term && append_ok(m);
    if (m->what_case == ORLOP__RAFT_MESSAGE__WHAT_SNAPSHOT) return m->term && snapshot_ok(m);
    return m->payload == 0;
}

static void copy_input(const uint8_t **data, size_t *len, uint8_t *to, size_t *have, size_t want) {
    size_t n = want - *have < *len ? want - *have : *len;
    if (n) memcpy(to + *have, *data, n);
    *have += n;
    *data += n;
    *len -= n;
}

static int alloc_header_buffer(struct rpc_in *in) {
    const uint8_t *p = in->prefix;
    in->head_size = (size_t) p[0] << 24 | (size_t) p[1] << 16 | (size_t) p[2] << 8 | p[3];
    if (in->head_size > RPC_HEAD_MAX) return -EMSGSIZE;
    in->head = mem_alloc(in->head_size + 1);
    return in->head ? 0 : -ENOMEM;
}

static int parse_header_bytes(struct rpc_in *in, const uint8_t **data, size_t *len) {
    copy_input(data, len, in->prefix, &in->prefix_len, RPC_PREFIX);
    if (in->prefix_len < RPC_PREFIX) return 0;
    int r = in->head ? 0 : alloc_header_buffer(in);
    if (r < 0) return r;
    copy_input(data, len, in->head, &in->head_len, in->head_size);
    if (in->head_len < in->head_size) return 0;
    in->message =
        arena_unpack(&in->arena, &orlop__raft_message__descriptor, in->head, in->head_len);
    return in->message && message_ok(in->message) ? 0 : -EBADMSG;
}

static int grow_payload_buffer(struct rpc_in *in, size_t want) {
    size_t cap = in->payload_cap ? in->payload_cap : PAYLOAD_MIN;
    while (cap < want) cap *= 2;
    if (cap > in->message->payload) cap = in->message->payload;
    if (cap <= in->payload_cap) return 0;
    uint8_t *p = raft_realloc(in->payload, cap);
    if (!p) return -ENOMEM;
    in->payload = p;
    in->payload_cap = cap;
    return 0;
}

int rpc_feed_input(struct rpc_in *in, const uint8_t **data, size_t *len) {
    if (!in->message) {
        int r = parse_header_bytes(in, data, len);
        if (r < 0 || !in->message) return r;
    }
    size_t left = in->message->payload - in->payload_len;
    size_t n = left < *len ? left : *len;
    if (n && grow_payload_buffer(in, in->payload_len + n) < 0) return -ENOMEM;
    copy_input(data, len, in->payload, &in->payload_len, in->payload_len + n);
    return in->payload_len == in->message->payload;
}

void rpc_clamp_commit_index(struct raft_append_entries *a) {
    raft_index last = a->prev_log_index + a->n_entries;
    if (a->leader_commit > last) a->leader_commit = last;
}

/* All entries lie in one batch, which C-Raft frees as a whole. */
static int decode_append(struct rpc_in *in, struct raft_append_entries *ret) {
    const Orlop__RaftAppend *a = in->message->append;
    *ret = (struct raft_append_entries){.term = in->message->term,
                                        .prev_log_index = a->prev_index,
                                        .prev_log_term = a->prev_term,
                                        .leader_commit = a->commit};
    ret->n_entries = (unsigned) a->n_terms;
    rpc_clamp_commit_index(ret);
    if (a->n_terms == 0) return 0;
    ret->entries = raft_calloc(a->n_terms, sizeof *ret->entries);
    if (!ret->entries) return -ENOMEM;
    uint8_t *at = in->payload;
    for (size_t i = 0; i < a->n_terms; i++) {
        ret->entries[i] = (struct raft_entry){.term = a->terms[i],
                                              .type = (unsigned short) a->types[i],
                                              .buf = {at, a->sizes[i]},
                                              .batch = in->payload};
        at += a->sizes[i];
    }
    in->payload = NULL;
    return 0;
}

static int decode_snapshot(struct rpc_in *in, struct raft_install_snapshot *ret) {
    const Orlop__RaftSnapshot *a = in->message->snapshot;
    *ret = (struct raft_install_snapshot){.term = in->message->term,
                                          .last_index = a->last_index,
                                          .last_term = a->last_term,
                                          .conf_index = a->conf_index};
    raft_configuration_init(&ret->conf);
    for (size_t i = 0; i < a->n_servers; i++) {
        if (conf_add(&ret->conf, a->servers[i]->id, (int) a->servers[i]->role) == 0) continue;
        raft_configuration_close(&ret->conf);
        return -ENOMEM;
    }
    ret->data = (struct raft_buffer){in->payload, in->payload_len};
    in->payload = NULL;
    return 0;
}

static void decode_without_payload(const Orlop__RaftMessage *m, struct raft_message *ret) {
    struct libraft_extra extra = {.version = m->version};
    if (m->what_case == ORLOP__RAFT_MESSAGE__WHAT_APPENDED) {
        ret->type = RPC_APPENDED;
        ret->append_entries_result =
            (struct raft_append_entries_result){.term = m->term,
                                                .rejected = m->appended->rejected,
                                                .last_log_index = m->appended->last_index};
        extra.features = m->appended->features;
        extra.capacity = m->appended->capacity;
    } else if (m->what_case == ORLOP__RAFT_MESSAGE__WHAT_VOTE) {
        ret->type = RPC_VOTE;
        ret->request_vote = (struct raft_request_vote){.term = m->term,
                                                       .candidate_id = m->vote->candidate,
                                                       .last_log_index = m->vote->last_index,
                                                       .last_log_term = m->vote->last_term,
                                                       .disrupt_leader = m->vote->disrupt_leader,
                                                       .pre_vote = m->vote->pre_vote};
    } else if (m->what_case == ORLOP__RAFT_MESSAGE__WHAT_VOTED) {
        ret->type = RPC_VOTED;
        ret->request_vote_result =
            (struct raft_request_vote_result){.term = m->term, .vote_granted = m->voted->granted};
        extra.features = m->voted->features;
        extra.capacity = m->voted->capacity;
        extra.pre_vote = m->voted->pre_vote;
    } else {
        ret->type = RPC_TIMEOUT_NOW;
        ret->timeout_now = (struct raft_timeout_now){.term = m->term,
                                                     .last_log_index = m->timeout_now->last_index,
                                                     .last_log_term = m->timeout_now->last_term};
    }
    libraft_set_extra(ret, &extra);
}

int rpc_decode(struct rpc_in *in, uint64_t from, const char *address, struct raft_message *ret) {
    const Orlop__RaftMessage *m = in->message;
    *ret = (struct raft_message){.server_id = from, .server_address = address};
    switch (m->what_case) {
    case ORLOP__RAFT_MESSAGE__WHAT_APPEND:
        ret->type = RPC_APPEND;
        return decode_append(in, &ret->append_entries);
    case ORLOP__RAFT_MESSAGE__WHAT_SNAPSHOT:
        ret->type = RPC_SNAPSHOT;
        return decode_snapshot(in, &ret->install_snapshot);
    case ORLOP__RAFT_MESSAGE__WHAT_APPENDED:
    case ORLOP__RAFT_MESSAGE__WHAT_VOTE:
    case ORLOP__RAFT_MESSAGE__WHAT_VOTED:
    case ORLOP__RAFT_MESSAGE__WHAT_TIMEOUT_NOW:
        decode_without_payload(m, ret);
        return 0;
    case ORLOP__RAFT_MESSAGE__WHAT__NOT_SET:
    case ORLOP__RAFT_MESSAGE__WHAT_CONFIRM:
    case ORLOP__RAFT_MESSAGE__WHAT_CONFIRMED:
    case _ORLOP__RAFT_MESSAGE__WHAT__CASE_IS_INT_SIZE:
        break;
    }
    return -ENOMSG;
}

void rpc_free(struct raft_message *m) {
    if ((int) m->type == RPC_APPEND && m->append_entries.n_entries) {
        raft_free(m->append_entries.entries[0].batch);
        raft_free(m->append_entries.entries);
    }
    if ((int) m->type == RPC_SNAPSHOT) {
        raft_configuration_close(&m->install_snapshot.conf);
        raft_free(m->install_snapshot.data.base);
    }
}

void rpc_drop_entries(struct raft_message *m) {
    rpc_free(m);
    m->append_entries.entries = NULL;
    m->append_entries.n_entries = 0;
    rpc_clamp_commit_index(&m->append_entries);
}
