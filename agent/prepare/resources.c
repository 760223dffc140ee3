// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/resources.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/microvm.h"
#include "proto/model/tenant.h"
#include "proto/model/value.h"

static enum cgroup_rate_kind kind_of(Orlop__DeviceRate__Kind k) {
    switch (k) {
    case ORLOP__DEVICE_RATE__KIND__READ_BPS:
        return CGROUP_READ_BPS;
    case ORLOP__DEVICE_RATE__KIND__WRITE_BPS:
        return CGROUP_WRITE_BPS;
    case ORLOP__DEVICE_RATE__KIND__READ_IOPS:
        return CGROUP_READ_IOPS;
    case ORLOP__DEVICE_RATE__KIND__WRITE_IOPS:
        return CGROUP_WRITE_IOPS;
    case ORLOP__DEVICE_RATE__KIND__WEIGHT:
        return CGROUP_IO_WEIGHT;
    case ORLOP__DEVICE_RATE__KIND__KIND_UNSET:
    case _ORLOP__DEVICE_RATE__KIND_IS_INT_SIZE:
        break;
    }
    return CGROUP_RATE__COUNT;
}

static int add_rates(const Orlop__Resources *r, struct arena *a, struct cgroup_limits *l,
                     struct err *err) {
    struct cgroup_rate *v = arena_alloc(a, (r->n_device_rates + 1) * sizeof *v);
    if (!v) return err_set(err, -ENOMEM, "cannot set the limits of block devices");
    for (size_t i = 0; i < r->n_device_rates; i++) {
        const Orlop__DeviceRate *d = r->device_rates[i];
        struct stat st;
        if (stat(d->path, &st) < 0) return err_set(err, -errno, "blkio_config: %s", d->path);
        if (!S_ISBLK(st.st_mode))
            return err_say(err, -EINVAL, "blkio_config: %s is not a block device", d->path);
        v[i] = (struct cgroup_rate){.kind = kind_of(d->kind),
                                    .major = major(st.st_rdev),
                                    .minor = minor(st.st_rdev),
                                    .rate = d->rate};
    }
    l->rates = v;
    l->n_rates = r->n_device_rates;
    return 0;
}

/* A few of the usual size would take all that there may be on a machine. And as a ulimit, a tenant's nproc would count the
 * processes that other tenants have of the same user. */
static uint64_t pids_of(const Orlop__TaskSpec *task) {
    const Orlop__Service *s = task->spec;
    uint64_t pids = s->resources ? s->resources->pids_limit : 0;
    if (!tenant_of(task->app).set) return pids;
    if (!pids) pids = DEFAULT_TENANT_PIDS;
    for (size_t i = 0; i < s->n_ulimits; i++)
        if (str_eq(s->ulimits[i]->name, "nproc") && s->ulimits[i]->hard < pids)
            pids = s->ulimits[i]->hard;
    return pids ? pids : 1; /* 0 would be none */
}

int resources_limits(const Orlop__TaskSpec *task, struct arena *a, struct cgroup_limits *ret,
                     struct err *err) {
    const Orlop__Resources *r = task->spec->resources;
    *ret = (struct cgroup_limits){.pids = pids_of(task)};
    if (!r) return 0;
    *ret = (struct cgroup_limits){.memory_bytes = r->memory_limit_bytes,
                                  .memory_reservation_bytes = r->memory_reservation_bytes,
                                  .memory_swap_bytes = r->memory_swap_bytes,
                                  .has_swappiness = r->has_swappiness,
                                  .swappiness = r->swappiness,
                                  .oom_kill_disable = r->oom_kill_disable,
                                  .cpu_millis = r->cpu_limit_millis,
                                  .cpu_weight_millis = r->cpu_reservation_millis,
                                  .cpu_shares = r->cpu_shares,
                                  .cpuset = str_empty(r->cpuset) ? NULL : r->cpuset,
                                  .io_weight = r->io_weight,
                                  .pids = pids_of(task)};
    return add_rates(r, a, ret, err);
}

void resources_weigh(struct cgroup_limits *l) {
    enum { USUAL = 1024, IO_USUAL = 100 };
    uint64_t most = l->cpu_millis && l->cpu_millis < 256000 ? l->cpu_millis * USUAL / 1000 : USUAL;
    uint64_t wanted = l->cpu_shares ? l->cpu_shares : l->cpu_weight_millis * USUAL / 1000;
    l->cpu_shares = wanted && wanted < most ? wanted : most;
    if (l->io_weight > IO_USUAL) l->io_weight = IO_USUAL;
}

int resources_disk(const char *path, unsigned *ret_major, unsigned *ret_minor, struct err *err) {
    char link[64];
    auto_free char *text = NULL;
    struct stat st;
    size_t n;
    if (stat(path, &st) < 0) return err_set(err, -errno, "cannot stat %s", path);
    *ret_major = major(st.st_dev);
    *ret_minor = minor(st.st_dev);
    snprintf(link, sizeof link, "/sys/dev/block/%u:%u", *ret_major, *ret_minor);
    auto_fd int dir = open(link, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return err_say(err, -EOPNOTSUPP,
                       "this node cannot limit disk bandwidth: no block device found for %s", path);
    if (faccessat(dir, "partition", F_OK, 0) < 0) return 0;
    int r = fd_read_file(dir, "../dev", sizeof link, &text, &n);
    if (r < 0) return err_set(err, r, "cannot find the disk of %s", path);
    return sscanf(text, "%u:%u", ret_major, ret_minor) == 2 ? 0 : -EIO;
}

int resources_share(uint64_t bytes, const char *path, struct arena *a, struct cgroup_limits *l,
                    struct err *err) {
    static const enum cgroup_rate_kind both[] = {CGROUP_READ_BPS, CGROUP_WRITE_BPS};
    unsigned disk[2];
    if (!bytes) return 0;
    int r = resources_disk(path, &disk[0], &disk[1], err);
    if (r < 0) return r;
    struct cgroup_rate *v = arena_alloc(a, (l->n_rates + array_len(both)) * sizeof *v);
    if (!v) return err_set(err, -ENOMEM, "cannot set the limits of block devices");
    for (size_t i = 0; i < l->n_rates; i++) v[i] = l->rates[i];
    for (size_t i = 0; i < array_len(both); i++)
        v[l->n_rates + i] = (struct cgroup_rate){
            .kind = both[i], .major = disk[0], .minor = disk[1], .rate = bytes};
    l->rates = v;
    l->n_rates += array_len(both);
    return 0;
}

static int keep_to(const char *cpuset, struct cgroup_limits *l, struct err *err) {
    if (!*cpuset) return 0;
    if (!l->cpuset) l->cpuset = cpuset;
    if (value_cpuset_is_within(l->cpuset, cpuset)) return 0;
    return err_say(err, -EPERM, "cpuset %.60s is not within the tenant's CPUs, %.60s", l->cpuset,
                   cpuset);
}

int resources_of(const Orlop__TaskSpec *task, const char *state, struct arena *a,
                 struct cgroup_limits *ret, struct err *err) {
    int r = resources_limits(task, a, ret, err);
    if (r == 0 && !microvm_wanted(task->spec)) /* QEMU limits a micro-VM's rate */
        r = resources_share(task->device_bytes, state, a, ret, err);
    if (r == 0) r = keep_to(task->cpuset, ret, err);
    if (r == 0 && tenant_of(task->app).set) resources_weigh(ret);
    ret->counts_sockets = tenant_of(task->app).set;
    return r;
}
