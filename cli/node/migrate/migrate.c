// SPDX-License-Identifier: Apache-2.0
#include "migrate.h"

#include <stdio.h>
#include <sys/statvfs.h>

#include "cli/output/render.h"
#include "discover.h"
#include "docker_side.h"
#include "inline_files.h"
#include "orlop_side.h"
#include "runtime/fs/copy_tree.h"
#include "source.h"
#include "volume_dir.h"

#define BLOCKERS_HEADING "Blocking problems:"

/* --- preparation ------------------------------------------------------------------------------- */

static uint64_t check_disk_space(const struct move *m, struct migration *p) {
    char needed[RENDER_BYTES_MAX], left[RENDER_BYTES_MAX];
    struct statvfs disk;
    uint64_t bytes = 0;
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(p->steps, "Volumes"), i, each) {
        const char *path = schema_text(each, "Path");
        int r = *path ? volume_dir_measure(path, &bytes) : 0;
        if (r < 0)
            inventory_add_message(&p->obstacles,
                                  "the files of the volume %s are not on this node: %s: %s",
                                  schema_text(each, "From"), path, err_text(r));
    }
    if (statvfs(m->cli->paths.state, &disk) == 0 &&
        bytes > (uint64_t) disk.f_bavail * disk.f_frsize)
        inventory_add_message(&p->obstacles, "the volumes need %s, but %s has %s free",
                              render_bytes(bytes, needed), m->cli->paths.state,
                              render_bytes((uint64_t) disk.f_bavail * disk.f_frsize, left));
    return bytes;
}

static void print_list(const char *heading, const struct strv *all) {
    if (all->n) printf("%s\n", heading);
    for (size_t i = 0; i < all->n; i++) printf("  - %s\n", all->v[i]);
}

/* LIST is an array of strings. */
static void print_labelled_list(FILE *out, const char *before, const json_t *list,
                                const char *after) {
    json_t *each;
    size_t i;
    if (!json_array_size(list)) return;
    fputs(before, out);
    json_array_foreach(list, i, each) {
        auto_free char *text = need(mem_strdup(json_string_value(each)));
        str_make_printable(text, "");
        fprintf(out, " %s", text);
    }
    fprintf(out, "%s\n", after);
}

static void print_plan(const json_t *found, const struct source *s, const struct migration *p,
                       uint64_t bytes) {
    char size[RENDER_BYTES_MAX];
    json_auto_t *images = need(json_array()), *volumes = need(json_array());
    json_t *each;
    const char *name;
    size_t i;
    json_object_foreach(json_object_get(p->steps, "Images"), name, each)
        inventory_add_unique_string(images, name);
    json_array_foreach(json_object_get(p->steps, "Volumes"), i, each) {
        auto_free char *place =
            need(mem_printf("%s:%s", schema_text(each, "Service"), schema_text(each, "Target")));
        if (*schema_text(each, "Path"))
            inventory_add_unique_string(volumes,
                                        *schema_text(each, "To") ? schema_text(each, "To") : place);
    }
    auto_free char *total = need(mem_printf(" (%s)", render_bytes(bytes, size)));
    printf("%s is a %s\n", schema_text(found, "Name"),
           schema_flag(found, "Stack") ? "Swarm stack" : "Compose project");
    print_labelled_list(stdout, "  files:   ", json_object_get(s->place, "Files"),
                        s->made ? " (generated from the running app)" : "");
    print_labelled_list(stdout, "  services:", json_object_get(p->steps, "Services"), "");
    print_labelled_list(stdout, "  images:  ", images, "");
    print_labelled_list(stdout, "  volumes: ", volumes, total);
    print_list("Differences (see also 'orlop help compose'):", &p->notes);
    print_list(BLOCKERS_HEADING, &p->obstacles);
    fflush(stdout);
}

/* The app keeps running in Docker during this. On success, sets the journal's steps, except in a
 * dry run. */
