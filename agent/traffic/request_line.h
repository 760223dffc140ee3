// SPDX-License-Identifier: Apache-2.0
/* The line that HAProxy logs for each request. HAProxy faces the network, so the line is untrusted. Pure. */
#ifndef ORLOP_AGENT_TRAFFIC_REQUEST_LINE_H
#define ORLOP_AGENT_TRAFFIC_REQUEST_LINE_H

#include <stddef.h>
#include <stdint.h>

/* HAProxy's log-format. The client's text comes last, because HAProxy truncates a line at REQUEST_LINE_MAX. Log files
 * hold these lines too, so a change must keep old ones readable. */
#define REQUEST_LINE_FORMAT(host) "%[date(0,ms)] %ST %Ta %Td %B %rc %ts %si %ci %HM " host " %HPO"
enum { REQUEST_LINE_MAX = 1024 };

/* Borrowed text without a terminator. */
struct span {
    const char *at;
    size_t len;
};

struct request_line {
    int64_t time_ms;
    uint32_t status; /* 0: the client left before the response */
    uint32_t latency_ms;
    uint64_t bytes;
    bool redispatched; /* the connection to another server failed first */
    struct span termination, server, client, method, host, path; /* empty if unknown */
};

/* Removes the first word and its space from TEXT, and returns the word. */
struct span span_next_word(struct span *text);
/* The same for a decimal number of up to 18 digits; -1: the word is none. */
int64_t span_next_number(struct span *text);
/* Copies S with a terminator. False: it does not fit. */
bool span_copy(struct span s, char *to, size_t size);

/* False: TEXT, without its newline, is malformed. RET borrows from it. */
bool request_line_parse(struct span text, struct request_line *ret);

#endif
