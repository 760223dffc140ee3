// SPDX-License-Identifier: Apache-2.0
/* cli/screen/logview.h - lines of all containers of an app, merged by the scheduler, for people: each with
 * its container's name in front.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_LOGVIEW_H
#define ORLOP_CLI_LOGVIEW_H

#include "api.pb-c.h"
#include "cli/cli.h"

struct sink;
struct logview_beside;

struct logview {
    bool stamps;    /* the time of each line in front */
    bool no_prefix; /* without names: the bytes as they were written */
    bool no_color;
    bool json;        /* an object a line, with the time, the container and the stream */
    bool to_stderr;   /* what is not followed */
    bool short_names; /* "web-1", without the app's */
    struct logview_beside *beside; /* NULL: nothing */
};

/* What goes on beside logs that are followed, on the same connection. */
struct logview_beside {
    void (*joined)(struct logview_beside *b, struct sink *s); /* as sink_ops has it */
    void (*leaving)(struct logview_beside *b);
    /* After sink_stop. Returns an exit code; the last lines are read after this, */
    int (*finish)(struct logview_beside *b);
    void (*last)(struct logview_beside *b, struct sink *s); /* and written before this. */
};
/* A line of our own between the containers'. */
void logview_say(struct sink *s, const char *fmt, ...) printf_like(2, 3);

enum { LOGVIEW_ALL = -1 }; /* LogsRequest.tail */

/* Print what Q asks for until its end, or ^C, which ends the process. 0 or an exit code, with the
 * reason printed. */
must_use int logview_run(struct cli *cli, struct logview how, const Orlop__LogsRequest *q);

#endif