static int plan_and_prepare_migration(struct move *m, const json_t *found, const json_t *ours) {
    auto_free char *default_output = need(mem_printf("%s/compose.yaml", m->name));
    struct migration p = {0};
    struct source s;
    int r =
        source_choose_compose_files(m->cli, found, m->output ? m->output : default_output, &p, &s);
    const struct migration_input in = {.found = found,
                                       .app = s.app,
                                       .ours = ours,
                                       .skipped = &m->skipped,
                                       .is_empty = copy_directory_is_empty};
    if (!r && s.made && !p.obstacles.n && !schema_flag(found, "Stack"))
        r = inline_files_check_containers(&m->engine, found, &p);
    if (!r && s.app) migration_plan(&in, &p);
    if (!r) r = orlop_side_compare_images(m->cli, found, &p);
    /* The scheduler refuses an app whose networks and configs are not there yet. */
    bool defer_dry_run = json_object_size(json_object_get(p.steps, "Networks")) ||
                         json_array_size(json_object_get(p.steps, "Configs"));
    if (!r && !p.obstacles.n && !defer_dry_run) r = orlop_side_dry_run(m->cli, s.app, &p);
    if (!r) print_plan(found, &s, &p, check_disk_space(m, &p));
    if (!r && (m->cli->dry_run ? m->output != NULL : !p.obstacles.n))
        r = source_write_generated_file(&s);
    if (!r && !p.obstacles.n && !m->cli->dry_run) {
        ensure(json_object_update(p.steps, s.place) == 0);
        create_set(p.steps, "Meaning", source_fingerprint(s.app));
        create_set(p.steps, "Host", json_string(m->engine.host));
        r = orlop_side_create_prerequisites(m->cli, &m->engine, found, p.steps);
        if (!r && defer_dry_run) r = orlop_side_dry_run(m->cli, s.app, &p);
        print_list(BLOCKERS_HEADING, &p.obstacles);
    }
    if (!r && p.obstacles.n)
        r = cli_fail(EXIT_FAILED, "%s cannot be migrated yet; Docker was not touched", m->name);
    if (!r && !m->cli->dry_run) m->journal.steps = json_incref(p.steps);
    source_fini(&s);
    migration_fini(&p);
    return r;
}

static int discover_and_prepare(struct move *m) {
    json_auto_t *found = NULL, *ours = NULL;
    int r = orlop_side_list_resources(m->cli, &ours);
    if (!r) r = discover_app(&m->engine, m->name, &found);
    if (!r) r = plan_and_prepare_migration(m, found, ours);
    return r;
}

/* --- cutover and rollback ---------------------------------------------------------------------- */

/* If the app runs in Docker again, the two copies of its data diverge. */
static int check_stopped_in_docker(const struct move *m) {
    bool runs = false;
    int r = docker_side_is_running(&m->engine, m->journal.steps, &runs);
    if (r || !runs) return r;
    return cli_fail(
        EXIT_FAILED,
        "%s was started in Docker again: stop it there, or revert with 'orlop migrate --undo %s'",
        m->name, m->name);
}

/* Only this node refuses to start the app meanwhile (migration_hold.h). Copying again would empty volumes that are in
 * use, and a rollback must keep what the app wrote. */
static int check_not_started_in_orlop(struct move *m) {
    bool ran = schema_flag(m->journal.steps, "Started");
    int r = ran ? 0 : orlop_side_has_run(m->cli, m->journal.steps, &ran);
    if (r || !ran) return r;
    create_set(m->journal.steps, "Started", json_true());
    (void) journal_save_phase(&m->journal, m->journal.phase); /* prints its own error */
    return cli_fail(EXIT_FAILED,
                    "%s was started in Orlop before its volumes were fully copied: 'orlop migrate "
                    "--undo %s' reverts, and keeps the data that it wrote",
                    m->name, m->name);
}

/* A resumed migration reuses the saved plan, so its inputs must be unchanged. */
static int check_can_resume(struct move *m) {
    if (!source_is_unchanged(m->journal.steps))
        return cli_fail(EXIT_FAILED,
                        "the Compose files or their variables changed during the migration: "
                        "restore them, or revert with 'orlop migrate --undo %s'",
                        m->name);
    if (m->cli->project.files.n || m->output || m->skipped.n)
        fprintf(stderr, "%s: -f, --output and --skip-volume are ignored when resuming\n", m->name);
    return m->journal.phase == PHASE_STARTING ? check_stopped_in_docker(m)
                                              : check_not_started_in_orlop(m);
}

static int cut_over_to_orlop(struct move *m) {
    struct journal *j = &m->journal;
    int r = 0;
    if (j->phase < PHASE_STARTING) {
        fprintf(stderr,
                "%s: stopping it in Docker. If interrupted, it stays down until you resume with "
                "'orlop migrate %s' or revert with --undo\n",
                m->name, m->name);
        r = journal_save_phase(j, PHASE_STOPPING);
        if (!r) r = docker_side_stop(&m->engine, j->steps, m->wait_s);
        /* `up` rereads the Compose files, which a container may have modified before it stopped. */
        if (!r && !source_is_unchanged(j->steps))
            r = cli_fail(EXIT_FAILED, "the Compose files have changed since the plan was made");
        if (!r) r = journal_save_phase(j, PHASE_COPYING);
        if (!r) r = orlop_side_create_and_copy_volumes(m->cli, j->steps);
        if (!r) r = check_stopped_in_docker(m);
        if (!r) r = check_not_started_in_orlop(m);
        if (!r) r = journal_save_phase(j, PHASE_STARTING);
    }
    if (!r) r = orlop_side_start(m->cli, j->steps, m->wait_s);
    return r ? r : journal_save_phase(j, PHASE_MOVED);
}

