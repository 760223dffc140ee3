// SPDX-License-Identifier: Apache-2.0
/* Formats log lines for syslog and journald, exactly as Docker's drivers do:
 *   ""             <30>Dec 18 16:43:14 TAG[PID]: TEXT
 *   rfc3164        <30>Dec 18 16:43:14 HOST TAG[PID]: TEXT
 *   rfc5424[micro] <30>1 2026-12-18T16:43:14Z HOST TAG PID TAG - TEXT
 *   journald       KEY=VALUE lines, MESSAGE first
 * stderr has priority 3, stdout 6. On streams a newline ends each message (RFC 6587 3.4.2).
 * The timestamp is the line's, not the time of sending. Any thread; depends on the time zone.
 * See RFC 3164, RFC 5424, https://systemd.io/JOURNAL_NATIVE_PROTOCOL/
 */
#ifndef ORLOP_AGENT_LOGS_MESSAGE_H
#define ORLOP_AGENT_LOGS_MESSAGE_H

#include <stdint.h>

#include "proto/base/buf.h"
#include "proto/model/logging.h"

enum {
    LOG_MESSAGE_TEXT_MAX = 16 * 1024, /* longer lines come in pieces, as with Docker */
    LOG_MESSAGE_MAX = LOG_MESSAGE_TEXT_MAX + 4 * 1024,
};

struct log_message_from { /* what all lines of a task have in common */
    bool journald;
    bool stream; /* otherwise one datagram per message */
    enum logging_format format;
    int facility;
    int pid;
    char host[65];
    char name[160], id[64], image[512], tag[LOGGING_TAG_MAX];
};

struct log_message {
    bool error; /* of stderr */
    int64_t time_unix_ns;
    const char *text;
    size_t len;
    bool more; /* the line continues in the next message */
};

/* Returns how many bytes of TEXT fit in one message without splitting a UTF-8 character. */
size_t log_message_piece(const char *text, size_t len);

/* Returns the length of OUT. M's text must not exceed LOG_MESSAGE_TEXT_MAX bytes. */
size_t log_message_make(const struct log_message_from *from, const struct log_message *m,
                        char out[static LOG_MESSAGE_MAX]);

/* --- the cluster's syslog server: RFC 5424 with structured data, framed as in RFC 5425 ---
 *   LENGTH <30>1 2026-12-18T16:43:14.123456Z NODE CONTAINER TASK stdout [orlop@32473 app="shop" ...] TEXT */

enum {
    /* rsyslog's default limit. It parses the rest of a longer frame as a new message, so a container could forge one. */
    LOG_FRAME_MAX = 8096,
    LOG_FRAME_TEXT_MAX = 6 * 1024,
};

struct log_origin {
    const char *node, *container, *task;
    const char *tenant, *app, *service; /* TENANT is "" outside tenants */
    uint64_t revision;
};

/* Appends the frames of one line to OUT; a line longer than LOG_FRAME_TEXT_MAX takes several. M's text has no limit. */
void log_message_add_frames(const struct log_origin *from, const struct log_message *m,
                            struct buf *out);

#endif
