// SPDX-License-Identifier: Apache-2.0
/* CPU, memory and block device limits. */
#include <errno.h>

#include "check.h"
#include "check_service.h"
#include "proto/model/value.h"

enum {
    SHARES_MIN = 2,
    SHARES_MAX = 262144,
    IO_WEIGHT_MIN = 10,
    IO_WEIGHT_MAX = 1000,
    MEMORY_LIMIT_MIN = 1 << 20, /* a start itself needs half of it */
};

static bool is_io_weight(uint64_t w) {
    return w >= IO_WEIGHT_MIN && w <= IO_WEIGHT_MAX;
}

static int check_devices(const Orlop__Resources *r, struct err *err) {
    if (r->io_weight && !is_io_weight(r->io_weight))
        return err_say(err, -EINVAL, "blkio_config: weight %u is not between 10 and 1000",
                       r->io_weight);
    if (r->n_device_rates > LIMIT_LIST)
        return err_say(err, -EINVAL, "blkio_config: more than %d limits", LIMIT_LIST);
    for (size_t i = 0; i < r->n_device_rates; i++) {
        const Orlop__DeviceRate *d = r->device_rates[i];
        bool weight = d->kind == ORLOP__DEVICE_RATE__KIND__WEIGHT;
        if (d->kind < ORLOP__DEVICE_RATE__KIND__READ_BPS ||
            d->kind > ORLOP__DEVICE_RATE__KIND__WEIGHT || !check_is_abs_path(d->path) ||
            (weight ? !is_io_weight(d->rate) : d->rate == 0 || d->rate > CHECK_BYTES_MAX))
            return err_say(err, -EINVAL, "blkio_config: the limit of \"%.80s\" is out of range",
                           d->path);
    }
    return 0;
}

int check__resources(const Orlop__Resources *r, struct err *err) {
    if (!r) return 0;
    if (r->cpu_shares && (r->cpu_shares < SHARES_MIN || r->cpu_shares > SHARES_MAX))
        return err_say(err, -EINVAL, "cpu_shares %llu is not between 2 and 262144",
                       (unsigned long long) r->cpu_shares);
    int e = *r->cpuset ? value_cpuset(r->cpuset, err) : 0;
    if (e < 0) return err_wrap(err, e, "cpuset");
    if (r->memory_limit_bytes && r->memory_limit_bytes < MEMORY_LIMIT_MIN)
        return err_say(
            err, -EINVAL,
            "a memory limit of %llu bytes is too low: starting a container needs up to 1 MiB",
            (unsigned long long) r->memory_limit_bytes);
    if (r->memory_swap_bytes < -1 || r->memory_swap_bytes > (int64_t) CHECK_BYTES_MAX)
        return err_say(err, -EINVAL, "memswap_limit is out of range: use -1 or at most 1 PiB");
    if (r->memory_swap_bytes > 0 &&
        (!r->memory_limit_bytes || (uint64_t) r->memory_swap_bytes < r->memory_limit_bytes))
        return err_say(err, -EINVAL,
                       "memswap_limit is memory plus swap: it requires a memory limit, and must "
                       "not be below it");
    if (r->swappiness > 100)
        return err_say(err, -EINVAL, "mem_swappiness %u is not between 0 and 100", r->swappiness);
    return check_devices(r, err);
}
