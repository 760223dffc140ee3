// SPDX-License-Identifier: Apache-2.0
/* Block I/O weights and rates. Weights fail without BFQ or, on v2, the I/O cost model. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "cgroup_ops.h"
#include "proto/base/fd.h"

static bool has_file(int dir, const char *name) {
    return faccessat(dir, name, F_OK, 0) == 0;
}

static int no_weights(struct err *err) {
    return err_say(err, -ENOTSUP,
                   "cannot apply block I/O weights: this kernel has no BFQ scheduler");
}

int cgroup__v1_io(int dir, const struct cgroup_limits *l, struct err *err) {
    static const char *const files[CGROUP_RATE__COUNT] = {
        [CGROUP_READ_BPS] = "blkio.throttle.read_bps_device",
        [CGROUP_WRITE_BPS] = "blkio.throttle.write_bps_device",
        [CGROUP_READ_IOPS] = "blkio.throttle.read_iops_device",
        [CGROUP_WRITE_IOPS] = "blkio.throttle.write_iops_device",
        [CGROUP_IO_WEIGHT] = "blkio.bfq.weight_device",
    };
    int r = 0;
    if (l->io_weight)
        r = has_file(dir, "blkio.bfq.weight")
                ? cgroup__write(dir, "blkio.bfq.weight", err, "%u", l->io_weight)
                : no_weights(err);
    for (size_t i = 0; r == 0 && i < l->n_rates; i++) {
        const struct cgroup_rate *d = &l->rates[i];
        if (d->kind == CGROUP_IO_WEIGHT && !has_file(dir, files[d->kind])) return no_weights(err);
        r = cgroup__write(dir, files[d->kind], err, "%u:%u %llu", d->major, d->minor,
                          (unsigned long long) d->rate);
    }
    return r;
}

/* 10..1000 -> 1..10000 */
static unsigned long long cost_weight(uint64_t weight) {
    return 1 + (weight - 10) * 9999 / 990;
}

static int v2_weight(int dir, const char *of, uint64_t weight, struct err *err) {
    if (has_file(dir, "io.bfq.weight"))
        return cgroup__write(dir, "io.bfq.weight", err, "%s %llu", of, (unsigned long long) weight);
    if (has_file(dir, "io.weight"))
        return cgroup__write(dir, "io.weight", err, "%s %llu", of, cost_weight(weight));
    return no_weights(err);
}

int cgroup__v2_io(int dir, const struct cgroup_limits *l, struct err *err) {
    static const char *const keys[CGROUP_RATE__COUNT] = {[CGROUP_READ_BPS] = "rbps",
                                                         [CGROUP_WRITE_BPS] = "wbps",
                                                         [CGROUP_READ_IOPS] = "riops",
                                                         [CGROUP_WRITE_IOPS] = "wiops"};
    int r = l->io_weight ? v2_weight(dir, "default", l->io_weight, err) : 0;
    for (size_t i = 0; r == 0 && i < l->n_rates; i++) {
        const struct cgroup_rate *d = &l->rates[i];
        char device[32];
        snprintf(device, sizeof device, "%u:%u", d->major, d->minor);
        if (d->kind == CGROUP_IO_WEIGHT)
            r = v2_weight(dir, device, d->rate, err);
        else if (d->rate == 0) /* as v1 takes it */
            r = cgroup__write(dir, "io.max", err, "%s %s=max", device, keys[d->kind]);
        else
            r = cgroup__write(dir, "io.max", err, "%s %s=%llu", device, keys[d->kind],
                              (unsigned long long) d->rate);
    }
    return r;
}

int cgroup_set_rate(const char *parent, const char *name, const struct cgroup_rate *rate,
                    struct err *err) {
    const struct cgroup_forest *f = cgroup__forest();
    const struct cgroup_tree *v1 = cgroup__v1_with(f, "blkio");
    const struct cgroup_limits l = {.rates = rate, .n_rates = 1};
    auto_fd int dir = cgroup__open(f, v1 ? v1 : &f->v2, parent, name);
    if (dir < 0) return err_set(err, dir, "cannot open cgroup %s", name);
    return v1 ? cgroup__v1_io(dir, &l, err) : cgroup__v2_io(dir, &l, err);
}
