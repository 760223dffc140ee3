// SPDX-License-Identifier: Apache-2.0
#include "agent/traffic/request_line.h"

#include <string.h>

struct span span_next_word(struct span *text) {
    const char *space = memchr(text->at, ' ', text->len);
    struct span word = {text->at, space ? (size_t) (space - text->at) : text->len};
    size_t used = word.len + (space != NULL);
    text->at += used;
    text->len -= used;
    return word;
}

int64_t span_next_number(struct span *text) {
    struct span word = span_next_word(text);
    int64_t n = 0;
    if (!word.len || word.len > 18) return -1;
    for (size_t i = 0; i < word.len; i++) {
        if (word.at[i] < '0' || word.at[i] > '9') return -1;
        n = n * 10 + (word.at[i] - '0');
    }
    return n;
}

bool span_copy(struct span s, char *to, size_t size) {
    if (s.len >= size) return false;
    memcpy(to, s.at, s.len);
    to[s.len] = 0;
    return true;
}

static struct span next_field(struct span *text) {
    struct span word = span_next_word(text);
    if (word.len == 1 && *word.at == '-') word.len = 0;
    return word;
}

/* HAProxy logs 400 or 503 for these, although the backend has done nothing wrong. */
static bool client_left_early(const char *termination) {
    char phase = termination[1];
    return termination[0] == 'C' && (phase == 'R' || phase == 'Q' || phase == 'C' || phase == 'H');
}

bool request_line_parse(struct span text, struct request_line *ret) {
    ret->time_ms = span_next_number(&text);
    int64_t status = span_next_number(&text);
    int64_t latency_ms = span_next_number(&text);
    int64_t transfer_ms = span_next_number(&text);
    int64_t bytes = span_next_number(&text);
    struct span retries = span_next_word(&text);
    ret->termination = span_next_word(&text);
    ret->server = next_field(&text);
    ret->client = next_field(&text);
    ret->method = next_field(&text);
    ret->host = next_field(&text);
    ret->path = text;
    if (ret->time_ms < 0 || status > 999 || bytes < 0 || ret->termination.len != 2) return false;
    /* Without this, downloads and WebSockets would look like slow responses. */
    if (transfer_ms > 0) latency_ms -= transfer_ms;
    if (latency_ms < 0) latency_ms = 0;
    ret->latency_ms = latency_ms < UINT32_MAX ? (uint32_t) latency_ms : UINT32_MAX;
    ret->status = status < 100 || client_left_early(ret->termination.at) ? 0 : (uint32_t) status;
    ret->bytes = (uint64_t) bytes;
    ret->redispatched = retries.len && *retries.at == '+';
    return true;
}
