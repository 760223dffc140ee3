// SPDX-License-Identifier: Apache-2.0
/* Command entry points and their shared state. Each cmd_NAME gets the command name in argv[0], prints its own errors
 * and returns an exit code. The CLI is single-threaded unless a header says otherwise, and aborts when out of
 * memory. */
#ifndef ORLOP_CLI_CORE_CLI_H
#define ORLOP_CLI_CORE_CLI_H

#include <stddef.h>

#include "exit_codes.h"
#include "proto/base/err.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"

/* Options that select the Compose project, before or after the command name. */
struct project_flags {
    struct strv files, env_files, profiles;
    const char *name, *directory;
};

enum called { CALLED_ORLOP, CALLED_COMPOSE }; /* invoked as `orlop`, or in Compose mode (mode.h) */

struct cli_command;
struct usage;
struct opt;
struct simulator;
struct compose_frozen;

/* Visitor that lists commands and options without running them, for completions and man pages. */
struct cli_reader {
    void (*verb)(void *ctx, const struct usage *u, const struct opt *opts, int n);
    void (*group)(void *ctx, const struct cli_command *verbs);
    void *ctx;
};

struct cli {
    const struct cli_reader *reader;   /* NULL: commands run normally */
    const struct simulator *simulator; /* the planner; NULL except in orlop-sim */
    char **argv;                       /* of the process */
    enum called called;
    bool code_is_the_commands;       /* pass on the container process's exit code unchanged */
    bool unknown_option;             /* EXIT_USAGE was caused by an unknown option */
    bool no_file;                    /* the failure was caused by a missing Compose file */
    bool dry_run;                    /* see dry_run.h */
    const char *run_dir, *state_dir; /* NULL: environment, default */
    const char *context;             /* --context; NULL: environment, default */
    const char *tenant;              /* the tenant that an administrator acts for; NULL: none */
    struct paths paths;              /* valid after cli_paths() */
    struct project_flags project;
    struct strv allow;               /* --allow: cli/core/consent.h */
    struct compose_frozen *held;     /* the files that are kept between loads; may be NULL */
    struct Orlop__Commit *commit;    /* in a source's worker: what it deploys; otherwise NULL */
    struct build_reuse *build_reuse; /* likewise */
};

struct cli_command {
    const char *name;
    const char *summary;
    int (*run)(struct cli *cli, int argc, char **argv);
};

extern const struct cli_command cli_commands[]; /* ends with a NULL name */

