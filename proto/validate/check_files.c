// SPDX-License-Identifier: Apache-2.0
/* Validates a service's mounts, secrets and configs. */
#include "check_service.h"

#include <errno.h>
#include <string.h>

#include "check.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/subpath.h"
#include "proto/model/checkout_mount.h"
#include "proto/model/value.h"

static bool is_subpath(const char *s) {
    char path[CHECK_TEXT_MAX];
    size_t n = strlen(s);
    if (n + 2 > sizeof path) return false;
    path[0] = '/';
    memcpy(path + 1, s, n + 1);
    return check_is_abs_path(path);
}

static int check_bind(const Orlop__Mount *m, struct err *err) {
    static const char *const recursive[] = {"", "enabled", "disabled", "writable", "readonly"},
                             *const spread[] = {"",       "private", "rprivate", "slave",
                                                "rslave", "shared",  "rshared"};
    size_t r = 0, p = 0;
    while (r < array_len(recursive) && !str_eq(m->recursive, recursive[r])) r++;
    while (p < array_len(spread) && !str_eq(m->propagation, spread[p])) p++;
    if (r == array_len(recursive) || p == array_len(spread))
        return err_say(err, -EINVAL,
                       "bind mount %s: invalid recursive \"%.20s\" or propagation \"%.20s\"",
                       m->target, m->recursive, m->propagation);
    return m->read_only || !str_eq(m->recursive, "readonly")
               ? 0
               : err_say(err, -EINVAL,
                         "bind mount %s: recursive: readonly requires read_only: true", m->target);
}

static bool is_valid_checkout_mount(const Orlop__Mount *m) {
    if (m->kind == ORLOP__MOUNT__KIND__IMAGE)
        return str_starts(m->target, CHECKOUT_MOUNT_FILES "/");
    return m->kind == ORLOP__MOUNT__KIND__VOLUME && *m->source && subpath_is_clean(m->subpath) &&
           subpath_of(m->subpath, CHECKOUT_MOUNT_DIRECTORY);
}

static int check_mount(const struct check_refs *refs, const Orlop__Mount *m, struct err *err) {
    int r = value_target(m->target, err);
    if (r < 0) return err_wrap(err, r, "mount target");
    if (*m->subpath && !is_subpath(m->subpath))
        return err_say(err, -EINVAL, "mount %s: subpath \"%.200s\" is not a relative path",
                       m->target, m->subpath);
    if (*m->image_digest && m->kind != ORLOP__MOUNT__KIND__IMAGE && !refs->kept)
        return err_say(err, -EINVAL, "mount %s has an image digest but is not an image mount",
                       m->target);
    if (m->of_checkout && !is_valid_checkout_mount(m))
        return err_say(err, -EINVAL, "mount %s is not one of a Git source", m->target);
    switch (m->kind) {
    case ORLOP__MOUNT__KIND__VOLUME:
        if (*m->source && !map_get(&refs->volumes, m->source))
            return err_say(err, -EINVAL, "volume %s is not defined", m->source);
        return 0;
    case ORLOP__MOUNT__KIND__BIND:
        if (!check_is_abs_path(m->source))
            return err_say(err, -EINVAL, "bind source \"%.200s\" is not an absolute path",
                           m->source);
        return check_bind(m, err);
    case ORLOP__MOUNT__KIND__TMPFS:
        if (m->tmpfs_mode > 07777)
            return err_say(err, -EINVAL, "tmpfs %s: invalid mode %o", m->target, m->tmpfs_mode);
        return 0;
    case ORLOP__MOUNT__KIND__IMAGE:
        r = check__image(m->source, m->image_digest, err);
        return r < 0 ? err_wrap(err, r, "mount %s", m->target) : 0;
    case ORLOP__MOUNT__KIND__KIND_UNSET:
    case _ORLOP__MOUNT__KIND_IS_INT_SIZE:
        break;
    }
    return err_say(err, -EINVAL, "mount %s: unknown kind %d", m->target, (int) m->kind);
}

static int check_secret_or_config_refs(Orlop__ContentUse *const *v, size_t n,
                                       const struct map *defs, const char *what, size_t *bytes,
                                       struct err *err) {
    for (size_t i = 0; i < n; i++) {
        const Orlop__Content *c = map_get(defs, v[i]->source);
        if (!c) return err_say(err, -EINVAL, "%s %s is not defined", what, v[i]->source);
        *bytes += c->data.len;
        int r = value_target(v[i]->target, err);
        if (r < 0) return err_wrap(err, r, "%s %s", what, v[i]->source);
        if (v[i]->mode > 07777)
            return err_say(err, -EINVAL, "%s %s: invalid mode %o", what, v[i]->source, v[i]->mode);
        if (v[i]->uid == UINT32_MAX || v[i]->gid == UINT32_MAX)
            return err_say(err, -EINVAL, "%s %s: uid or gid 4294967295 is invalid", what,
                           v[i]->source);
    }
    return 0;
}

/* Mounts, secrets and configs need unique targets, and must fit into one start request. */
static int check_unique_mount_targets(const Orlop__Service *s, struct err *err) {
    struct map seen = {0};
    size_t n = s->n_mounts, uses = n + s->n_secrets, all = uses + s->n_configs;
    int r = all <= LIMIT_SERVICE_MOUNTS
                ? 0
                : err_say(err, -EINVAL, "%zu mounts, secrets and configs; at most %d", all,
                          LIMIT_SERVICE_MOUNTS);
    for (size_t i = 0; i < all && !r; i++) {
        const char *target = i < n      ? s->mounts[i]->target
                             : i < uses ? s->secrets[i - n]->target
                                        : s->configs[i - uses]->target;
        r = map_get(&seen, target) ? err_say(err, -EINVAL, "%s is mounted twice", target)
                                   : map_set(&seen, target, &seen);
    }
    map_fini(&seen);
    return r;
}

int check_task_secrets_configs_size(const char *tenant, size_t bytes, struct err *err) {
    size_t max = *tenant ? LIMIT_TENANT_CONTENT_BYTES : CHECK_TASK_CONTENT_BYTES;
    return bytes <= max
               ? 0
               : err_say(err, -EINVAL, "its secrets and configs have more than %zu MiB", max >> 20);
}

int check__mounts_and_process_settings(const struct check_refs *refs, const Orlop__Service *s,
                                       struct err *err) {
    int r = check__unless_empty(s->working_dir, value_path, err);
    if (r < 0) return err_wrap(err, r, "working_dir");
    r = check__unless_empty(s->hostname, value_hostname, err);
    if (!r) r = check__unless_empty(s->user, value_user, err);
    if (!r) r = check__unless_empty(s->stop_signal, value_signal, err);
    for (size_t i = 0; i < s->n_mounts && !r; i++) r = check_mount(refs, s->mounts[i], err);
    size_t bytes = 0; /* in the node's memory, for each task */
    if (!r)
        r = check_secret_or_config_refs(s->secrets, s->n_secrets, &refs->secrets, "secret", &bytes,
                                        err);
    if (!r)
        r = check_secret_or_config_refs(s->configs, s->n_configs, &refs->configs, "config", &bytes,
                                        err);
    if (!r && !refs->kept) r = check_task_secrets_configs_size(refs->app->tenant, bytes, err);
    return r < 0 ? r : check_unique_mount_targets(s, err);
}
