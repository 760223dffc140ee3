// SPDX-License-Identifier: Apache-2.0
#include "backlog.h"

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum {
    FRAME_HEAD = 5,
    BACKLOG_BYTES =
        2 << 20, /* in base64; dropping a quarter at once leaves at least 1 MiB of output */
    ENDED_MAX = 256,
    ENDED_BYTES = 8 << 20,
    ENDED_MS = 60000,
};

void backlog_init(struct buf *b) {
    buf_init(b, BACKLOG_BYTES + 1);
}

static size_t frame_length(const char *frame) {
    size_t len = 0;
    for (size_t i = 1; i < FRAME_HEAD; i++) len = len << 8 | (uint8_t) frame[i];
    return FRAME_HEAD + len;
}

void backlog_add(struct buf *b, const struct buf *frames) {
    size_t dropped = 0;
    while (b->len + frames->len > BACKLOG_BYTES && dropped < BACKLOG_BYTES / 4 && dropped < b->len)
        dropped += frame_length(b->data + dropped);
    if (dropped) buf_consume(b, dropped);
    if (frames->len) buf_add(b, frames->data, frames->len);
}

/* --- ended commands --- */

static struct ended {
    pid_t pid;
    char *tag;
    int64_t until_ms;
    struct buf frames;
} ended[ENDED_MAX];
static size_t first, end, bytes; /* FIRST and END only grow */

static void drop_oldest(void) {
    struct ended *e = &ended[first++ % ENDED_MAX];
    bytes -= e->frames.len;
    buf_fini(&e->frames);
    mem_free(e->tag);
}

static void drop_expired(void) {
    while (first < end && ended[first % ENDED_MAX].until_ms < clock_mono_ms()) drop_oldest();
}

void backlog_keep_ended(pid_t pid, const char *tag, struct buf *b) {
    drop_expired();
    while (first < end && (end - first == ENDED_MAX || bytes + b->len > ENDED_BYTES)) drop_oldest();
    ended[end++ % ENDED_MAX] = (struct ended){pid, mem_strdup(tag), clock_mono_ms() + ENDED_MS, *b};
    bytes += b->len;
    backlog_init(b);
}

pid_t backlog_find_ended(pid_t pid, const char *tag, struct buf *to) {
    drop_expired();
    for (size_t i = end; i-- > first;) {
        const struct ended *e = &ended[i % ENDED_MAX];
        if (*tag ? !e->tag || !str_eq(tag, e->tag) : pid != e->pid) continue;
        buf_add(to, e->frames.data, e->frames.len);
        return e->pid;
    }
    return 0;
}
