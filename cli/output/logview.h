// SPDX-License-Identifier: Apache-2.0
/* Prints an app's merged logs, prefixed with container names. */
#ifndef ORLOP_CLI_OUTPUT_LOGVIEW_H
#define ORLOP_CLI_OUTPUT_LOGVIEW_H

#include "api.pb-c.h"
#include "cli/core/cli.h"

struct sink;
struct logview_hooks;

struct logview {
    bool stamps;    /* prefix timestamps */
    bool no_prefix; /* without names: the bytes as they were written */
    bool no_color;
    bool json;                    /* one object per line, with time, container and stream */
    bool to_stderr;               /* only without follow */
    bool short_names;             /* "web-1", without the app's */
    bool revisions;               /* "web-1 (rev 3)" for replaced containers */
    bool rejections;              /* the same for those of a rejected release */
    struct logview_hooks *beside; /* optional hooks */
};

/* Hooks for concurrent work on the connection that follows the logs. */
struct logview_hooks {
    void (*joined)(struct logview_hooks *b, struct sink *s); /* see sink_ops */
    void (*leaving)(struct logview_hooks *b);
    /* Called after sink_stop, before the last lines are read. Returns an exit code. */
    int (*finish)(struct logview_hooks *b);
    void (*last)(struct logview_hooks *b, struct sink *s); /* after they are written */
};
/* Prints a status line among the logs. */
void logview_message(struct sink *s, const char *fmt, ...) printf_like(2, 3);

enum { LOGVIEW_ALL = -1 }; /* LogsRequest.tail */

/* Prints the logs until they end; Ctrl-C exits the process. Prints errors and returns an exit code. */
must_use int logview_run(struct cli *cli, struct logview how, const Orlop__LogsRequest *q);

#endif
