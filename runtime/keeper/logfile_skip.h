// SPDX-License-Identifier: Apache-2.0
/* Lets a search pass over the parts of a log that cannot match, without splitting them into lines. */
#ifndef ORLOP_KEEPER_LOGFILE_SKIP_H
#define ORLOP_KEEPER_LOGFILE_SKIP_H

#include "logfile.h"
#include "logfile_pattern.h"

/* Must be the same in all calls for a reader. */
struct log_filter {
    struct log_pattern pattern; /* without a newline */
    uint32_t before;            /* lines that must not be skipped before a possible match */
    int64_t until_unix_ns;      /* lines from this time on are not skipped; 0: no limit */
};

/* Makes a newly opened reader use blocks that suit a search. */
void log_reader_use_large_blocks(struct log_reader *r);
/* Skips whole lines that do not match, at most one block of them. The last line that was read becomes invalid.
 * Returns the number of bytes. 0: read the next line instead, which also reports any error. */
size_t log_reader_skip_unmatched(struct log_reader *r, const struct log_filter *f);
/* Whether the last line of STREAM was partial, and may continue. */
bool log_reader_is_within_line(const struct log_reader *r, unsigned stream);

#endif
