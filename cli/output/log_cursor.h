// SPDX-License-Identifier: Apache-2.0
/* Cursor for resuming a task's log without duplicates. Lines with equal timestamps are counted. Zero-initialize it. */
#ifndef ORLOP_CLI_OUTPUT_LOG_CURSOR_H
#define ORLOP_CLI_OUTPUT_LOG_CURSOR_H

#include <stdint.h>

#include "api.pb-c.h"

struct log_place {
    struct log_place_stream {
        int64_t time_unix_ns; /* start of the newest line */
        unsigned n, again;    /* fragments with that time: received; still to skip */
        int64_t began_ns;     /* start of the current line, if WITHIN */
        bool within;
    } streams[2];
};

/* False if LINE is a duplicate. */
bool log_cursor_is_new(struct log_place *p, const Orlop__LogLine *line);
/* Returns the time from which to resume both streams (LogsRead.time_unix_ns). */
int64_t log_cursor_resume(struct log_place *p);

#endif
