// SPDX-License-Identifier: Apache-2.0
#include "mount_source.h"

#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/mountinfo.h"

/* The rest of PATH below FOLDER ("" or "/more"), or NULL if it is outside. */
static const char *path_below(const char *folder, const char *path) {
    size_t n = strlen(folder) - str_eq(folder, "/");
    if (str_eq(path, folder)) return "";
    return strncmp(path, folder, n) == 0 && path[n] == '/' ? path + n : NULL;
}

static char *join_path(const char *folder, const char *rest) {
    return need(mem_printf("%s%s", *rest && str_eq(folder, "/") ? "" : folder, rest));
}

/* --- allowed mount sources -------------------------------------------------------------------- */

/* An image or a stage, or a view of the context (view.h). */
static bool is_stage_or_context_mount(const char *store, const struct mountinfo *m) {
    const char *at = path_below(store, m->point);
    int view = 0;
    if (!at) return false;
    (void) sscanf(at, "/%*[0-9]/views/%*[0-9]/seen%n", &view);
    return view ||
           (str_eq(m->type, "overlay") && (str_starts(at, "/cache/") || str_starts(at, "/tmp/")));
}

/* A cache mount, or something at an unguessable path: a downloaded context, a secret, a socket or a
 * generated /etc file. */
static bool is_buildah_temp_or_cache_path(const char *store, const char *path,
                                          const struct mount_source *o) {
    const char *at = path_below(store, path);
    if (!at) return !o->folder && str_starts(path, "/dev/shm/buildah");
    if (str_starts(at, "/cache/overlay-containers/")) return strstr(at, "/userdata/") != NULL;
    if (str_starts(at, "/tmp/buildah-cache")) return o->of_cache;
    return str_starts(at, o->folder ? "/tmp/buildah-external-artifacts" : "/tmp/");
}

/* FILE is relative to the file system of IN. Checks whether any mount of that file system exposes
 * it at an allowed path. */
static bool has_allowed_path(const struct mountinfo *all, size_t n, const struct mountinfo *in,
                             const char *file, const struct mount_source *o, const char *bundle) {
    auto_free char *bound = join_path(bundle, "/mnt"), *store = need(mem_strdup(bundle));
    for (int i = 0; i < 2 && strchr(store, '/'); i++) *strrchr(store, '/') = 0;
    for (const struct mountinfo *m = all; m < all + n; m++) {
        const char *rest = str_eq(m->device, in->device) ? path_below(m->root, file) : NULL;
        if (!rest || path_below(bound, m->point)) continue;
        auto_free char *path = join_path(m->point, rest);
        if (is_stage_or_context_mount(store, m) || is_buildah_temp_or_cache_path(store, path, o))
            return true;
    }
    return false;
}

bool mount_source_allowed(const char *mountinfo, const char *bundle, const struct mount_source *o) {
    size_t n = 0, lines = 1;
    for (const char *at = mountinfo; *at; at++) lines += *at == '\n';
    auto_free char *text = need(mem_strdup(mountinfo));
    auto_free struct mountinfo *all = need(mem_array(lines, sizeof *all));
    const struct mountinfo *in = NULL;
    for (char *next = text; mountinfo_next(&next, &all[n]); n++)
        if (all[n].id == o->mount) in = &all[n];
    const char *rest = in ? path_below(in->point, o->path) : NULL;
    if (!rest) return false;
    auto_free char *file = join_path(in->root, rest);
    return has_allowed_path(all, n, in, file, o, bundle);
}
