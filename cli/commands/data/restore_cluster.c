// SPDX-License-Identifier: Apache-2.0
/* `orlop restore --cluster`: shows the plan, asks for confirmation, and follows the restore. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/model/zone.h"
#include "restore.h"

static void print_plan(const Orlop__BackupPlan *m) {
    char time[ZONE_TEXT_MAX], age[RENDER_AGE_MAX];
    if (m->resumes)
        printf("The restore of backup %" PRIu64 " has already %s\n", m->backup,
               m->n_steps ? "started. Remaining steps:" : "finished.");
    else
        printf("Plan for backup %" PRIu64 " of %s (%s):\n", m->backup,
               zone_format(&(struct zone){0}, m->time_unix_ms / 1000, time),
               render_age(m->time_unix_ms, age));
    for (size_t i = 0; i < m->n_nodes; i++)
        printf("  node %s -> %s\n", render_printable(m->nodes[i]->key),
               render_printable(m->nodes[i]->value));
    for (size_t i = 0; i < m->n_steps; i++) printf("  %s\n", render_printable(m->steps[i]));
    for (size_t i = 0; i < m->n_warnings; i++)
        printf("warning: %s\n", render_printable(m->warnings[i]));
    if (!m->resumes)
        puts("Apps and jobs start with their real credentials. For a drill, block the nodes' "
             "access to external systems first.");
    fflush(stdout);
}

/* A restore finishes without its client. Repeating an interrupted command must not overwrite the newer data. */
static int check_not_finished(struct client *c, Orlop__BackupRestoreRequest q, struct arena *a) {
    struct err err = {0};
    const Orlop__BackupPlan *plan;
    q.force = false;
    int r = client_try(c, ORLOP__BACKUP_METHOD__BACKUP_PLAN, &q, a, &plan, &err);
    if (r == -EEXIST || r == -EBUSY) return 0; /* a new restore, which needs --force */
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    if (!plan->resumes || plan->n_steps) return 0;
    return cli_fail(EXIT_FAILED,
                    "the restore of backup %" PRIu64
                    " has already finished, so nothing was changed; "
                    "--again repeats it, and discards all writes since",
                    plan->backup);
}

void restore_report_paused_sources(struct client *c) {
    Orlop__SourceListRequest q = ORLOP__SOURCE_LIST_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__SourceList *list;
    if (client_try(c, ORLOP__SOURCE_METHOD__SOURCE_LIST, &q, &a, &list, NULL) < 0) return;
    for (size_t i = 0; i < list->n_sources; i++)
        if (str_eq(list->sources[i]->state, "paused"))
            printf("Deployments from Git are paused; resume with 'orlop source resume %s'.\n",
                   render_printable(list->sources[i]->app));
}

static int test_restore(struct client *c, const Orlop__BackupRestoreRequest *q) {
    struct err err = {0};
    int r = client_stream(c, ORLOP__BACKUP_METHOD__BACKUP_DRY_RUN, &q->base, backup_print_progress,
                          NULL, &err);
    return r < 0 ? cli_fail(cli_exit_of(r), "%s", err.text) : 0;
}

static int plan_and_restore(struct cli *cli, Orlop__BackupRestoreRequest *q,
                            const struct restore_cluster *how, struct arena *a) {
    auto_client struct client *c = NULL;
    const Orlop__BackupPlan *plan;
    int r = client_open(cli, &c);
    if (!r && how->force && !how->again) r = check_not_finished(c, *q, a);
    if (!r) r = client_call(c, ORLOP__BACKUP_METHOD__BACKUP_PLAN, q, a, &plan);
    if (r) return r;
    print_plan(plan);
    if (plan->resumes && !plan->n_steps) return 0;
    q->backup = plan->backup;
    q->resume = plan->resumes;
    if (cli->dry_run) return test_restore(c, q);
    /* A resumed plan warns if --force is new. */
    const bool needs_consent = !plan->resumes || plan->n_warnings;
    if (!how->yes && needs_consent && (r = prompt_confirm(NULL, NULL, 0))) return r;
    r = backup_request(c, ORLOP__BACKUP_METHOD__BACKUP_RESTORE, &q->base, NULL);
    if (r) return r;
    puts("The data is restored; 'orlop app ls' shows the apps as they start.\n"
         "Backups are paused. Once the old cluster is gone, resume with 'orlop backup setup'.");
    restore_report_paused_sources(c);
    return 0;
}

int restore_cluster(struct cli *cli, const struct usage *u, const char *url,
                    struct restore_cluster *how) {
    Orlop__BackupRestoreRequest q = ORLOP__BACKUP_RESTORE_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    q.backup = how->backup;
    q.force = how->force;
    q.nodes = subcommand_pairs(&how->nodes, &a);
    q.n_nodes = how->nodes.n;
    for (size_t i = 0; i < q.n_nodes; i++)
        if (!*q.nodes[i]->key || !*q.nodes[i]->value) return args_error(u, "--node needs OLD=NEW");
    int r = backup_read_repository_options(u, &how->repository, url, &a, &q.repository);
    return r ? r : plan_and_restore(cli, &q, how, &a);
}
