// SPDX-License-Identifier: Apache-2.0
#include "agent/images/state_usage.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/app_disk_usage.h"
#include "proto/model/disk_space.h"
#include "runtime/fs/usage.h"
#include "runtime/linux/anonymous_volume.h"

enum type { IMAGES, BUILDS, VOLUMES, SNAPSHOTS, CONTAINERS, LOGS, CLUSTER, OTHER, TYPES };
enum { LARGEST_MAX = 10 };

static const char *const type_names[TYPES] = {"images",     "builds", "volumes", "snapshots",
                                              "containers", "logs",   "cluster", "other"};

struct volume {
    char name[NAME_MAX + 1];
    struct disk_usage usage;
};

struct survey {
    struct disk_space disk;
    struct disk_usage of[TYPES];
    struct volume largest[LARGEST_MAX + 1]; /* descending; the last one is about to be dropped */
    size_t n_largest;
    struct map volumes, tasks; /* those of apps -> uint64_t[TYPES], bytes */
};

/* Adds what was measured for the volume or task NAME to its entry in ITEMS, if an app has it. */
static void attribute(const struct map *items, const char *name, enum type t, uint64_t bytes) {
    uint64_t *of = map_get(items, name);
    if (of) of[t] += bytes;
}

typedef void visit_fn(struct survey *s, int dir, const char *name);

static void visit_entries(struct survey *s, int parent, const char *name, visit_fn *visit) {
    auto_fd int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = fd < 0 ? NULL : fd_entries(fd);
    if (!d) {
        disk_usage_add(parent, name, &s->of[OTHER]); /* a stray file, or marked as partial */
        return;
    }
    for (const struct dirent *e; (e = readdir(d));)
        if (!str_eq(e->d_name, ".") && !str_eq(e->d_name, "..")) visit(s, fd, e->d_name);
    closedir(d);
}

static double fraction_of_disk_used(const struct disk_space *d, const struct disk_usage *u) {
    double bytes = (double) u->bytes / (double) (d->bytes + 1);
    double inodes = d->inodes ? (double) u->inodes / (double) d->inodes : 0;
    return bytes > inodes ? bytes : inodes;
}

static void visit_volume(struct survey *s, int dir, const char *name) {
    if (str_eq(name, ".swaps")) {
        disk_usage_add(dir, name, &s->of[SNAPSHOTS]);
        return;
    }

    struct volume v = {0};
    snprintf(v.name, sizeof v.name, "%s", name);
    disk_usage_add(dir, name, &v.usage);
    s->of[VOLUMES].bytes += v.usage.bytes;
    s->of[VOLUMES].inodes += v.usage.inodes;
    s->of[VOLUMES].partial |= v.usage.partial;
    attribute(&s->volumes, name, VOLUMES, v.usage.bytes);
    if (*name == '.') return; /* being created or removed */
    double share = fraction_of_disk_used(&s->disk, &v.usage);
    size_t i = s->n_largest;
    for (; i && fraction_of_disk_used(&s->disk, &s->largest[i - 1].usage) < share; i--)
        s->largest[i] = s->largest[i - 1];
    s->largest[i] = v;
    if (s->n_largest < LARGEST_MAX) s->n_largest++;
}

static void visit_task_dir_entry(struct survey *s, int dir, const char *name) {
    enum type t = str_eq(name, "log") ? LOGS : str_eq(name, ANONYMOUS_DIR) ? VOLUMES : CONTAINERS;
    disk_usage_add(dir, name, &s->of[t]);
}

static void visit_task(struct survey *s, int dir, const char *name) {
    struct disk_usage before[TYPES];
    memcpy(before, s->of, sizeof before);
    visit_entries(s, dir, name, visit_task_dir_entry);
    for (enum type t = IMAGES; t < TYPES; t++)
        attribute(&s->tasks, name, t, s->of[t].bytes - before[t].bytes);
}

static enum type usage_type_of_dir(const char *name) {
    static const struct {
        const char *name;
        enum type type;
    } known[] = {{"images", IMAGES},   {"build", BUILDS},     {"snapshots", SNAPSHOTS},
                 {"swaps", SNAPSHOTS}, {"memory", SNAPSHOTS}, {"raft", CLUSTER},
                 {"agent", CLUSTER},   {"cluster", CLUSTER},  {"reserve", CLUSTER},
                 {"logs", LOGS}};
    for (size_t i = 0; i < array_len(known); i++)
        if (str_eq(known[i].name, name)) return known[i].type;
    return OTHER;
}

