// SPDX-License-Identifier: Apache-2.0
#include "contents.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "coverage.h"
#include "data_snapshots.h"
#include "proto/model/restore_operand.h"
#include "proto/model/zone.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/data/data_losses.h"

enum { CONTENTS_ENTRIES_MAX = 16384, CONTENTS_NOTES_MAX = 500 }; /* both go into one log entry */
enum { CONTENTS_REASON_MAX = 40 }; /* leaves room for the remedy in an error */

/* --- finding entries in catalogs --- */

struct saved_part {
    Orlop__BackupApp *app; /* NULL: not found */
    Orlop__BackupUpload *upload;
    size_t index;
};

static struct saved_part find_part_in_catalog(const Orlop__BackupCatalog *c,
                                              const Orlop__DataEntry *e) {
    for (size_t i = 0; c && i < c->n_apps; i++) {
        Orlop__BackupApp *app = c->apps[i];
        for (size_t k = 0; k < app->n_uploads; k++) {
            Orlop__BackupUpload *u = app->uploads[k];
            for (size_t p = 0; p < u->n_parts && p < u->n_names; p++)
                if (data_is_in_snapshot_part(e, app->snap, u->parts[p]))
                    return (struct saved_part){app, u, p};
        }
    }
    return (struct saved_part){0};
}

static int64_t saved_time_ms(struct saved_part p) {
    return p.upload->backup ? p.upload->time_unix_ms : p.app->snap->moment_unix_ms;
}

bool contents_catalog_lacks_entry(const Orlop__BackupCatalog *catalog, const Orlop__DataEntry *e) {
    return e->kind != DATA_KIND(PROJECT_FILE) && !*e->excluded &&
           !find_part_in_catalog(catalog, e).app;
}

/* Why its node has omitted the project file E, or NULL. Deleting one is an ordinary edit of the project. */
static const char *why_project_file_omitted(const Orlop__BackupRecord *found,
                                            const Orlop__DataEntry *e) {
    char prefix[TENANT_FULL_MAX + ERR_TEXT_MAX];
    snprintf(prefix, sizeof prefix, "%s: host path %.100s: ", e->app, e->name);
    for (size_t i = 0; i < found->n_notes; i++) {
        if (!str_starts(found->notes[i], prefix)) continue;
        const char *reason = found->notes[i] + strlen(prefix);
        if (!str_eq(reason, "it does not exist")) return reason;
    }
    return NULL;
}

const char *contents_why_no_longer_saved(const struct state *s, const Orlop__BackupCatalog *catalog,
                                         const Orlop__BackupRecord *found,
                                         const Orlop__DataEntry *e) {
    const char *reason = e->kind == DATA_KIND(PROJECT_FILE) ? why_project_file_omitted(found, e)
                         : data_cannot_be_saved(s, e)       ? e->excluded
                                                            : NULL;
    return reason && contents_find_in_last_backup(s, e) && !find_part_in_catalog(catalog, e).app
               ? reason
               : NULL;
}

const char *contents_app_of(const Orlop__DataEntry *e, char buf[static TENANT_FULL_MAX]) {
    return *e->app ? e->app : tenant_beside(e->name, DATA_NO_APP, buf);
}

/* --- selecting --- */

int contents_select_app_data(struct choice *c, const struct state *s, const char *app,
                             const Orlop__BackupCatalog *catalog, struct err *why) {
    auto_data_list struct data_list data = {0};
    const struct app *a = data_deployed_app(s, app);
    int r = a ? selection_make_for_backup(c, a, why) : selection_make_data_only(c, s, app, why);
    if (r < 0) return r;
    if (data_list(s, (struct data_filter){.app = app, .project_files = true}, &data) < 0)
        return err_set(why, -ENOMEM, "backup");
    /* Project files sort last. For an app without data, the cluster state is enough. */
    for (size_t i = 0; !r && i < data.n; i++) {
        const Orlop__DataEntry *e = data.v[i];
        bool wanted = e->kind == DATA_KIND(PROJECT_FILE)
                          ? c->n_places > 0
                          : !*e->task && contents_catalog_lacks_entry(catalog, e);
        if (wanted) r = selection_add_entry(c, s, e, why);
    }
    return r;
}

/* --- keeping earlier copies --- */

/* The app of the new catalog that gets data of OLD. Without newer data, it keeps OLD's definition. */
static Orlop__BackupApp *find_or_add_app_for_old_data(struct contents *c,
                                                      const Orlop__BackupApp *old) {
    Orlop__BackupApp *app = backup_catalog_find_app(c->catalog, old->status->app);
    if (!app) {
        app = pb_new(c->arena, backup_app);
        if (!app || !(app->status = pb_new(c->arena, backup_app_status))) return NULL;
        app->status->app = old->status->app;
        PB_LIST_ADD(c->arena, c->catalog, apps, app);
    }
    if (app->n_uploads) return app;
    app->backup = old->backup;
    app->snap = old->snap;
    app->manifest = old->manifest;
    app->status->time_unix_ms = old->status->time_unix_ms;
    return app;
}

