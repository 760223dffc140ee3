// SPDX-License-Identifier: Apache-2.0
/* cli/screen/log_place.h - how far the log of a task was read, for who asks for the rest. Lines may have the same time, so
 * those that came are counted.
 *
 * Thread   [any]. Pure; zeroed at first.
 */
#ifndef ORLOP_CLI_LOG_PLACE_H
#define ORLOP_CLI_LOG_PLACE_H

#include <stdbool.h>
#include <stdint.h>

#include "api.pb-c.h"

struct log_place {
    struct log_place_stream {
        int64_t time_unix_ns; /* of the newest line, as it began */
        unsigned n,
            again;        /* parts of lines of that time: come; of those, still to come once more */
        int64_t began_ns; /* the present line, when WITHIN one */
        bool within;
    } streams[2];
};

/* False: LINE has come before. */
bool log_place_is_new(struct log_place *p, const Orlop__LogLine *line);
/* From where both streams are read again: LogsRead.time_unix_ns. */
int64_t log_place_begin_again(struct log_place *p);

#endif
