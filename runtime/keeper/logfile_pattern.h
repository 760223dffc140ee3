// SPDX-License-Identifier: Apache-2.0
/* Finds a fixed string in log data, in linear time. Pure. */
#ifndef ORLOP_KEEPER_LOGFILE_PATTERN_H
#define ORLOP_KEEPER_LOGFILE_PATTERN_H

#include <stddef.h>

enum { LOG_PATTERN_MAX = 256 };

struct log_pattern {
    char text[LOG_PATTERN_MAX]; /* in lower case if IGNORE_CASE */
    size_t len;
    bool ignore_case; /* of ASCII letters */
};

/* TEXT must have 1 to LOG_PATTERN_MAX bytes. */
void log_pattern_init(struct log_pattern *p, const char *text, bool ignore_case);
/* Returns the first match in DATA, or NULL. */
const char *log_pattern_find(const struct log_pattern *p, const char *data, size_t len);

#endif
