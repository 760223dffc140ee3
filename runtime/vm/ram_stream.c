// SPDX-License-Identifier: Apache-2.0
#include "ram_stream.h"

#include <errno.h>
#include <string.h>

enum { SECTION_PART = 2, SECTION_END = 3, SECTION_FOOTER = 0x7e, SECTION_MARK_BYTES = 5 };
enum {
    FLAG_ZERO = 0x02,
    FLAG_BLOCK_LIST = 0x04,
    FLAG_PAGE = 0x08,
    FLAG_END_OF_SECTION = 0x10,
    FLAG_SAME_BLOCK = 0x20,
    FLAG_FLUSH = 0x200,
    FLAGS = RAM_STREAM_PAGE - 1,
    WORD = 8,
};

static uint64_t big_endian(const uint8_t *data, size_t n) {
    uint64_t value = 0;
    for (size_t i = 0; i < n; i++) value = value << 8 | data[i];
    return value;
}

/* Everything up to the first record of the section "ram", whose ID precedes its name. */
static ssize_t read_head(struct ram_stream *s, const uint8_t *data, size_t len) {
    static const uint8_t name[] = {3, 'r', 'a', 'm', 0, 0,
                                   0, 0,   0,   0,   0, 4}; /* instance 0, version 4 */
    const uint8_t *at =
        memmem(data, len < RAM_STREAM_PAGE ? len : RAM_STREAM_PAGE, name, sizeof name);
    if (!at) return len < RAM_STREAM_PAGE ? 0 : -EBADMSG;
    if (at - data < SECTION_MARK_BYTES) return -EBADMSG;
    s->section = (uint32_t) big_endian(at - sizeof s->section, sizeof s->section);
    s->state = RAM_STREAM_RECORDS;
    return at + sizeof name - data;
}

/* Each block has a name, a length and, with `x-ignore-shared`, an address. */
static ssize_t read_block_list(const uint8_t *data, size_t len, uint64_t total_bytes) {
    size_t at = WORD;
    while (total_bytes) {
        const size_t end = at + 1 + (at < len ? data[at] : 0) + 2 * (size_t) WORD;
        if (end > RAM_STREAM_ITEM_MAX) return -EBADMSG;
        if (end > len) return 0;
        const uint64_t bytes = big_endian(data + end - 2 * (size_t) WORD, WORD);
        if (bytes > total_bytes) return -EBADMSG;
        total_bytes -= bytes;
        at = end;
    }
    return (ssize_t) at;
}

static ssize_t read_page(struct ram_stream *s, const uint8_t *data, size_t len, uint64_t word,
                         struct ram_item *ret) {
    const bool has_name = !(word & FLAG_SAME_BLOCK), is_zero = word & FLAG_ZERO;
    const size_t name_len = has_name && len > WORD ? data[WORD] : 0;
    const size_t end = (size_t) WORD + has_name + name_len + (is_zero ? 1 : RAM_STREAM_PAGE);
    if (end > len) return 0;
    if (has_name)
        s->in_guest_memory = name_len == strlen(RAM_STREAM_BLOCK) &&
                             memcmp(data + WORD + 1, RAM_STREAM_BLOCK, name_len) == 0;
    if (!s->in_guest_memory) return (ssize_t) end;

    ret->kind = is_zero ? RAM_ITEM_ZERO_PAGE : RAM_ITEM_PAGE;
    ret->offset = word & ~(uint64_t) FLAGS;
    const bool fits =
        ret->offset < s->memory_bytes && s->memory_bytes - ret->offset >= RAM_STREAM_PAGE;
    return fits && !(is_zero && data[end - 1]) ? (ssize_t) end : -EBADMSG;
}

static ssize_t read_record(struct ram_stream *s, const uint8_t *data, size_t len,
                           struct ram_item *ret) {
    if (len < WORD) return 0;
    const uint64_t word = big_endian(data, WORD);
    switch (word & FLAGS & ~(uint64_t) FLAG_SAME_BLOCK) {
    case FLAG_BLOCK_LIST:
        return read_block_list(data, len, word & ~(uint64_t) FLAGS);
    case FLAG_ZERO:
    case FLAG_PAGE:
        return read_page(s, data, len, word, ret);
    case FLAG_END_OF_SECTION:
        s->state = s->has_ended ? RAM_STREAM_DEVICES : RAM_STREAM_BETWEEN;
        return WORD;
    case FLAG_FLUSH:
        return WORD;
    default:
        return -EBADMSG;
    }
}

/* No other device of these machines is saved in several parts. */
static ssize_t read_section_mark(struct ram_stream *s, const uint8_t *data, size_t len) {
    if (len < SECTION_MARK_BYTES) return 0;
    if (big_endian(data + 1, sizeof s->section) != s->section) return -EBADMSG;
    if (*data == SECTION_FOOTER) return SECTION_MARK_BYTES;
    if (*data != SECTION_PART && *data != SECTION_END) return -EBADMSG;
    s->has_ended = *data == SECTION_END;
    s->state = RAM_STREAM_RECORDS;
    return SECTION_MARK_BYTES;
}

ssize_t ram_stream_next(struct ram_stream *s, const uint8_t *data, size_t len,
                        struct ram_item *ret) {
    *ret = (struct ram_item){RAM_ITEM_STATE, 0};
    if (!len) return 0;
    if (s->state == RAM_STREAM_HEAD) return read_head(s, data, len);
    if (s->state == RAM_STREAM_RECORDS) return read_record(s, data, len, ret);
    return s->state == RAM_STREAM_BETWEEN ? read_section_mark(s, data, len) : (ssize_t) len;
}
