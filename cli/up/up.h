// SPDX-License-Identifier: Apache-2.0
/* cli/up/up.h - `orlop up` in its parts: cmd_up.c has the options and the order, up_write.c the write, up_follow.c
 * what is seen until it is as it is asked for, up_watch.c `--watch`.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_UP_H
#define ORLOP_CLI_UP_H

#include <sys/types.h>

#include "app_images.h"
#include "attached.h"
#include "cli/args.h"

/* `orlop watch` beside the logs: a child of ours. */
struct up_watcher {
    pid_t pid; /* 0: there is none */
    int go;    /* it waits until something comes */
};

struct up {
    const struct usage *usage;
    bool detach, wait, follow, no_deps, force_recreate, recreate_deps, no_recreate, remove_orphans;
    bool attaches; /* what containers print is shown until they end; ^C stops them */
    bool creates;  /* and does not start them */
    bool renew_volumes, watch;
    struct up_watcher watcher;
    bool starts; /* with -d: until all have started, as Docker Compose does */
    bool any_exit, any_failure;
    bool attach_deps;
    struct strv attach, no_attach;
    struct attached attached;
    const Orlop__AppStatusAnswer *before;
    uint64_t revision;   /* that was written */
    uint32_t timeout_s;  /* --wait-timeout */
    uint64_t timeout_ms; /* -t */
    struct strv scale;
    struct app_images images;
};

Orlop__Service *up_find_service(const Orlop__App *app, const char *name, size_t len);
bool up_is_named(const struct args *args, const char *service);

/* Write APP, or say what that would change (--dry-run). ONLY: services to touch; empty: all. An exit code. */
int up_write(struct client *c, struct up *up, const struct args *args, Orlop__App *app,
             const struct strv *only, const struct strv *keep, struct arena *a);

/* What is for attached containers names services that are started. 0 or an exit code. */
int up_check_attached(const struct up *up, const Orlop__App *app, const struct strv *only);
/* After it was written: until it is as it is asked for. BEGIN: when that was, in unix ns. */
int up_follow(struct cli *cli, struct client *c, struct up *up, const struct compose_project *p,
              const struct args *args, const Orlop__App *app, const struct strv *only,
              int64_t begin);
/* --follow: the logs from SINCE on, without what the file does not want attached. */
int up_follow_logs(struct cli *cli, const struct compose_project *p, const Orlop__App *app,
                   const struct strv *only, int64_t since_unix_ns);

/* `orlop watch` of the services that ARGS names, cmd_watch.c. An exit code. */
enum up_watch {
    UP_WATCH_FIRST,   /* they are brought up first */
    UP_WATCH_RUNS,    /* they have been */
    UP_WATCH_UNBUILT, /* that has failed before anything was written */
};
int up_watch(struct cli *cli, const struct args *args, enum up_watch begin);
/* `up` has ended with CODE: a change may mend that. */
bool up_watch_stays(int code);
/* The same beside what we do: before there is a client, since it is a copy of us. 0 or an exit code. */
must_use int up_watch_begin(struct cli *cli, const struct args *args, struct up_watcher *ret);
/* The containers run. */
void up_watch_go(struct up_watcher *w);
void up_watch_end(struct up_watcher *w);
/* Of APP's services, or ONLY some, those whose tasks have failed for good: written again unchanged they would stay so. */
void up_find_failed(const Orlop__AppStatusAnswer *status, const Orlop__App *app,
                    const struct strv *only, struct strv *ret);
/* Orphans, which go into RET, stay as they are, also stopped: so the write is about the services of the file ONLY. */
void up_leave_orphans(const Orlop__AppStatusAnswer *before, const Orlop__App *app,
                      const struct strv *keep, struct strv *only, struct strv *ret);

#endif