static void carry_over_previous_part(struct contents *c, struct saved_part old) {
    Orlop__BackupApp *app = find_or_add_app_for_old_data(c, old.app);
    Orlop__BackupUpload *u = NULL;
    if (!app) return;
    for (size_t i = 0; i < app->n_uploads; i++)
        if (str_eq(app->uploads[i]->restic_id, old.upload->restic_id)) u = app->uploads[i];
    if (!u) {
        if (!(u = arena_copy(c->arena, &old.upload->base))) return;
        u->n_parts = u->n_names = 0;
        u->backup = backup_number_of_upload(old.app, old.upload);
        u->time_unix_ms = saved_time_ms(old);
        PB_LIST_ADD(c->arena, app, uploads, u);
    }
    if (pb_list_has(u->names, u->n_names, old.upload->names[old.index])) return;
    PB_LIST_ADD(c->arena, u, names, old.upload->names[old.index]);
    PB_LIST_ADD(c->arena, u, parts, old.upload->parts[old.index]);
    app->status->bytes += old.upload->parts[old.index]->bytes;
    if (!old.upload->parts[old.index]->place->project_file &&
        u->time_unix_ms < app->status->time_unix_ms)
        app->status->time_unix_ms = u->time_unix_ms;
}

/* The previous copy of a nested host path is of no use if this backup has the outer one. */
static struct saved_part find_part_in_previous_backup(const struct contents *c,
                                                      const Orlop__DataEntry *e) {
    const struct saved_part old = find_part_in_catalog(c->previous, e);
    Orlop__DataEntry outer = *e;
    if (!old.app || *e->task || e->kind == DATA_KIND(VOLUME)) return old;
    outer.name = old.upload->parts[old.index]->place->path;
    return find_part_in_catalog(c->catalog, &outer).app ? (struct saved_part){0} : old;
}

/* DROPPED is from contents_why_no_longer_saved. */
static void carry_over_and_report_missing(struct contents *c, const Orlop__DataEntry *e,
                                          const char *dropped) {
    char what[DATA_TEXT_MAX], time[ZONE_TEXT_MAX], name[TENANT_FULL_MAX];
    const struct saved_part old = find_part_in_previous_backup(c, e);
    const char *app = contents_app_of(e, name);
    data_describe(e, what);
    if (old.app) carry_over_previous_part(c, old);
    if (old.app && !c->missing.code && dropped)
        err_say(&c->missing, -ENODATA,
                "%.100s is no longer saved (%.*s); fix that, or accept it with `orlop data rm`",
                what, (int) MIN(strcspn(dropped, ";"), CONTENTS_REASON_MAX), dropped);
    if (old.app && !c->missing.code)
        err_say(&c->missing, -ENODATA, "%.100s is missing on node %s; restore it%s", what, e->node,
                data_deployed_app(c->state, app) ? ""
                : e->kind == DATA_KIND(VOLUME)   ? ", or give it up with `orlop volume rm`"
                                                 : ", or give it up with `orlop data rm`");
    if (c->found->n_notes >= CONTENTS_NOTES_MAX) return;
    const char *note =
        old.app
            ? backup_printf(c->arena, "%s: changes to %s on node %s since %s", app, what, e->node,
                            zone_format(&(struct zone){0}, saved_time_ms(old) / 1000, time))
            : backup_printf(c->arena, "%s: %s on node %s, which could not be saved", app, what,
                            e->node);
    PB_LIST_ADD(c->arena, c->found, notes, note);
}

/* A project file that is absent from a node that was backed up has been deleted. */
static void carry_over_project_file(struct contents *c, const Orlop__DataEntry *e) {
    const Orlop__BackupApp *app = backup_catalog_find_app(c->catalog, e->app);
    const struct node *n = state_node(c->state, e->node);
    if (!app || (n && n->up && app->backup == c->catalog->info->number)) return;
    const struct saved_part old = find_part_in_previous_backup(c, e);
    if (old.app) carry_over_previous_part(c, old);
}

/* An app that could not be saved at all keeps everything, also what the inventory does not know yet. */
static void carry_over_failed_app(struct contents *c, const Orlop__BackupApp *app) {
    Orlop__BackupApp *old =
        c->previous ? backup_catalog_find_app(c->previous, app->status->app) : NULL;
    if (!old || app->n_uploads || !data_deployed_app(c->state, app->status->app)) return;
    for (size_t i = 0; i < old->n_uploads; i++)
        for (size_t k = 0; k < old->uploads[i]->n_parts && k < old->uploads[i]->n_names; k++)
            carry_over_previous_part(c, (struct saved_part){old, old->uploads[i], k});
}

