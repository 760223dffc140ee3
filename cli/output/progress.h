// SPDX-License-Identifier: Apache-2.0
/* Progress display on stderr: a live table on a terminal, otherwise one line per change. */
#ifndef ORLOP_CLI_OUTPUT_PROGRESS_H
#define ORLOP_CLI_OUTPUT_PROGRESS_H

#include <stddef.h>

#include "proto/base/map.h"
#include "proto/base/str.h"

struct progress {
    bool terminal;
    int lines;        /* drawn last time */
    struct map last;  /* subject -> the line printed last */
    struct strv now;  /* this frame's lines, each prefixed with its mark */
    const char *kind; /* "Container": lines like those of Docker Compose; NULL: ours */
};

enum progress_mark { PROGRESS_BUSY, PROGRESS_DONE, PROGRESS_FAILED };

void progress_begin(struct progress *p);
/* Per frame: set the title, add the lines, then call progress_show. Finished lines collapse into a count if the
 * screen is too small. */
void progress_title(struct progress *p, const char *fmt, ...) printf_like(2, 3);
void progress_line(struct progress *p, enum progress_mark mark, const char *about, const char *fmt,
                   ...) printf_like(4, 5);
/* The same, but without a terminal the line is printed when STATE changes. Other changes of the text are rate-limited. */
void progress_state(struct progress *p, enum progress_mark mark, const char *about,
                    const char *state, const char *message);
/* Erases the table, so that the caller can print a message. The next frame appears below that. */
void progress_erase(struct progress *p);
void progress_show(struct progress *p);
void progress_end(struct progress *p);

#endif
