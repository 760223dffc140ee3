// SPDX-License-Identifier: Apache-2.0
#include "agent/logs/message.h"

#include <endian.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/timestamp.h"

enum {
    PRIORITY_ERROR = 3,
    PRIORITY_INFO = 6,
    APP_NAME_MAX = 48, /* RFC 5424 6 */
    MSGID_MAX = 32,
    FIELD_MAX = 128, /* other header fields, and values of structured data */
    FACILITY_DAEMON = 3,
    SECOND_NS = 1000000000,
};

struct out {
    char *data;
    size_t len, size;
};

/* Each field and the text have a limit, and the buffers are larger than their sum. */
static void put(struct out *o, const void *data, size_t len) {
    ensure(len <= o->size - o->len);
    memcpy(o->data + o->len, data, len);
    o->len += len;
}

printf_like(2, 3) static void print(struct out *o, const char *fmt, ...) {
    va_list args;
    va_start(args, fmt);
    int n = vsnprintf(o->data + o->len, o->size - o->len, fmt, args);
    va_end(args);
    ensure(n >= 0 && (size_t) n < o->size - o->len);
    o->len += (size_t) n;
}

static size_t piece_within(const char *text, size_t len, size_t max) {
    if (len <= max) return len;
    size_t n = max;
    while (n > max - 4 && ((unsigned char) text[n] & 0xc0) == 0x80) n--;
    return n;
}

size_t log_message_piece(const char *text, size_t len) {
    return piece_within(text, len, LOG_MESSAGE_TEXT_MAX);
}

/* ---- syslog ---- */

static const char *local_time(int64_t unix_ns, char buf[static TIMESTAMP_MAX]) {
    /* RFC 3164 4.1.2: no zone, the local one is meant */
    return timestamp_local(unix_ns / SECOND_NS, "%b %e %H:%M:%S", buf);
}

/* Many a receiver takes a NUL for the end of a message, and what comes behind it for another one,
 * with whatever head the container gave it. */
static void put_text(struct out *o, const struct log_message *m) {
    char *at = o->data + o->len, *end = at + m->len;
    put(o, m->text, m->len);
    while ((at = memchr(at, 0, (size_t) (end - at)))) *at = ' ';
}

static void syslog_message(const struct log_message_from *f, const struct log_message *m,
                           struct out *o) {
    char when[TIMESTAMP_MAX];
    int64_t t = m->time_unix_ns;
    print(o, "<%d>", f->facility * 8 + (m->error ? PRIORITY_ERROR : PRIORITY_INFO));
    if (f->format == LOGGING_LOCAL)
        print(o, "%s %s[%d]: ", local_time(t, when), f->tag, f->pid);
    else if (f->format == LOGGING_RFC3164)
        print(o, "%s %s %s[%d]: ", local_time(t, when), f->host, f->tag, f->pid);
    else
        print(o, "1 %s %s %.*s %d %.*s - ",
              timestamp_of_ns(t, f->format == LOGGING_RFC5424MICRO ? 6 : 0, when), f->host,
              APP_NAME_MAX, f->tag, f->pid, MSGID_MAX, f->tag);
    put_text(o, m);
    if (f->stream) put(o, "\n", 1);
}

/* ---- the cluster's syslog server ---- */

/* A header field is printable ASCII without spaces, or "-" if it is empty. */
static void put_header_field(struct out *o, const char *value, size_t max) {
    if (!*value) value = "-";
    for (size_t i = 0; value[i] && i < max; i++)
        put(o, value[i] > ' ' && value[i] <= '~' ? &value[i] : "_", 1);
    put(o, " ", 1);
}

/* RFC 5424 6.3.3 */
static void put_parameter(struct out *o, const char *name, const char *value) {
    const size_t len = piece_within(value, strlen(value), FIELD_MAX);
    put(o, " ", 1);
    put(o, name, strlen(name));
    put(o, "=\"", 2);
    for (size_t i = 0; i < len; i++) {
        if (value[i] == '"' || value[i] == '\\' || value[i] == ']') put(o, "\\", 1);
        put(o, &value[i], 1);
    }
    put(o, "\"", 1);
}

static void put_structured_header(struct out *o, const struct log_origin *from,
                                  const struct log_message *m) {
    char when[TIMESTAMP_MAX];
    print(o, "<%d>1 %s ", FACILITY_DAEMON * 8 + (m->error ? PRIORITY_ERROR : PRIORITY_INFO),
          timestamp_of_ns(m->time_unix_ns, 6, when));
    put_header_field(o, from->node, FIELD_MAX);
    put_header_field(o, from->container, APP_NAME_MAX);
    put_header_field(o, from->task, FIELD_MAX);

    /* Orlop has no enterprise number of its own. RFC 5612 reserves this one, so it collides with no vendor's. */
    print(o, "%s [orlop@32473", m->error ? "stderr" : "stdout");
    put_parameter(o, "app", from->app);
    put_parameter(o, "service", from->service);
    print(o, " revision=\"%llu\"", (unsigned long long) from->revision);
    put_parameter(o, "container", from->container);
    if (*from->tenant) put_parameter(o, "tenant", from->tenant);
    put(o, "] ", 2);
}

void log_message_add_frames(const struct log_origin *from, const struct log_message *m,
                            struct buf *out) {
    char frame[LOG_FRAME_MAX];
    struct out o = {.data = frame, .size = sizeof frame};
    put_structured_header(&o, from, m);
    const size_t header_len = o.len;

    size_t at = 0;
    do {
        struct log_message piece = {.text = m->text + at};
        piece.len = piece_within(piece.text, m->len - at, LOG_FRAME_TEXT_MAX);
        o.len = header_len;
        put_text(&o, &piece);
        buf_printf(out, "%zu ", o.len);
        buf_add(out, frame, o.len);
        at += piece.len;
    } while (at < m->len);
}

/* ---- the journal ---- */

/* A value with a newline in it has its length before it. */
static void field(struct out *o, const char *key, const char *value, size_t len) {
    bool lines = len && memchr(value, '\n', len);
    uint64_t size = htole64(len);
    print(o, "%s%c", key, lines ? '\n' : '=');
    if (lines) put(o, &size, sizeof size);
    put(o, value, len);
    put(o, "\n", 1);
}

static void journal_message(const struct log_message_from *f, const struct log_message *m,
                            struct out *o) {
    char when[TIMESTAMP_MAX];
    const struct {
        const char *key, *value;
    } fields[] = {
        {"PRIORITY", m->error ? "3" : "6"},
        {"SYSLOG_IDENTIFIER", f->tag},
        {"CONTAINER_NAME", f->name},
        {"CONTAINER_ID", f->id},
        {"CONTAINER_ID_FULL", f->id},
        {"CONTAINER_TAG", f->tag},
        {"IMAGE_NAME", f->image},
        {"SYSLOG_TIMESTAMP", timestamp_of_ns(m->time_unix_ns, 9, when)},
    };
    field(o, "MESSAGE", m->text, m->len);
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        field(o, fields[i].key, fields[i].value, strlen(fields[i].value));
    if (m->more) field(o, "CONTAINER_PARTIAL_MESSAGE", "true", 4);
}

size_t log_message_make(const struct log_message_from *from, const struct log_message *m,
                        char out[static LOG_MESSAGE_MAX]) {
    struct out o = {.data = out, .size = LOG_MESSAGE_MAX};
    if (from->journald)
        journal_message(from, m, &o);
    else
        syslog_message(from, m, &o);
    return o.len;
}
