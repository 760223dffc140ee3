// SPDX-License-Identifier: Apache-2.0
/* Little-endian: {u8 1, u64 n, n times {u64 id, NUL-terminated address, u8 role}, zero padding to a word}. */
#include "conf.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/vec.h"

enum { FORMAT = 1 };

struct cursor {
    const uint8_t *at;
    size_t left;
};

static bool read_bytes(struct cursor *c, void *ret, size_t n) {
    if (c->left < n) return false;
    memcpy(ret, c->at, n);
    c->at += n;
    c->left -= n;
    return true;
}

static int read_server(struct cursor *c, struct raft_configuration *conf) {
    uint64_t id;
    uint8_t role;
    if (!read_bytes(c, &id, sizeof id)) return -EBADMSG;
    const char *address = (const char *) c->at;
    size_t len = strnlen(address, c->left);
    if (len == c->left) return -EBADMSG;
    c->at += len + 1;
    c->left -= len + 1;
    if (!read_bytes(c, &role, sizeof role)) return -EBADMSG;
    int r = raft_configuration_add(conf, id, address, role);
    return r == 0 ? 0 : r == RAFT_NOMEM ? -ENOMEM : -EBADMSG;
}

int conf_decode(const struct raft_buffer *from, struct raft_configuration *ret) {
    struct cursor c = {from->base, from->len};
    uint8_t format;
    uint64_t n;
    raft_configuration_init(ret);
    if (!read_bytes(&c, &format, sizeof format) || format != FORMAT ||
        !read_bytes(&c, &n, sizeof n))
        return -EBADMSG;
    int r = 0;
    for (uint64_t i = 0; r == 0 && i < n; i++) r = read_server(&c, ret);
    if (r < 0) raft_configuration_close(ret);
    return r;
}

struct conf_address conf_address(uint64_t id) {
    struct conf_address a;
    snprintf(a.text, sizeof a.text, "%" PRIu64, id);
    return a;
}

int conf_add(struct raft_configuration *conf, uint64_t id, int role) {
    return raft_configuration_add(conf, id, conf_address(id).text, role);
}

int conf_copy(const struct raft_configuration *from, struct raft_configuration *ret) {
    raft_configuration_init(ret);
    for (unsigned i = 0; i < from->n; i++) {
        if (conf_add(ret, from->servers[i].id, from->servers[i].role) == 0) continue;
        raft_configuration_close(ret);
        return -ENOMEM;
    }
    return 0;
}

/* --- configuration history ------------------------------------------------------------------- */

static void drop_changes_from(struct conf_history *h, uint64_t index) {
    while (h->n && h->v[h->n - 1].index >= index) {
        raft_configuration_close(&h->v[--h->n].conf);
        h->changed = true;
    }
}

/* Takes ownership of CONF, even on failure. */
static int add_change(struct conf_history *h, uint64_t index, struct raft_configuration *conf) {
    if (vec_push(h, (struct conf_change){index, *conf}) < 0) {
        raft_configuration_close(conf);
        return -ENOMEM;
    }
    h->changed = true;
    return 0;
}

int conf_record_entries(struct conf_history *h, uint64_t first, const struct raft_entry *entries,
                        size_t n) {
    int r = 0;
    drop_changes_from(h, first);
    for (size_t i = 0; r == 0 && i < n; i++) {
        struct raft_configuration conf;
        if (entries[i].type != RAFT_CHANGE) continue;
        r = conf_decode(&entries[i].buf, &conf);
        if (r == 0) r = add_change(h, first + i, &conf);
    }
    return r;
}

int conf_reset_from_snapshot(struct conf_history *h, const struct raft_snapshot *s) {
    struct raft_configuration conf;
    drop_changes_from(h, 0);
    int r = conf_copy(&s->configuration, &conf);
    return r < 0 ? r : add_change(h, s->configuration_index, &conf);
}

const struct conf_change *conf_at(const struct conf_history *h, uint64_t index) {
    size_t n = h->n;
    while (n && h->v[n - 1].index > index) n--;
    return n ? &h->v[n - 1] : NULL;
}

void conf_forget_before(struct conf_history *h, uint64_t index) {
    while (h->n > 1 && h->v[1].index <= index) {
        raft_configuration_close(&h->v[0].conf);
        memmove(h->v, h->v + 1, --h->n * sizeof *h->v);
    }
}

void conf_history_fini(struct conf_history *h) {
    drop_changes_from(h, 0);
    mem_free(h->v);
    *h = (struct conf_history){0};
}
