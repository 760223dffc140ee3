// SPDX-License-Identifier: Apache-2.0
#include "log_cursor.h"

#include "proto/base/mem.h"

bool log_cursor_is_new(struct log_place *place, const Orlop__LogLine *line) {
    struct log_place_stream *p = &place->streams[line->stream == 2];
    if (!p->within) p->began_ns = line->time_unix_ns;
    p->within = line->partial;
    if (p->began_ns < p->time_unix_ns) return false;
    if (p->began_ns > p->time_unix_ns) {
        p->time_unix_ns = p->began_ns;
        p->n = p->again = 0;
    }
    if (p->again) {
        p->again--;
        return false;
    }
    p->n++;
    return true;
}

int64_t log_cursor_resume(struct log_place *place) {
    int64_t from = INT64_MAX;
    for (size_t i = 0; i < array_len(place->streams); i++) {
        struct log_place_stream *p = &place->streams[i];
        p->again = p->n;
        p->within = false;
        if (p->n && p->time_unix_ns < from) from = p->time_unix_ns;
    }
    return from;
}
