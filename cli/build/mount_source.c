// SPDX-License-Identifier: Apache-2.0
#include "mount_source.h"

#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/mountinfo.h"

/* What PATH has behind FOLDER: "", or "/more". NULL: it is elsewhere. */
static const char *behind(const char *folder, const char *path) {
    size_t n = strlen(folder) - str_eq(folder, "/");
    if (str_eq(path, folder)) return "";
    return strncmp(path, folder, n) == 0 && path[n] == '/' ? path + n : NULL;
}

static char *joined(const char *folder, const char *rest) {
    return need(mem_printf("%s%s", *rest && str_eq(folder, "/") ? "" : folder, rest));
}

/* ---- what a step may have ---- */

/* An image or a stage, or a view of the context (view.h). */
static bool is_mounted_for_it(const char *store, const struct mountinfo *m) {
    const char *at = behind(store, m->point);
    int view = 0;
    if (!at) return false;
    (void) sscanf(at, "/%*[0-9]/views/%*[0-9]/seen%n", &view);
    return view ||
           (str_eq(m->type, "overlay") && (str_starts(at, "/cache/") || str_starts(at, "/tmp/")));
}

/* A cache mount. Or a context that was fetched, a secret, a socket or a file of /etc, whose paths nobody can guess. */
static bool is_made_for_it(const char *store, const char *path, const struct mount_source *o) {
    const char *at = behind(store, path);
    if (!at) return !o->folder && str_starts(path, "/dev/shm/buildah");
    if (str_starts(at, "/cache/overlay-containers/")) return strstr(at, "/userdata/") != NULL;
    if (str_starts(at, "/tmp/buildah-cache")) return o->of_cache;
    return str_starts(at, o->folder ? "/tmp/buildah-external-artifacts" : "/tmp/");
}

/* FILE: its path in the file system of IN. Each mount of that may show it, and so give it a name. */
static bool has_own_name(const struct mountinfo *all, size_t n, const struct mountinfo *in,
                         const char *file, const struct mount_source *o, const char *bundle) {
    auto_free char *bound = joined(bundle, "/mnt"), *store = need(mem_strdup(bundle));
    for (int i = 0; i < 2 && strchr(store, '/'); i++) *strrchr(store, '/') = 0;
    for (const struct mountinfo *m = all; m < all + n; m++) {
        const char *rest = str_eq(m->device, in->device) ? behind(m->root, file) : NULL;
        if (!rest || behind(bound, m->point)) continue;
        auto_free char *path = joined(m->point, rest);
        if (is_mounted_for_it(store, m) || is_made_for_it(store, path, o)) return true;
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
    const char *rest = in ? behind(in->point, o->path) : NULL;
    if (!rest) return false;
    auto_free char *file = joined(in->root, rest);
    return has_own_name(all, n, in, file, o, bundle);
}
