// SPDX-License-Identifier: Apache-2.0
/* Validates x-orlop.snapshot. */
#include <errno.h>

#include "check.h"
#include "check_service.h"
#include "proto/base/str.h"
#include "proto/model/schedule.h"
#include "snapshot_file.h"

static int check_snapshot_hook(Orlop__Hook *h, const char *what, struct err *err) {
    if (h && h->privileged) return err_say(err, -EINVAL, "%s cannot be privileged", what);
    return h ? check__hooks(&h, 1, what, err) : 0;
}

static const char *zone_name_of(const Orlop__SnapshotPolicy *p) {
    return p->zone ? p->zone->name : "";
}

/* Services with the same schedule share their snapshots, so their retention must match. */
static int check_same_schedule_retention(const Orlop__App *app, const Orlop__Service *s,
                                         struct err *err) {
    const Orlop__SnapshotPolicy *p = s->snapshot;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__SnapshotPolicy *o = app->services[i]->snapshot;
        if (!o || !str_eq(o->schedule, p->schedule)) continue;
        if (o->keep_ms == p->keep_ms && o->keep_count == p->keep_count &&
            str_eq(zone_name_of(o), zone_name_of(p)))
            return 0;
        return err_say(err, -EINVAL,
                       "its snapshots are taken with those of %s, which has the same schedule: "
                       "give both the same `keep` and `timezone`",
                       app->services[i]->name);
    }
    return 0;
}

/* Copy targets are nodes and object stores, which tenants cannot access. */
static int check_copy_targets(const struct check_refs *refs, const Orlop__SnapshotPolicy *p,
                              struct err *err) {
    if (p->n_copies && *refs->app->tenant)
        return err_say(err, -EINVAL, "tenant %s must not have snapshot.copies", refs->app->tenant);
    if (p->n_copies > SNAP_COPIES_MAX)
        return err_say(err, -EINVAL, "a snapshot has at most %d copies", SNAP_COPIES_MAX);
    for (size_t i = 0; i < p->n_copies; i++)
        if (!snap_copy_is_valid_target(p->copies[i]))
            return err_say(err, -EINVAL,
                           "a snapshot copy target must be a node name or " SNAP_COPY_STORE
                           "SECRET");
    return 0;
}

enum { NO_BACKUP_MOUNTS_MAX = 64 };

static int check_binds_and_verify_schedule(const struct check_refs *refs,
                                           const Orlop__SnapshotPolicy *p, struct err *err) {
    struct schedule when;
    for (size_t i = 0; i < p->n_binds; i++)
        if (!check_is_abs_path(p->binds[i]))
            return err_say(err, -EINVAL, "snapshot.binds must have absolute paths");
    if (p->n_no_backup_mounts > NO_BACKUP_MOUNTS_MAX)
        return err_say(err, -EINVAL, "at most %d mounts can have `backup: false`",
                       NO_BACKUP_MOUNTS_MAX);
    if (!*p->verify) return 0;
    if (*refs->app->tenant)
        return err_say(err, -EINVAL, "tenant %s must not have snapshot.verify", refs->app->tenant);
    return schedule_parse(p->verify, p->zone, &when, err);
}

int check__snapshot(const struct check_refs *refs, const Orlop__Service *s, struct err *err) {
    const Orlop__SnapshotPolicy *p = s->snapshot;
    struct schedule when;
    if (*s->cloned_from && !check_is_app_name(s->cloned_from))
        return err_say(err, -EINVAL, "cloned_from is not an app name");
    if (!p) return 0;
    int r = check_snapshot_hook(p->before, "snapshot.before", err);
    if (!r) r = check_snapshot_hook(p->after, "snapshot.after", err);
    if (!r) r = check_copy_targets(refs, p, err);
    if (!r) r = check_binds_and_verify_schedule(refs, p, err);
    if (r < 0 || !*p->schedule) return r;
    r = schedule_parse(p->schedule, p->zone, &when, err);
    if (r < 0) return r;
    if (!p->keep_ms == !p->keep_count || p->keep_count > SCHEDULE_SNAPSHOTS_MAX)
        return err_say(err, -EINVAL, "snapshot `keep` must be a duration, or a count of 1 to %d",
                       SCHEDULE_SNAPSHOTS_MAX);
    if (refs->kept) return 0;
    if (*refs->app->tenant && when.every_s && when.every_s < SCHEDULE_TENANT_EVERY_S)
        return err_say(err, -EINVAL,
                       "tenant %s must not take a snapshot more often than once a minute",
                       refs->app->tenant);
    return check_same_schedule_retention(refs->app, s, err);
}
