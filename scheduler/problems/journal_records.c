// SPDX-License-Identifier: Apache-2.0
#include "journal_records.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "proto/codec/sanitize.h"

static void clear(struct map *records) {
    void *m;
    for (size_t i = 0; map_next(records, &i, NULL, &m);) mem_free(m);
    map_fini(records);
}

void journal_records_drop_staged(struct journal_records *r) {
    clear(&r->staged);
}

void journal_records_fini(struct journal_records *r) {
    clear(&r->staged);
    clear(&r->logged);
}

static int put(struct map *records, const char *key, ProtobufCBinaryData value) {
    const size_t key_size = strlen(key) + 1;
    Orlop__JournalRecord *m = mem_alloc(sizeof *m + key_size + value.len);
    if (!m) return -ENOMEM;
    orlop__journal_record__init(m);
    m->key = memcpy(m + 1, key, key_size);
    m->value = (ProtobufCBinaryData){.len = value.len,
                                     .data = (uint8_t *) str_writable(m->key) + key_size};
    if (value.len) memcpy(m->value.data, value.data, value.len);

    void *old = map_get(records, key);
    const int r = map_set(records, m->key, m);
    mem_free(r < 0 ? m : old);
    return r;
}

/* A missing record has the empty value. */
static bool has_value(const Orlop__JournalRecord *m, ProtobufCBinaryData value) {
    if (!m || !value.len) return (m ? m->value.len : 0) == value.len;
    return m->value.len == value.len && memcmp(m->value.data, value.data, value.len) == 0;
}

int journal_records_stage(struct journal_records *r, const char *key,
                          const ProtobufCMessage *value) {
    size_t len = 0;
    auto_free uint8_t *data = value ? pb_pack(value, &len) : NULL;
    if (value && !data) return -ENOMEM;
    if (value)
        (void) sanitize_strings(value->descriptor, data,
                                len); /* truncation can split a character */

    /* A staged value may be on its way into the log, so a return to the logged one has to be written too. */
    const ProtobufCBinaryData packed = {.len = len, .data = data};
    const bool is_unchanged =
        !map_get(&r->staged, key) && has_value(map_get(&r->logged, key), packed);
    return is_unchanged ? 0 : put(&r->staged, key, packed);
}

int journal_records_apply(struct journal_records *r, const Orlop__JournalRecord *m) {
    if (has_value(map_get(&r->staged, m->key), m->value)) mem_free(map_del(&r->staged, m->key));
    if (m->value.len) return put(&r->logged, m->key, m->value);
    mem_free(map_del(&r->logged, m->key));
    return 0;
}

size_t journal_records_list(const struct map *from, Orlop__JournalRecord **to, size_t max) {
    size_t n = 0;
    void *m;
    for (size_t i = 0; n < max && map_next(from, &i, NULL, &m);) to[n++] = m;
    return n;
}
