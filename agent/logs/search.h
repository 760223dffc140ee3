// SPDX-License-Identifier: Apache-2.0
/* Filters one container's log for `logs --grep`: returns the lines that match, and their context. Blocking, like the
 * reader. A line over SEARCH_LINE_MAX is searched in pieces, which overlap so that no match is lost, and each of which
 * counts as a line. */
#ifndef ORLOP_AGENT_LOGS_SEARCH_H
#define ORLOP_AGENT_LOGS_SEARCH_H

#include "runtime/keeper/logfile_skip.h"

enum {
    SEARCH_LINE_MAX = 1 << 20,
    SEARCH_CONTEXT_BYTES = 256 << 10, /* before a match; older lines of context are dropped */
};

struct search_query {
    struct log_filter filter;
    uint32_t after;
};

struct search_result {
    struct log_line line; /* partial only if another fragment follows at once */
    bool context, after_gap;
};

struct search;

/* QUERY and READER, which must be newly opened, must outlive the search. NULL: out of memory. */
struct search *search_new(const struct search_query *query, struct log_reader *reader);
void search_free(struct search *s); /* NULL allowed */

/* Like log_reader_next_within(). The first line from the filter's `until_unix_ns` on is returned even if it does not
 * match, so that the caller can stop. */
must_use int search_next(struct search *s, bool flush, uint64_t *steps, struct search_result *ret,
                         struct err *err);
/* Frees the buffers of an idle search and its reader, and returns the bytes still held. The last result stays valid. */
size_t search_trim(struct search *s);

#endif
