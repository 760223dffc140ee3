// SPDX-License-Identifier: Apache-2.0
#include "data_mount.h"

#include "docker_socket.h"
#include "proto/base/str.h"
#include "revision.h"
#include "tenant.h"

bool data_mount_holds_data(const Orlop__Service *def, const Orlop__Mount *m) {
    if (m->kind == ORLOP__MOUNT__KIND__VOLUME) return true;
    return m->kind == ORLOP__MOUNT__KIND__BIND && !m->read_only && !m->is_socket &&
           !docker_socket_is(def, m);
}

Orlop__Mount *data_mount_at(const Orlop__Service *def, const char *path) {
    for (size_t i = 0; i < def->n_mounts; i++)
        if (str_eq(def->mounts[i]->target, path)) return def->mounts[i];
    return NULL;
}

const Orlop__Volume *data_mount_volume(const Orlop__App *app, const Orlop__Mount *m) {
    for (size_t i = 0; m->kind == ORLOP__MOUNT__KIND__VOLUME && i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->key, m->source)) return app->volumes[i];
    return NULL;
}

const char *data_mount_bound_path(Orlop__KeyValue *const *options, size_t n) {
    const char *type = "", *device = NULL;
    for (size_t i = 0; i < n; i++) {
        if (str_eq(options[i]->key, "type")) type = options[i]->value;
        if (str_eq(options[i]->key, "device")) device = options[i]->value;
    }
    return !*type || str_eq(type, "none") ? device : NULL;
}

struct location {
    const Orlop__Mount *mount;
    const char *name, *device;
};

static struct location locate(const Orlop__App *app, const Orlop__Mount *m) {
    const Orlop__Volume *v = data_mount_volume(app, m);
    struct location l = {.mount = m, .name = *m->source ? m->source : m->target, .device = ""};
    if (v) l.name = tenant_bare(v->name);
    for (size_t i = 0; v && i < v->n_options; i++)
        if (str_eq(v->options[i]->key, "device")) l.device = v->options[i]->value;
    return l;
}

const char *data_mount_name(const Orlop__App *app, const Orlop__Mount *m) {
    return locate(app, m).name;
}

static bool mounts_location(const Orlop__App *app, const Orlop__Mount *m,
                            const struct location *data) {
    if (m->kind != data->mount->kind || !str_eq(m->subpath, data->mount->subpath)) return false;
    const struct location l = locate(app, m);
    return str_eq(l.name, data->name) && str_eq(l.device, data->device);
}

bool data_mount_stays(const Orlop__App *app, const Orlop__Mount *m, const Orlop__App *other,
                      const Orlop__Service *def) {
    const struct location data = locate(app, m);
    const Orlop__Mount *at_path = data_mount_at(def, m->target);
    if (at_path) return mounts_location(other, at_path, &data);

    for (size_t i = 0; i < def->n_mounts; i++)
        if (mounts_location(other, def->mounts[i], &data)) return true;
    return false;
}

bool data_mount_is_written_by(const Orlop__App *app, const Orlop__Mount *m, const Orlop__App *other,
                              const Orlop__Service *def) {
    const struct location data = locate(app, m);
    for (size_t i = 0; i < def->n_mounts; i++)
        if (!def->mounts[i]->read_only && mounts_location(other, def->mounts[i], &data))
            return true;
    return false;
}

const char *data_mount_find_moved(const Orlop__App *before, const Orlop__App *after,
                                  const char *service) {
    const Orlop__Service *now = revisions_find_service(before, service);
    const Orlop__Service *next = revisions_find_service(after, service);
    for (size_t i = 0; now && next && i < now->n_mounts; i++) {
        const Orlop__Mount *m = now->mounts[i];
        if (data_mount_holds_data(now, m) && !data_mount_stays(before, m, after, next))
            return m->target;
    }
    return NULL;
}