/* --- completing a catalog --- */

/* Returns a key for E that stays the same if E moves to another node or is mounted read-only. */
static const char *entry_key(Orlop__DataEntry e, char buf[static DATA_KEY_MAX]) {
    if (!e.per_node) e.node = "*";
    if (e.kind == DATA_KIND(PROJECT_FILE)) e.kind = DATA_KIND(BIND);
    return data_key(&e, buf);
}

static void add_entry_record(struct contents *c, const Orlop__DataEntry *e, bool dropped) {
    char key[DATA_KEY_MAX];
    const struct saved_part saved = find_part_in_catalog(c->catalog, e);
    Orlop__BackupContents *all = c->catalog->contents;
    if (!saved.app) return;
    const bool full = all->n_entries == CONTENTS_ENTRIES_MAX;
    all->truncated |= full && e->kind != DATA_KIND(PROJECT_FILE);
    Orlop__BackupEntry *m = full ? NULL : pb_new(c->arena, backup_entry);
    if (!m) return;
    m->key = arena_strdup(c->arena, entry_key(*e, key));
    m->dropped = dropped;
    m->app = saved.app->status->app;
    m->backup = c->catalog->info->number;
    m->time_unix_ms = saved_time_ms(saved);
    m->data_only = saved.app->snap->data_only;
    PB_LIST_ADD(c->arena, all, entries, m);
}

/* The number of entries is limited, so project files are added last. */
static void add_entry_records(struct contents *c, const char *const *dropped) {
    c->catalog->contents = pb_new(c->arena, backup_contents);
    for (int project_files = 0; c->catalog->contents && project_files <= 1; project_files++)
        for (size_t i = 0; i < c->data->n; i++)
            if ((c->data->v[i]->kind == DATA_KIND(PROJECT_FILE)) == project_files)
                add_entry_record(c, c->data->v[i], dropped[i]);
}

static bool app_has_inventory_data(const struct contents *c, const Orlop__BackupApp *app) {
    Orlop__BackupApp *apps[] = {(Orlop__BackupApp *) (uintptr_t) app};
    const Orlop__BackupCatalog only = {.n_apps = 1, .apps = apps};
    for (size_t i = 0; i < c->data->n; i++)
        if (find_part_in_catalog(&only, c->data->v[i]).app) return true;
    return false;
}

/* The saved state lacks an app that is down, even if it was up when its data was captured. */
static void drop_or_mark_removed_apps(struct contents *c) {
    Orlop__BackupCatalog *m = c->catalog;
    size_t kept = 0;
    for (size_t i = 0; i < m->n_apps; i++) {
        Orlop__BackupApp *app = m->apps[i];
        if (!data_deployed_app(c->state, app->status->app)) {
            if (!app_has_inventory_data(c, app)) continue;
            app->snap->data_only = true;
        }
        m->apps[kept++] = app;
    }
    m->n_apps = kept;
}

static void add_referenced_backup(Orlop__BackupInfo *info, uint64_t number) {
    for (size_t i = 0; i < info->n_uses; i++)
        if (info->uses[i] == number) return;
    if (number != info->number) info->uses[info->n_uses++] = number;
}

static void summarize_catalog(struct contents *c) {
    const Orlop__BackupCatalog *m = c->catalog;
    size_t n_uploads = 1;
    for (size_t i = 0; i < backup_catalog_count_all(m); i++)
        n_uploads += backup_catalog_app_or_batch(m, i)->n_uploads;
    m->info->uses = arena_alloc(c->arena, n_uploads * sizeof *m->info->uses);
    for (size_t i = 0; m->info->uses && i < backup_catalog_count_all(m); i++) {
        const Orlop__BackupApp *app = backup_catalog_app_or_batch(m, i);
        m->info->bytes += app->status->bytes;
        if (app->n_uploads && !pb_list_has(m->info->apps, m->info->n_apps, app->status->app))
            PB_LIST_ADD(c->arena, m->info, apps, app->status->app);
        for (size_t k = 0; k < app->n_uploads; k++)
            add_referenced_backup(m->info, backup_number_of_upload(app, app->uploads[k]));
    }
}

/* After a data loss the backup counts as incomplete. Otherwise the last backup with that data could expire. */
static void flag_unresolved_data_loss(struct contents *c) {
    char what[DATA_TEXT_MAX];
    const Orlop__DataEntry *e = data_losses_find(c->state);
    if (e && !c->missing.code)
        err_say(&c->missing, -ENODATA,
                "the loss of %.100s on node %s is unresolved; see `orlop status`",
                data_describe(e, what), e->node);
}

