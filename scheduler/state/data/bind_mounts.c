// SPDX-License-Identifier: Apache-2.0
#include "bind_mounts.h"

#include "proto/base/subpath.h"
#include "proto/model/docker_socket.h"
#include "system_paths.h"

bool binds_include_all_writable(const struct state *s) {
    return s->rules >= RULES_ALL_HOST_PATHS;
}

bool binds_is_host_path(const Orlop__Service *def, const Orlop__Mount *m) {
    return m->kind == ORLOP__MOUNT__KIND__BIND && !m->is_socket && !docker_socket_is(def, m);
}

bool binds_is_app_path(const Orlop__Service *def, const Orlop__Mount *m) {
    return binds_is_host_path(def, m) && !system_paths_contain(m->source);
}

bool binds_writes_data_at(const Orlop__Service *def, const char *path) {
    for (size_t i = 0; i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        const bool overlaps = subpath_of(m->source, path) || subpath_of(path, m->source);
        if (overlaps && !m->read_only && binds_is_app_path(def, m)) return true;
    }
    return false;
}

bool binds_uses_data_of(const Orlop__Service *def, const Orlop__App *app) {
    for (size_t i = 0; i < def->n_mounts; i++) {
        if (!binds_is_app_path(def, def->mounts[i])) continue;
        for (size_t k = 0; k < app->n_services; k++)
            if (binds_writes_data_at(app->services[k], def->mounts[i]->source)) return true;
    }
    return false;
}

bool binds_is_in_snapshot_policy(const Orlop__Service *def, const Orlop__Mount *m) {
    for (size_t i = 0; def->snapshot && i < def->snapshot->n_binds; i++)
        if (subpath_of(m->source, def->snapshot->binds[i])) return true;
    return false;
}

size_t binds_project_directory(const struct app *a, const Orlop__Service *def, const char **ret) {
    const char *dir = def->snapshot ? def->snapshot->project_directory : "";
    size_t len = strlen(dir);
    if (!len && a->files) {
        const char *next_file = strstr(a->files, ",/");
        dir = a->files;
        len = next_file ? (size_t) (next_file - dir) : strlen(dir);
        while (len && dir[len] != '/') len--;
    }
    *ret = dir;
    return len;
}

bool binds_is_in_project(const struct app *a, const Orlop__Service *def, const Orlop__Mount *m) {
    const char *dir;
    size_t len = binds_project_directory(a, def, &dir);
    /* A project in "/" would include the whole host. */
    return len > 1 && strncmp(m->source, dir, len) == 0 &&
           (!m->source[len] || m->source[len] == '/');
}

bool binds_is_data(const Orlop__Service *def, const Orlop__Mount *m) {
    return binds_is_host_path(def, m) && (!m->read_only || binds_is_in_snapshot_policy(def, m));
}

bool binds_contain_data(const Orlop__App *app, const char *path) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *def = app->services[i];
        for (size_t k = 0; k < def->n_mounts; k++)
            if (binds_is_data(def, def->mounts[k]) && subpath_of(def->mounts[k]->source, path))
                return true;
    }
    return false;
}

bool binds_is_backed_up(const struct app *a, const Orlop__Service *def, const Orlop__Mount *m) {
    if (a->owner.set || !subpath_is_clean_absolute(m->source)) return false;
    if (binds_is_in_snapshot_policy(def, m)) return true;
    if (binds_include_all_writable(a->state) && !m->read_only && binds_is_app_path(def, m))
        return true;
    /* A node captures nested paths with the outermost one, whose size limit must not apply to data. */
    return binds_is_in_project(a, def, m) &&
           (!m->read_only || !binds_contain_data(a->spec->app, m->source));
}
