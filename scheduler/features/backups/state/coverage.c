// SPDX-License-Identifier: Apache-2.0
#include "coverage.h"

#include <errno.h>
#include <stdarg.h>

#include "proto/model/microvm.h"
#include "scheduler/features/images/state/local_images.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/selection.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/rows.h"

enum { BACKUP_TEXT_MAX = 640, COVERAGE_LINES_MAX = 1000 };

char *backup_printf(struct arena *a, const char *fmt, ...) {
    char text[BACKUP_TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    str_make_printable(text, "");
    return arena_strdup(a, text);
}

const char *backup_format_size(uint64_t bytes, char buf[static BACKUP_SIZE_MAX]) {
    static const char units[] = "KMGTPE";
    const char *unit = units;
    for (; bytes >> 20; bytes >>= 10) unit++;
    if (bytes < 1024)
        snprintf(buf, BACKUP_SIZE_MAX, "%u B", (unsigned) bytes);
    else
        snprintf(buf, BACKUP_SIZE_MAX, "%.1f %ciB", (double) bytes / 1024, *unit);
    return buf;
}

char *backup_part_name(struct arena *a, const Orlop__BackupUpload *u,
                       const Orlop__SnapPlace *place) {
    char *name =
        *place->volume ? backup_printf(a, "volume-%.200s", tenant_bare(place->volume))
        : *place->path
            ? backup_printf(a, "bind%.200s", place->path)
            : backup_printf(a, "%s-%s-%u",
                            place->kind == ORLOP__SNAP_PLACE__KIND__ROOT ? "disk" : "anonymous",
                            place->service, place->slot);
    for (char *c = name; c && *c; c++)
        if (*c == '/' || *c == '~') *c = '-';
    bool taken = name && pb_list_has(u->names, u->n_names, name);
    return taken ? backup_printf(a, "%s~%zu", name, u->n_names) : name;
}

Orlop__BackupApp *backup_catalog_find_app(const Orlop__BackupCatalog *c, const char *app) {
    for (size_t i = 0; i < c->n_apps; i++)
        if (str_eq(c->apps[i]->status->app, app)) return c->apps[i];
    return NULL;
}

static void list_omitted_data_of_app(struct arena *a, const struct app *app,
                                     Orlop__BackupStatus *out) {
    struct choice c;
    /* An app that cannot be saved now is reported as a failure. Its notes may then be incomplete. */
    if (selection_make_for_backup(&c, app, NULL) == -ENOMEM) a->exhausted = true;
    for (size_t i = 0; i < c.snap.n_left_out; i++)
        PB_LIST_ADD(a, out, not_covered, backup_printf(a, "%s: %s", app->name, c.snap.left_out[i]));
    selection_fini(&c);
}

/* Skips data that a deployed service mounts, because the app's own notes already list it. */
static void list_if_excluded(struct arena *a, const struct state *s, const Orlop__DataEntry *e,
                             Orlop__BackupStatus *out) {
    char what[DATA_TEXT_MAX];
    if (state_preview(s, e->app)) return;
    const struct app *app = data_deployed_app(s, e->app);
    const char *reason = e->excluded;
    if (!*reason || (app && !e->diverged && spec_find(app->spec, e->service))) return;
    PB_LIST_ADD(a, out, not_covered,
                backup_printf(a, "%s on node %s: %s", data_describe(e, what), e->node, reason));
}

void coverage_list_omitted(struct arena *a, const struct state *s,
                           const Orlop__BackupRecord *record, Orlop__BackupStatus *out) {
    auto_data_list struct data_list data = {0};
    void *app;
    for (size_t i = 0;
         out->n_not_covered < COVERAGE_LINES_MAX && map_next(&s->apps, &i, NULL, &app);)
        if (coverage_has_app(app)) list_omitted_data_of_app(a, app, out);
    if (data_list(s, (struct data_filter){0}, &data) < 0) a->exhausted = true;
    for (size_t i = 0; out->n_not_covered < COVERAGE_LINES_MAX && i < data.n; i++)
        list_if_excluded(a, s, data.v[i], out);
    size_t running_sandboxes = 0;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &app);)
        running_sandboxes += sandbox_is_app(((const struct app *) app)->spec->app);
    if (running_sandboxes)
        PB_LIST_ADD(a, out, not_covered,
                    backup_printf(a, "running sandboxes: %zu", running_sandboxes));
    for (size_t i = 0; out->n_not_covered < COVERAGE_LINES_MAX && i < record->n_notes; i++)
        PB_LIST_ADD_WORD(a, out, not_covered, record->notes[i]);
    if (out->n_not_covered >= COVERAGE_LINES_MAX) PB_LIST_ADD_WORD(a, out, not_covered, "and more");
}

struct image_search {
    const struct state *state;
    struct map *found;
};

static int add_image_name(void *ctx, const struct image_holder *h) {
    const struct image_search *x = ctx;
    const bool is_preview = !*h->app->tenant && state_preview(x->state, h->app->name);
    return h->app->verification || is_preview
               ? 0
               : map_set(x->found, h->digest, str_writable(h->image));
}

int coverage_add_images(const struct state *s, unsigned holders, struct map *images) {
    return local_images_visit(s, holders, add_image_name, &(struct image_search){s, images});
}

Orlop__BackupImages *coverage_list_saved_images(struct arena *a, const Orlop__BackupCatalog *c) {
    enum { RECORDED_IMAGES_MAX = 1024 }; /* the list goes into one log entry */
    Orlop__BackupImages *m = c->n_images <= RECORDED_IMAGES_MAX ? pb_new(a, backup_images) : NULL;
    if (!m) return NULL;
    m->backup = c->info->number;
    m->time_unix_ms = c->info->time_unix_ms;
    m->digests = c->images;
    m->n_digests = c->n_images;
    return m;
}
