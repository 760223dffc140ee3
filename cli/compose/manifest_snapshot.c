// SPDX-License-Identifier: Apache-2.0
/* x-orlop.snapshot, x-orlop.backup and x-orlop.disposable. */
#include <string.h>

#include "manifest.h"
#include "proto/base/subpath.h"
#include "proto/base/timespan.h"
#include "proto/model/schedule.h"

enum { KEEP_DAY_MS = 24 * 3600 * 1000 };

static Orlop__Hook *convert_snapshot_hook(struct cf_manifest *m, const struct cf_node *command) {
    if (!command) return NULL;
    Orlop__Hook *h = cf_m_alloc(m, sizeof *h);
    orlop__hook__init(h);
    cf_m_texts(m, command, &h->command, &h->n_command);
    if (!h->n_command) cf_issue(m->c, command, "value", "the command is empty");
    return h;
}

/* Parses a count or an age, such as "30", "7d" or "12h". Returns false if it is invalid. */
static bool parse_retention(struct cf_manifest *m, const char *text, Orlop__SnapshotPolicy *p) {
    uint32_t days;
    int64_t ns;
    if (str_to_u32(text, SCHEDULE_SNAPSHOTS_MAX, &p->keep_count) == 0) return p->keep_count > 0;
    if (str_ends(text, "d") &&
        str_to_u32(cf_strndup(m->c, text, strlen(text) - 1), UINT16_MAX, &days) == 0)
        p->keep_ms = (uint64_t) days * KEEP_DAY_MS;
    else if (timespan_parse(text, &ns, NULL) == 0 && ns > 0)
        p->keep_ms = (uint64_t) ns / 1000000;
    return p->keep_ms >= 1000;
}

static Orlop__SnapshotPolicy *get_or_create_policy(struct cf_manifest *m, Orlop__Service *s) {
    if (!s->snapshot)
        orlop__snapshot_policy__init(s->snapshot = cf_m_alloc(m, sizeof *s->snapshot));
    return s->snapshot;
}

static bool has_bind_mount_below(const Orlop__Service *s, const char *dir) {
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__BIND && subpath_of(s->mounts[i]->source, dir))
            return true;
    return false;
}

static void read_binds(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *list) {
    for (size_t i = 0; list && i < list->n; i++) {
        const char *path = cf_path_expand(m->c, list->items[i]->s);
        if (path && has_bind_mount_below(s, path))
            CF_M_ADD(m, s->snapshot->binds, s->snapshot->n_binds, cf_m_text(m, path));
        else
            cf_issue(m->c, list->items[i], "value",
                     "the service has no bind mount at or below host path \"%.200s\"",
                     list->items[i]->s);
    }
}

/* Records the project directory unless it holds the first Compose file, which the scheduler assumes. */
static void record_project_directory(struct cf_manifest *m, Orlop__Service *s) {
    struct compose_project *c = m->c;
    if (!c->paths || !c->paths->n || !has_bind_mount_below(s, c->directory)) return;
    const char *first = c->paths->items[0]->s;
    const char *name = *first == '/' ? subpath_of(first, c->directory) : first;
    if (!name || strchr(name, '/'))
        get_or_create_policy(m, s)->project_directory = cf_m_text(m, c->directory);
}

void cf_m_mount_backup(struct cf_manifest *m, Orlop__Service *s, const Orlop__Mount *mount,
                       const struct cf_node *v) {
    const struct cf_node *own = cf_get(v, "x-orlop"), *backup = cf_get(own, "backup");
    if (!backup || cf_get_bool(own, "backup")) return;

    const bool is_named_volume = mount->kind == ORLOP__MOUNT__KIND__VOLUME && *mount->source;
    if (!is_named_volume && mount->kind != ORLOP__MOUNT__KIND__BIND) {
        cf_issue(m->c, backup, "value", "only a named volume or a bind mount can have this key");
        return;
    }
    Orlop__SnapshotPolicy *p = get_or_create_policy(m, s);
    CF_M_ADD(m, p->no_backup_mounts, p->n_no_backup_mounts, mount->target);
}

void cf_m_snapshot(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct cf_node *own = cf_get(service, "x-orlop"), *x = cf_get(own, "snapshot");
    const struct cf_node *text = cf_get(x, "schedule"), *keep = cf_get(x, "keep"),
                         *zone = cf_get(x, "timezone");
    record_project_directory(m, s);
    if (cf_get(own, "backup") && !cf_get_bool(own, "backup"))
        get_or_create_policy(m, s)->no_backup = true;
    if (cf_get_bool(own, "disposable")) get_or_create_policy(m, s)->disposable = true;
    if (!x) return;
    Orlop__SnapshotPolicy *p = get_or_create_policy(m, s);
    p->before = convert_snapshot_hook(m, cf_get(x, "before"));
    p->after = convert_snapshot_hook(m, cf_get(x, "after"));
    cf_m_texts(m, cf_get(x, "copies"), &p->copies, &p->n_copies);
    read_binds(m, s, cf_get(x, "binds"));
    p->verify = cf_m_schedule(m, cf_get(x, "verify"));
    if (!text && (keep || (zone && !*p->verify)))
        cf_issue(m->c, keep ? keep : zone, "required", "this key requires a snapshot `schedule`");
    if (!text && !*p->verify) return;
    p->schedule = cf_m_schedule(m, text);
    p->zone = cf_m_zone(m, zone);
    if (text && !parse_retention(m, keep ? keep->s : "7d", p))
        cf_issue(m->c, keep, "value",
                 "invalid retention \"%.40s\": use an age such as 7d, or a count from 1 to %d",
                 keep->s, SCHEDULE_SNAPSHOTS_MAX);
}
