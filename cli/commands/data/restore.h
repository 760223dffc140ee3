// SPDX-License-Identifier: Apache-2.0
/* The kinds of `orlop restore`. The functions print their errors, and return an exit code. */
#ifndef ORLOP_CLI_COMMANDS_DATA_RESTORE_H
#define ORLOP_CLI_COMMANDS_DATA_RESTORE_H

#include "backup_request.h"
#include "snapshot_files.h"

struct restore_app {
    const char **services;
    size_t n_services;
    char *snapshot, *backup, *file; /* the source: at most one is set */
    struct import_choice import;    /* for a file */
    const char *node;               /* for a backup; may be NULL, like the next */
    char *path;
    bool binds, dry_run, undo, accept, detach, yes;
    bool keep; /* save the replaced data as a snapshot */
    uint32_t timeout_s;
};

/* ARGS are [APP] [SERVICE...], and set HOW's services. APP defaults to the current app, or else to the source's. */
int restore_app(struct cli *cli, struct client *c, const struct usage *u, const struct args *args,
                struct restore_app *how);
/* Downloads HOW's backup of APP into a temporary snapshot, whose name is allocated in A. */
must_use int restore_fetch_backup_snapshot(struct client *c, const char *app,
                                           const struct restore_app *how, struct arena *a,
                                           const char **ret_name);
/* Removes a temporary snapshot. Nodes keep its files for as long as a restore or clone needs them. */
void restore_remove_temp_snapshot(struct client *c, const char *name);

struct restore_cluster {
    struct repository_options repository;
    const char *identity; /* for a state file */
    struct strv nodes;    /* OLD=NEW */
    uint64_t backup;      /* 0: the newest */
    bool force, yes;
    bool again; /* with `force`: repeat a restore that has finished */
};

/* URL NULL: the cluster's repository. */
int restore_cluster(struct cli *cli, const struct usage *u, const char *url,
                    struct restore_cluster *how);
/* From a file of `orlop backup state`. */
int restore_state(struct cli *cli, const char *file, const struct restore_cluster *how,
                  bool show_plan);
/* A restore of the cluster pauses all Git sources. Prints how to resume each. */
void restore_report_paused_sources(struct client *c);

#endif
