// SPDX-License-Identifier: Apache-2.0
/* Internals of `orlop up`: cmd_up.c parses options, up_write.c submits the app, up_follow.c waits, and up_watch.c
 * implements --watch. */
#ifndef ORLOP_CLI_OPERATIONS_UP_UP_H
#define ORLOP_CLI_OPERATIONS_UP_UP_H

#include <sys/types.h>

#include "app_images.h"
#include "attached.h"
#include "cli/core/args.h"

/* Child process that runs `orlop watch` while the parent shows logs. */
struct up_watcher {
    pid_t pid; /* 0: there is none */
    int go;    /* the child starts when this is written to */
};

struct up {
    const struct usage *usage;
    bool detach, wait, follow, no_deps, force_recreate, recreate_deps, no_recreate, remove_orphans;
    bool for_preview; /* as in AppApplyRequest */
    bool attaches;    /* show container output; Ctrl-C stops the containers */
    bool creates;     /* create containers without starting them */
    bool renew_volumes, watch;
    struct up_watcher watcher;
    bool starts; /* with -d: until all have started, as Docker Compose does */
    bool any_exit, any_failure;
    bool attach_deps;
    struct strv attach, no_attach;
    struct attached attached;
    const Orlop__AppStatusAnswer *before;
    uint64_t revision;    /* the deployed revision */
    bool changed;         /* it is a new one */
    bool busy;            /* a request failed temporarily, as when a restore locks the app */
    uint32_t timeout_s;   /* --wait-timeout */
    uint64_t timeout_ms;  /* -t */
    struct strv affected; /* not selected, but updated for a shared secret or config */
    struct strv scale;
    struct app_images images;
};

Orlop__Service *up_find_service(const Orlop__App *app, const char *name, size_t len);
bool up_is_service_in_args(const struct args *args, const char *service);

/* Submits APP, or prints a dry run. ONLY: services to change; empty: all. Returns an exit code. */
int up_write(struct client *c, struct up *up, const struct args *args, Orlop__App *app,
             const struct strv *only, const struct strv *keep, struct arena *a);

/* Checks that the attach options name services that are being started. Returns an exit code. */
int up_check_attach_options(const struct up *up, const Orlop__App *app, const struct strv *only);
/* Waits for the deployment submitted at BEGIN (Unix ns). */
int up_follow(struct cli *cli, struct client *c, struct up *up, const struct compose_project *p,
              const struct args *args, const Orlop__App *app, const struct strv *only,
              int64_t begin);
/* --follow: prints logs, except of services with `attach: false`. */
int up_follow_logs(struct cli *cli, const struct compose_project *p, const Orlop__App *app,
                   const struct strv *only, int64_t since_unix_ns);

/* `orlop watch` of the services that ARGS names, cmd_watch.c. An exit code. */
enum up_watch {
    UP_WATCH_FIRST,   /* deploy first */
    UP_WATCH_RUNS,    /* already deployed */
    UP_WATCH_UNBUILT, /* `up` failed before submitting the app */
};
int up_watch(struct cli *cli, const struct args *args, enum up_watch begin);
/* Whether a file change could fix an `up` that failed with CODE. */
bool up_watch_continues_after_error(int code);
/* Forks the watcher; call before opening a client. Returns an exit code. */
must_use int up_watch_fork_watcher(struct cli *cli, const struct args *args,
                                   struct up_watcher *ret);
/* Tells the watcher that the containers are running. */
void up_watch_signal_start(struct up_watcher *w);
void up_watch_stop_watcher(struct up_watcher *w);

#endif