void contents_finalize_catalog(struct contents *c) {
    const char **dropped = arena_alloc(c->arena, (c->data->n + 1) * sizeof *dropped);
    if (!dropped) return;
    /* Computed before the earlier copies are added to the catalog, which would hide what is missing. */
    for (size_t i = 0; i < c->data->n; i++)
        dropped[i] = contents_why_no_longer_saved(c->state, c->catalog, c->found, c->data->v[i]);
    for (size_t i = 0; i < c->catalog->n_apps; i++) carry_over_failed_app(c, c->catalog->apps[i]);
    for (size_t i = 0; i < c->data->n; i++) {
        const Orlop__DataEntry *e = c->data->v[i];
        if (dropped[i] || contents_catalog_lacks_entry(c->catalog, e))
            carry_over_and_report_missing(c, e, dropped[i]);
        if (e->kind == DATA_KIND(PROJECT_FILE)) carry_over_project_file(c, e);
    }
    flag_unresolved_data_loss(c);
    drop_or_mark_removed_apps(c);
    summarize_catalog(c);
    add_entry_records(c, dropped);
}

/* --- the last backup --- */

const Orlop__BackupEntry *contents_find_in_last_backup(const struct state *s,
                                                       const Orlop__DataEntry *e) {
    char key[DATA_KEY_MAX];
    const Orlop__BackupState *m = backups_get(s);
    const Orlop__BackupContents *all = m && !e->diverged ? m->record->contents : NULL;
    entry_key(*e, key);
    for (size_t i = 0; all && i < all->n_entries; i++)
        if (str_eq(all->entries[i]->key, key)) return all->entries[i];
    return NULL;
}

int contents_index_last_backup(const struct state *s, struct map *ret) {
    const Orlop__BackupState *m = backups_get(s);
    const Orlop__BackupContents *all = m ? m->record->contents : NULL;
    int r = 0;
    for (size_t i = 0; !r && all && i < all->n_entries; i++)
        if (!map_get(ret, all->entries[i]->key))
            r = map_set(ret, all->entries[i]->key, all->entries[i]);
    return r;
}

const Orlop__BackupEntry *contents_find_in_index(const struct map *index,
                                                 const Orlop__DataEntry *e) {
    char key[DATA_KEY_MAX];
    return e->diverged ? NULL : map_get(index, entry_key(*e, key));
}

bool contents_is_no_longer_saved(const struct state *s, const Orlop__DataEntry *e) {
    const Orlop__BackupEntry *m = contents_find_in_last_backup(s, e);
    return m && m->dropped;
}

void contents_forget_backup_entry(struct state *s, const Orlop__DataEntry *e) {
    const Orlop__BackupEntry *m = contents_find_in_last_backup(s, e);
    if (!m) return;
    Orlop__BackupContents *all = backups_get(s)->record->contents;
    size_t kept = 0;
    for (size_t i = 0; i < all->n_entries; i++)
        if (all->entries[i] != m) all->entries[kept++] = all->entries[i];
    all->n_entries = kept;
}

bool contents_are_known(const struct state *s) {
    const Orlop__BackupState *m = backups_get(s);
    return !m || (m->record->contents ? !m->record->contents->truncated : !m->record->attempt);
}

struct restore_operand {
    const char *prefix, *name; /* both empty: the whole app */
};

static struct restore_operand operand_to_restore(const struct state *s, const Orlop__DataEntry *e,
                                                 const Orlop__BackupEntry *m) {
    const struct restore_operand whole_app = {"", ""};
    if (!m->data_only && !data_deployed_app(s, m->app)) return whole_app;

    const bool is_mounted = !m->data_only && str_eq(m->app, e->app) && *e->service;
    if (is_mounted) return (struct restore_operand){"", e->service};

    /* Restoring more than an unused volume would overwrite the data that the app uses now. The saved app may have a
     * service of the volume's name. */
    if (e->kind != DATA_KIND(VOLUME)) return whole_app;
    return (struct restore_operand){RESTORE_VOLUME_PREFIX, tenant_bare(e->name)};
}

void contents_format_restore_command(const struct state *s, const Orlop__DataEntry *e,
                                     const Orlop__BackupEntry *m, char *command) {
    const struct tenant_id owner = tenant_of(m->app);
    const struct restore_operand part = operand_to_restore(s, e, m);
    snprintf(command, ERR_TEXT_MAX, "orlop%s%s restore %s%s%s%s --from %" PRIu64,
             owner.set ? " --tenant " : "", owner.name, tenant_bare(m->app), *part.name ? " " : "",
             part.prefix, part.name, m->backup);
}

int contents_restore_command(const struct state *s, const Orlop__DataEntry *e, char *command) {
    const Orlop__BackupEntry *m = contents_find_in_last_backup(s, e);
    if (m) contents_format_restore_command(s, e, m, command);
    return m != NULL;
}