static void visit_state_dir_entry(struct survey *s, int dir, const char *name) {
    if (str_eq(name, "volumes"))
        visit_entries(s, dir, name, visit_volume);
    else if (str_eq(name, "tasks"))
        visit_entries(s, dir, name, visit_task);
    else
        disk_usage_add(dir, name, &s->of[usage_type_of_dir(name)]);
}

struct response {
    struct survey survey;
    Orlop__StateUsage message;
    Orlop__DiskSpace disk;
    Orlop__StateUsage__Part parts[TYPES + LARGEST_MAX], *list[TYPES + LARGEST_MAX];
};

static void add_usage_to_response(struct response *x, size_t i, enum type t,
                                  const struct disk_usage *u) {
    orlop__state_usage__part__init(&x->parts[i]);
    x->parts[i].type = type_names[t];
    x->parts[i].bytes = u->bytes;
    x->parts[i].inodes = u->inodes;
    x->list[i] = &x->parts[i];
    x->message.partial |= u->partial;
}

/* --- apps --- */

static int track_items(struct map *items, const char *const *names, size_t n, struct arena *a) {
    for (size_t i = 0; i < n; i++) {
        uint64_t *bytes = arena_alloc(a, TYPES * sizeof *bytes);
        if (!bytes || map_set(items, names[i], memset(bytes, 0, TYPES * sizeof *bytes)) < 0)
            return -ENOMEM;
    }
    return 0;
}

static int track_apps(struct survey *s, const Orlop__ImageUsageRequest *q, struct arena *a) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < q->n_apps; i++) {
        r = track_items(&s->volumes, q->apps[i]->volumes, q->apps[i]->n_volumes, a);
        if (r == 0) r = track_items(&s->tasks, q->apps[i]->tasks, q->apps[i]->n_tasks, a);
    }
    return r;
}

static void add_items(Orlop__AppDiskUsage *to, const struct map *items, const char *const *names,
                      size_t n) {
    for (size_t i = 0; i < n; i++) {
        const uint64_t *bytes = map_get(items, names[i]);
        to->volume_bytes += bytes[VOLUMES];
        to->container_bytes += bytes[CONTAINERS];
        to->log_bytes += bytes[LOGS];
    }
}

static int list_apps(struct response *x, const Orlop__ImageUsageRequest *q,
                     const struct image_group *images, struct arena *a) {
    Orlop__StateUsage *m = &x->message;
    Orlop__AppDiskUsage *all = arena_alloc(a, (q->n_apps + 1) * sizeof *all);
    m->apps = arena_alloc(a, (q->n_apps + 1) * sizeof(void *));
    if (!all || !m->apps) return -ENOMEM;

    for (size_t i = 0; i < q->n_apps; i++) {
        const Orlop__AppFiles *files = q->apps[i];
        Orlop__AppDiskUsage *usage = &all[i];
        orlop__app_disk_usage__init(usage);
        usage->app = files->app;
        usage->image_bytes = images[i].usage.shared_bytes + images[i].usage.own_bytes;
        add_items(usage, &x->survey.volumes, files->volumes, files->n_volumes);
        add_items(usage, &x->survey.tasks, files->tasks, files->n_tasks);
        if (app_disk_usage_total(usage)) m->apps[m->n_apps++] = usage;
    }
    app_disk_usage_sort(m->apps, m->n_apps);
    return 0;
}

int state_usage_measure(const char *state, const Orlop__ImageUsageRequest *q,
                        const struct image_group *images, struct arena *a, Orlop__StateUsage **ret,
                        struct err *err) {
    struct response *x = arena_alloc(a, sizeof *x);
    if (!x) return err_set(err, -ENOMEM, "cannot measure %s", state);
    *x = (struct response){.message = ORLOP__STATE_USAGE__INIT};
    struct survey *s = &x->survey;
    int r = disk_space_read(state, &s->disk);
    if (r == 0) r = track_apps(s, q, a);
    if (r == 0) visit_entries(s, AT_FDCWD, state, visit_state_dir_entry);
    if (r == 0) r = list_apps(x, q, images, a);
    map_fini(&s->volumes);
    map_fini(&s->tasks);
    if (r < 0) return err_set(err, r, "cannot measure %s", state);

    for (enum type t = IMAGES; t < TYPES; t++) add_usage_to_response(x, t, t, &s->of[t]);
    for (size_t i = 0; i < s->n_largest; i++) {
        add_usage_to_response(x, TYPES + i, VOLUMES, &s->largest[i].usage);
        x->parts[TYPES + i].name = s->largest[i].name;
    }
    x->message.disk = disk_space_to_pb(&s->disk, &x->disk);
    x->message.parts = x->list;
    x->message.n_parts = TYPES;
    x->message.largest = x->list + TYPES;
    x->message.n_largest = s->n_largest;
    *ret = &x->message;
    return 0;
}
