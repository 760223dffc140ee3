// SPDX-License-Identifier: Apache-2.0
#include "agent/logs/message.h"

#include <endian.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "proto/base/err.h"

enum {
    PRIORITY_ERROR = 3,
    PRIORITY_INFO = 6,
    APP_NAME_MAX = 48, /* RFC 5424 6 */
    MSGID_MAX = 32,
    TIME_MAX = 48,
    SECOND_NS = 1000000000,
};

struct out {
    char *data;
    size_t len;
};

/* There is room for every head: LOG_MESSAGE_MAX is more than the fields and the text together. */
static void put(struct out *o, const void *data, size_t len) {
    ensure(len <= LOG_MESSAGE_MAX - o->len);
    memcpy(o->data + o->len, data, len);
    o->len += len;
}

printf_like(2, 3) static void print(struct out *o, const char *fmt, ...) {
    va_list args;
    va_start(args, fmt);
    int n = vsnprintf(o->data + o->len, LOG_MESSAGE_MAX - o->len, fmt, args);
    va_end(args);
    ensure(n >= 0 && (size_t) n < LOG_MESSAGE_MAX - o->len);
    o->len += (size_t) n;
}

size_t log_message_piece(const char *text, size_t len) {
    if (len <= LOG_MESSAGE_TEXT_MAX) return len;
    size_t n = LOG_MESSAGE_TEXT_MAX;
    while (n > LOG_MESSAGE_TEXT_MAX - 4 && ((unsigned char) text[n] & 0xc0) == 0x80) n--;
    return n;
}

/* ---- syslog ---- */

static const char *local_time(int64_t unix_ns, char buf[static TIME_MAX]) {
    time_t t = (time_t) (unix_ns / SECOND_NS);
    struct tm tm;
    localtime_r(&t, &tm); /* RFC 3164 4.1.2: no zone, the local one is meant */
    strftime(buf, TIME_MAX, "%b %e %H:%M:%S", &tm);
    return buf;
}

static const char *iso_time(int64_t unix_ns, int digits, char buf[static TIME_MAX]) {
    time_t t = (time_t) (unix_ns / SECOND_NS);
    int64_t fraction = unix_ns % SECOND_NS;
    struct tm tm;
    gmtime_r(&t, &tm);
    size_t n = strftime(buf, TIME_MAX, "%Y-%m-%dT%H:%M:%S", &tm);
    for (int i = digits; i < 9; i++) fraction /= 10;
    if (digits)
        snprintf(buf + n, TIME_MAX - n, ".%0*lldZ", digits, (long long) fraction);
    else
        snprintf(buf + n, TIME_MAX - n, "Z");
    return buf;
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
    char when[TIME_MAX];
    int64_t t = m->time_unix_ns;
    print(o, "<%d>", f->facility * 8 + (m->error ? PRIORITY_ERROR : PRIORITY_INFO));
    if (f->format == LOGGING_LOCAL)
        print(o, "%s %s[%d]: ", local_time(t, when), f->tag, f->pid);
    else if (f->format == LOGGING_RFC3164)
        print(o, "%s %s %s[%d]: ", local_time(t, when), f->host, f->tag, f->pid);
    else
        print(o, "1 %s %s %.*s %d %.*s - ",
              iso_time(t, f->format == LOGGING_RFC5424MICRO ? 6 : 0, when), f->host, APP_NAME_MAX,
              f->tag, f->pid, MSGID_MAX, f->tag);
    put_text(o, m);
    if (f->stream) put(o, "\n", 1);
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
    char when[TIME_MAX];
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
        {"SYSLOG_TIMESTAMP", iso_time(m->time_unix_ns, 9, when)},
    };
    field(o, "MESSAGE", m->text, m->len);
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        field(o, fields[i].key, fields[i].value, strlen(fields[i].value));
    if (m->more) field(o, "CONTAINER_PARTIAL_MESSAGE", "true", 4);
}

size_t log_message_make(const struct log_message_from *from, const struct log_message *m,
                        char out[static LOG_MESSAGE_MAX]) {
    struct out o = {.data = out};
    if (from->journald)
        journal_message(from, m, &o);
    else
        syslog_message(from, m, &o);
    return o.len;
}
