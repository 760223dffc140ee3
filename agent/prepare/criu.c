// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/criu.h"

#include <errno.h>
#include <fcntl.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "proto/model/docker_socket.h"
#include "proto/model/tenant.h"

#define RIGHTS_FILE "orlop-rights"

/* Returns the first setting that prevents a checkpoint, or NULL. */
static const char *unsupported_setting(const Orlop__TaskSpec *task) {
    const Orlop__Service *s = task->spec;
    if (s->tty) return "`tty`";
    if (s->init) return "`init`";
    if (s->privileged) return "`privileged`";
    if (s->system_paths_unconfined) return "`systempaths=unconfined`";
    if (s->n_devices || s->n_device_requests) return "devices";
    if (*s->userns_mode) return "a user namespace";
    if (*s->apparmor) return "an AppArmor profile";
    if (*s->pid_mode || *s->pid_of) return "`pid`";
    if (*s->ipc_mode || *s->ipc_of) return "`ipc`";
    if (str_eq(s->network_mode, "host") || *s->network_of) return "a shared network namespace";
    if (s->on_partition == ORLOP__SERVICE__ON_PARTITION__STOP) return "`on_partition: stop`";
    if (s->lease_extra_ms) return "`standby.max_loss`";
    for (size_t i = 0; i < s->n_mounts; i++)
        if (docker_socket_is(s, s->mounts[i])) return "a docker.sock";
    for (size_t i = 0; i < s->n_mounts; i++) {
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__BIND) return "a bind mount";
        if (*s->mounts[i]->of_service) return "a volume of another service";
    }
    for (size_t i = 0; i < task->n_volumes; i++)
        if (task->volumes[i]->n_options) return "a volume that has `driver_opts`";
    return NULL;
}

int criu_check_task_supported(const Orlop__TaskSpec *task, struct criu_programs *ret,
                              struct err *err) {
    const char *obstacle = unsupported_setting(task);
    if (tenant_of(task->app).set)
        return err_say(err, -EPERM,
                       "tenants can save the memory of micro-VMs only, not of containers");
    if (obstacle)
        return err_say(err, -EOPNOTSUPP, "cannot save the memory of a container with %s", obstacle);
    if (program_in_path("criu", ret->criu) < 0)
        return err_say(
            err, -EOPNOTSUPP,
            "a container's memory snapshot needs criu, which is not installed on its node");
    return program_find("orlop-criu", "../runtime/criu", ret->helper, err);
}

/* Returns NULL if M is not a named volume. */
static const char *volume_name_of(const Orlop__TaskSpec *task, const Orlop__Mount *m) {
    for (size_t i = 0; m->kind == ORLOP__MOUNT__KIND__VOLUME && i < task->n_volumes; i++)
        if (str_eq(task->volumes[i]->key, m->source)) return task->volumes[i]->name;
    return NULL;
}

const char *criu_find_uncaptured_volume(const Orlop__TaskSpec *task,
                                        const Orlop__CaptureRequest *q) {
    for (size_t i = 0; i < task->spec->n_mounts; i++) {
        const char *volume = volume_name_of(task, task->spec->mounts[i]);
        bool kept = !volume;
        for (size_t k = 0; !kept && k < q->n_places; k++)
            kept = q->places[k]->place && str_eq(q->places[k]->place->volume, volume);
        if (!kept) return task->spec->mounts[i]->target;
    }
    return NULL;
}

const char *criu_find_shared_written_mount(const Orlop__TaskSpec *task,
                                           const Orlop__TaskSpec *other) {
    for (size_t i = 0; i < other->spec->n_mounts; i++) {
        const Orlop__Mount *m = other->spec->mounts[i];
        const char *volume = volume_name_of(other, m);
        if (m->read_only) continue;
        if (str_eq(m->of_service, task->service) && str_eq(other->app, task->app)) return m->target;
        for (size_t k = 0; volume && k < task->spec->n_mounts; k++) {
            const char *own = volume_name_of(task, task->spec->mounts[k]);
            if (own && str_eq(own, volume)) return task->spec->mounts[k]->target;
        }
    }
    return NULL;
}

/* Serializes the settings of S that determine a process's privileges and that CRIU restores from
 * its images. */
static uint8_t *pack_privileges(const Orlop__Service *s, size_t *ret_len) {
    Orlop__Service r = ORLOP__SERVICE__INIT;
#define SAME(field) (r.field = s->field)
#define SAME_LIST(field) (SAME(field), SAME(n_##field))
    SAME(image_digest);
    SAME(user);
    SAME_LIST(group_add);
    SAME_LIST(group_names);
    SAME_LIST(cap_add);
    SAME_LIST(cap_drop);
    SAME(new_privileges);
    SAME(seccomp_unconfined);
    SAME(seccomp_profile);
    SAME_LIST(ulimits);
    SAME(oom_score_adj);
    SAME_LIST(sysctls);
    SAME(read_only);
    SAME(shm_size_bytes);
    SAME_LIST(mounts);
    SAME_LIST(secrets);
    SAME_LIST(configs);
    return pb_pack(&r.base, ret_len);
}

int criu_save_privileges(const Orlop__Service *s, int folder, struct err *err) {
    size_t len;
    auto_free uint8_t *rights = pack_privileges(s, &len);
    auto_fd int fd = openat(folder, RIGHTS_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int r = fd < 0 ? -errno : !rights ? -ENOMEM : fd_write_all(fd, rights, len);
    return r < 0 ? err_set(err, r, "cannot record the container's privileges") : 0;
}

int criu_check_privileges_unchanged(const Orlop__Service *s, int folder, struct err *err) {
    size_t len, saved_len = 0;
    auto_free uint8_t *rights = pack_privileges(s, &len);
    auto_free char *saved = NULL;
    int r = rights ? fd_read_file(folder, RIGHTS_FILE, len + 1, &saved, &saved_len) : -ENOMEM;
    if (r < 0 && r != -EFBIG)
        return err_set(err, r, "cannot read the container's saved privileges");
    if (r == 0 && len == saved_len && memcmp(rights, saved, len) == 0) return 0;
    return err_say(err, -EPERM, "its image, mounts or privileges have changed since the snapshot");
}