int cmd_app(struct cli *cli, int argc, char **argv);
int cmd_build(struct cli *cli, int argc, char **argv);
int cmd_ca(struct cli *cli, int argc, char **argv);
int cmd_backup(struct cli *cli, int argc, char **argv);
int cmd_completion(struct cli *cli, int argc, char **argv);
int cmd_compose(struct cli *cli, int argc, char **argv);
int cmd_config(struct cli *cli, int argc, char **argv);
int cmd_context(struct cli *cli, int argc, char **argv);
int cmd_data(struct cli *cli, int argc, char **argv);
int cmd_dev(struct cli *cli, int argc, char **argv);
int cmd_dashboard(struct cli *cli, int argc, char **argv);
int cmd_doctor(struct cli *cli, int argc, char **argv);
int cmd_env(struct cli *cli, int argc, char **argv);
int cmd_down(struct cli *cli, int argc, char **argv);
int cmd_events(struct cli *cli, int argc, char **argv);
int cmd_exec(struct cli *cli, int argc, char **argv);
int cmd_help(struct cli *cli, int argc, char **argv);
int cmd_image(struct cli *cli, int argc, char **argv);
int cmd_images(struct cli *cli, int argc, char **argv);
int cmd_inspect(struct cli *cli, int argc, char **argv);
int cmd_init(struct cli *cli, int argc, char **argv);
int cmd_join(struct cli *cli, int argc, char **argv);
int cmd_kill(struct cli *cli, int argc, char **argv);
int cmd_login(struct cli *cli, int argc, char **argv);
int cmd_logout(struct cli *cli, int argc, char **argv);
int cmd_logs(struct cli *cli, int argc, char **argv);
int cmd_ls(struct cli *cli, int argc, char **argv);
int cmd_migrate(struct cli *cli, int argc, char **argv);
int cmd_network(struct cli *cli, int argc, char **argv);
int cmd_node(struct cli *cli, int argc, char **argv);
int cmd_pause(struct cli *cli, int argc, char **argv);
int cmd_port(struct cli *cli, int argc, char **argv);
int cmd_port_forward(struct cli *cli, int argc, char **argv);
int cmd_pull(struct cli *cli, int argc, char **argv);
int cmd_push(struct cli *cli, int argc, char **argv);
int cmd_ps(struct cli *cli, int argc, char **argv);
int cmd_recover(struct cli *cli, int argc, char **argv);
int cmd_restart(struct cli *cli, int argc, char **argv);
int cmd_restore(struct cli *cli, int argc, char **argv);
int cmd_rm(struct cli *cli, int argc, char **argv);
int cmd_attach(struct cli *cli, int argc, char **argv);
int cmd_commit(struct cli *cli, int argc, char **argv);
int cmd_create(struct cli *cli, int argc, char **argv);
int cmd_cp(struct cli *cli, int argc, char **argv);
int cmd_export(struct cli *cli, int argc, char **argv);
int cmd_wait(struct cli *cli, int argc, char **argv);
int cmd_run(struct cli *cli, int argc, char **argv);
int cmd_scale(struct cli *cli, int argc, char **argv);
int cmd_secret(struct cli *cli, int argc, char **argv);
int cmd_sim(struct cli *cli, int argc, char **argv);
int cmd_clone(struct cli *cli, int argc, char **argv);
int cmd_failover(struct cli *cli, int argc, char **argv);
int cmd_move(struct cli *cli, int argc, char **argv);
int cmd_snapshot(struct cli *cli, int argc, char **argv);
int cmd_start(struct cli *cli, int argc, char **argv);
int cmd_stats(struct cli *cli, int argc, char **argv);
int cmd_stop(struct cli *cli, int argc, char **argv);
int cmd_system(struct cli *cli, int argc, char **argv);
int cmd_task(struct cli *cli, int argc, char **argv);
int cmd_canary(struct cli *cli, int argc, char **argv);
int cmd_job(struct cli *cli, int argc, char **argv);
int cmd_route(struct cli *cli, int argc, char **argv);
int cmd_tenant(struct cli *cli, int argc, char **argv);
int cmd_token(struct cli *cli, int argc, char **argv);
int cmd_top(struct cli *cli, int argc, char **argv);
int cmd_unpause(struct cli *cli, int argc, char **argv);
int cmd_up(struct cli *cli, int argc, char **argv);
int cmd_version(struct cli *cli, int argc, char **argv);
int cmd_volume(struct cli *cli, int argc, char **argv);
int cmd_volumes(struct cli *cli, int argc, char **argv);
int cmd_watch(struct cli *cli, int argc, char **argv);
int cmd_tenant_usage(struct cli *cli, int argc, char **argv);
int cmd_sandbox(struct cli *cli, int argc, char **argv);
int cmd_webhook(struct cli *cli, int argc, char **argv);
int cmd_silence(struct cli *cli, int argc, char **argv);
int cmd_preview(struct cli *cli, int argc, char **argv);
int cmd_sso(struct cli *cli, int argc, char **argv);
int cmd_syslog(struct cli *cli, int argc, char **argv);
int cmd_promote(struct cli *cli, int argc, char **argv);
int cmd_source(struct cli *cli, int argc, char **argv);
int cmd_user(struct cli *cli, int argc, char **argv);
int cmd_image_outdated(struct cli *cli, int argc, char **argv);
int cmd_audit(struct cli *cli, int argc, char **argv);
int cmd_status(struct cli *cli, int argc, char **argv);
int cmd_why(struct cli *cli, int argc, char **argv);

/* "orlop: <sentence>" on stderr. Returns CODE. */
int cli_fail(enum exit_code code, const char *fmt, ...) printf_like(2, 3);
/* For a process that reports its errors to another: OBSERVER gets the text of each cli_fail and cli_note_error. The latter is for
 * errors that are printed in another way. */
void cli_observe_errors(void (*observer)(const char *text));
void cli_note_error(const char *text);
/* Maps a negative errno to an exit code. */
enum exit_code cli_exit_of(int code);
/* Fill cli->paths. An exit code; 0 = done. */
must_use int cli_paths(struct cli *cli);
/* Dispatches `orlop GROUP COMMAND ...`. */
int cli_group(struct cli *cli, int argc, char **argv, const struct cli_command *verbs);
/* Returns P; aborts if that allocation failed. */
#define need(p)                                                                                    \
    ({                                                                                             \
        __auto_type need__p_ = (p);                                                                \
        ensure(need__p_);                                                                          \
        need__p_;                                                                                  \
    })

#endif