static int roll_back(struct move *m) {
    struct journal *j = &m->journal;
    json_auto_t *kept = need(json_array());
    if (j->phase == PHASE_STOPPING) create_set(j->steps, "Stopping", json_true());
    bool started = schema_flag(j->steps, "Started");
    /* Errors are ignored: an unreachable Orlop cannot delete data either, and must not prevent the
     * restart in Docker. */
    if (!started && orlop_side_has_run(m->cli, j->steps, &started) == 0 && started)
        create_set(j->steps, "Started", json_true());
    /* A full disk must not prevent the restart in Docker. A later run that resumes from the old
     * phase notices the running containers. */
    (void) journal_save_phase(j, PHASE_UNDOING);
    int r = orlop_side_remove(m->cli, j->steps, kept);
    /* The app must never run in both at once, because bind mounts share their files. */
    int old = r && started
                  ? r
                  : docker_side_start(&m->engine, j->steps, schema_flag(j->steps, "Stopping"));
    if (!r) r = old ? old : journal_save_phase(j, PHASE_NONE);
    if (!old)
        printf("%s is back in Docker, with its data as it was when it stopped there\n", m->name);
    print_labelled_list(stdout, "Data written since then remains in Orlop's volumes:", kept, "");
    return r ? cli_fail((enum exit_code) r,
                        "the undo is incomplete: resume with 'orlop migrate --undo %s'", m->name)
             : 0;
}

static int print_migrated(const struct move *m) {
    printf("%s runs in Orlop. Docker keeps it, stopped, until you choose:\n"
           "  orlop migrate --confirm %s\n"
           "  orlop migrate --undo %s\n",
           m->name, m->name, m->name);
    return 0;
}

int migrate_run(struct move *m) {
    enum phase phase = m->journal.phase;
    if (phase == PHASE_MOVED) return print_migrated(m);
    if (phase > PHASE_MOVED)
        return cli_fail(EXIT_FAILED, "finish 'orlop migrate --%s %s' first",
                        phase == PHASE_UNDOING ? "undo" : "confirm", m->name);
    if (phase)
        printf("%s: resuming a migration that was interrupted while %s\n", m->name,
               journal_phase_name(phase));
    fflush(stdout);
    int r = phase ? check_can_resume(m) : discover_and_prepare(m);
    if (r || m->cli->dry_run) return r;
    r = cut_over_to_orlop(m);
    if (!r) return print_migrated(m);
    if (r == EXIT_INTERRUPTED)
        return cli_fail(EXIT_INTERRUPTED,
                        "resume with 'orlop migrate %s', or revert with 'orlop migrate --undo %s'",
                        m->name, m->name);
    if (!m->journal.phase) return r;
    (void) cli_fail(EXIT_FAILED, "migration of %s failed: reverting", m->name);
    (void) roll_back(m);
    return r;
}

int migrate_undo(struct move *m) {
    size_t n = 1;
    if (m->journal.phase == PHASE_CONFIRMING)
        return cli_fail(EXIT_FAILED, "too late to undo: finish 'orlop migrate --confirm %s'",
                        m->name);
    int r = m->journal.phase == PHASE_MOVED
                ? docker_side_count_workloads(&m->engine, m->journal.steps, &n)
                : 0;
    if (!r && !n)
        r = cli_fail(EXIT_FAILED,
                     "cannot undo: Docker no longer has %s; run 'orlop migrate --confirm %s'",
                     m->name, m->name);
    return r ? r : roll_back(m);
}

int migrate_confirm(struct move *m) {
    struct journal *j = &m->journal;
    json_t *each;
    size_t i;
    if (j->phase != PHASE_MOVED && j->phase != PHASE_CONFIRMING)
        return cli_fail(EXIT_FAILED, "the migration of %s was interrupted while %s", m->name,
                        journal_phase_name(j->phase));
    int r = check_stopped_in_docker(m);
    if (!r) r = journal_save_phase(j, PHASE_CONFIRMING);
    if (!r) r = docker_side_remove(&m->engine, j->steps);
    if (!r) r = journal_save_phase(j, PHASE_NONE);
    if (r) return r;
    json_auto_t *volumes = need(json_array());
    json_array_foreach(json_object_get(j->steps, "Volumes"), i, each) {
        if (*schema_text(each, "Path"))
            inventory_add_unique_string(volumes, schema_text(each, "From"));
    }
    printf("%s is removed from Docker\n", m->name);
    print_labelled_list(stdout, "To delete its old data, run: docker volume rm", volumes, "");
    return 0;
}
