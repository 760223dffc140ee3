// SPDX-License-Identifier: Apache-2.0
#include "endpoints.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum kind { GONE, SET, NEW, NEXT };
enum { HEAD_BYTES = 5, NEW_BYTES = 3 };

/* Increments the number at the end of ID. Returns false, possibly clobbering ID, if there is none
 * or it would not fit. */
static bool increment_id(char id[static ENDPOINTS_ID_MAX]) {
    size_t len = strlen(id), i = len;
    while (i && id[i - 1] == '9') id[--i] = '0';
    if (i && id[i - 1] >= '0' && id[i - 1] < '9') {
        id[i - 1]++;
        return true;
    }
    if (i == len || len + 1 == ENDPOINTS_ID_MAX) return false;
    id[i] = '1';
    id[len] = '0';
    id[len + 1] = '\0';
    return true;
}

/* --- writing --------------------------------------------------------------------------------- */

static void write_record_header(struct buf *to, enum kind kind, const Orlop__Endpoint *e) {
    uint8_t head[HEAD_BYTES] = {
        (uint8_t) (kind << 2 | (e->leaving ? 2 : 0) | (e->serving ? 1 : 0))};
    for (size_t i = 0; i < 4; i++) head[1 + i] = (uint8_t) (e->address >> 8 * i);
    (void) buf_add(to, head, sizeof head);
}

void endpoints_encode_removed(struct endpoints_writer *w, uint32_t address) {
    write_record_header(w->to, GONE, &(Orlop__Endpoint){.address = address});
}

void endpoints_encode_updated(struct endpoints_writer *w, const Orlop__Endpoint *e) {
    write_record_header(w->to, SET, e);
}

void endpoints_encode_added(struct endpoints_writer *w, const Orlop__Endpoint *e) {
    size_t len = strlen(e->task);
    ensure(len < ENDPOINTS_ID_MAX && e->slot <= UINT16_MAX);
    bool next = e->slot == w->slot + 1 && increment_id(w->task) && str_eq(w->task, e->task);
    write_record_header(w->to, next ? NEXT : NEW, e);
    w->slot = e->slot;
    if (next) return;
    const uint8_t more[NEW_BYTES] = {(uint8_t) e->slot, (uint8_t) (e->slot >> 8), (uint8_t) len};
    (void) buf_add(w->to, more, sizeof more);
    (void) buf_add(w->to, e->task, len);
    memcpy(w->task, e->task, len + 1);
}

/* --- reading --------------------------------------------------------------------------------- */

struct reader {
    const uint8_t *at;
    size_t left;
    enum kind kind; /* this and the fields below describe the last record */
    bool serving, leaving;
    uint32_t address, slot;
    char task[ENDPOINTS_ID_MAX];
};

static const uint8_t *consume_bytes(struct reader *r, size_t n) {
    if (r->left < n) return NULL;
    r->left -= n;
    r->at += n;
    return r->at - n;
}

static bool read_slot_and_task_id(struct reader *r) {
    const uint8_t *more = consume_bytes(r, NEW_BYTES),
                  *id = more ? consume_bytes(r, more[2]) : NULL;
    if (!id || more[2] >= ENDPOINTS_ID_MAX) return false;
    r->slot = more[0] | (uint32_t) more[1] << 8;
    memcpy(r->task, id, more[2]);
    r->task[more[2]] = '\0';
    return strlen(r->task) == more[2] && str_is_utf8(r->task, more[2]);
}

/* Returns 1 for a record, 0 at the end, or -EBADMSG. */
static int read_record(struct reader *r) {
    if (!r->left) return 0;
    const uint8_t *head = consume_bytes(r, HEAD_BYTES);
    if (!head || *head >> 2 > NEXT) return -EBADMSG;
    r->kind = (enum kind)(*head >> 2);
    r->leaving = *head & 2;
    r->serving = *head & 1;
    r->address = 0;
    for (size_t i = 0; i < 4; i++) r->address |= (uint32_t) head[1 + i] << 8 * i;
    r->slot += r->kind == NEXT;
    bool good =
        r->kind == NEW ? read_slot_and_task_id(r) : r->kind != NEXT || increment_id(r->task);
    return good ? 1 : -EBADMSG;
}

int endpoints_check(ProtobufCBinaryData changes) {
    struct reader r = {.at = changes.data, .left = changes.len};
    int e;
    do e = read_record(&r);
    while (e > 0);
    return e;
}

/* Endpoints in insertion order, with a hash table by address. A removed one has no task. */
struct table {
    Orlop__Endpoint *all;
    size_t n, mask;
    uint32_t *places; /* 1 + the index in `all`; 0: free */
};

static uint32_t *find_hash_bucket(const struct table *t, uint32_t address) {
    size_t i = (size_t) (address * UINT64_C(0x9e3779b97f4a7c15) >> 32) & t->mask;
    while (t->places[i] && t->all[t->places[i] - 1].address != address) i = (i + 1) & t->mask;
    return &t->places[i];
}

static Orlop__Endpoint *insert_endpoint(struct table *t, uint32_t address) {
    Orlop__Endpoint *e = &t->all[t->n];
    orlop__endpoint__init(e);
    e->address = address;
    *find_hash_bucket(t, address) = (uint32_t) ++t->n;
    return e;
}

static int apply_record(struct table *t, const struct reader *r, struct arena *a) {
    uint32_t place = *find_hash_bucket(t, r->address);
    Orlop__Endpoint *e = place ? &t->all[place - 1] : NULL;
    if (e && r->kind != SET) e->task = NULL;
    if (r->kind >= NEW) {
        e = insert_endpoint(t, r->address);
        e->slot = r->slot;
        e->task = arena_strdup(a, r->task);
        if (!e->task) return -ENOMEM;
    }
    if (e) e->serving = r->serving;
    if (e) e->leaving = r->leaving;
    return 0;
}

int endpoints_apply_changes(const Orlop__ViewService *old, const Orlop__ViewService *s,
                            struct arena *a, Orlop__ViewService *ret) {
    *ret = *s;
    if (!s->keeps_endpoints && !s->endpoint_changes.len) return 0;
    size_t kept = old && s->keeps_endpoints ? old->n_endpoints : 0;
    size_t most = kept + s->endpoint_changes.len / HEAD_BYTES + 1, cap = 2;
    while (cap < 2 * most) cap *= 2;
    struct table t = {.all = arena_alloc(a, most * sizeof *t.all),
                      .mask = cap - 1,
                      .places = arena_alloc(a, cap * sizeof *t.places)};
    ret->endpoints = arena_alloc(a, most * sizeof *ret->endpoints);
    if (!t.all || !t.places || !ret->endpoints) return -ENOMEM;
    for (size_t i = 0; i < kept; i++)
        *insert_endpoint(&t, old->endpoints[i]->address) = *old->endpoints[i];
    struct reader r = {.at = s->endpoint_changes.data, .left = s->endpoint_changes.len};
    int e = 0;
    while (!e && (e = read_record(&r)) > 0) e = apply_record(&t, &r, a);
    ret->n_endpoints = 0;
    for (size_t i = 0; i < t.n; i++)
        if (t.all[i].task) ret->endpoints[ret->n_endpoints++] = &t.all[i];
    ret->keeps_endpoints = false;
    ret->endpoint_changes = (ProtobufCBinaryData){0};
    return e;
}
