// SPDX-License-Identifier: Apache-2.0
/* Limits beside memory, CPU and processes: shares, sets of CPUs, swap, block devices, storage. */
#include "manifest.h"
#include "proto/validate/check.h"

static void add_rates(struct cf_manifest *m, Orlop__Resources *r, const struct cf_node *list,
                      Orlop__DeviceRate__Kind kind, const char *key) {
    for (uint32_t i = 0; list && i < list->n; i++) {
        const char *path = cf_get_str(list->items[i], "path");
        const struct cf_node *rate = cf_get(list->items[i], key);
        cf_refuse_sent_path(m->c, list->items[i], path);
        Orlop__DeviceRate *d = cf_m_alloc(m, sizeof *d);
        orlop__device_rate__init(d);
        d->kind = kind;
        d->path = cf_m_text(m, path);
        d->rate = cf_m_amount(m, rate, key, CHECK_BYTES_MAX);
        CF_M_ADD(m, r->device_rates, r->n_device_rates, d);
    }
}

static void add_block_devices(struct cf_manifest *m, Orlop__Resources *r,
                              const struct cf_node *io) {
    static const struct {
        const char *key;
        Orlop__DeviceRate__Kind kind;
    } rates[] = {{"device_read_bps", ORLOP__DEVICE_RATE__KIND__READ_BPS},
                 {"device_write_bps", ORLOP__DEVICE_RATE__KIND__WRITE_BPS},
                 {"device_read_iops", ORLOP__DEVICE_RATE__KIND__READ_IOPS},
                 {"device_write_iops", ORLOP__DEVICE_RATE__KIND__WRITE_IOPS}};
    r->io_weight = (uint32_t) cf_m_amount(m, cf_get(io, "weight"), "weight", 1000);
    for (size_t i = 0; i < array_len(rates); i++)
        add_rates(m, r, cf_get(io, rates[i].key), rates[i].kind, "rate");
    add_rates(m, r, cf_get(io, "weight_device"), ORLOP__DEVICE_RATE__KIND__WEIGHT, "weight");
}

static void storage_option(struct cf_manifest *m, Orlop__Resources *r, const char *key,
                           const struct cf_node *v) {
    int64_t size = 0;
    if (!str_eq(key, "size")) {
        cf_refuse(m->c, v, "storage option \"%.60s\" is not supported: only size is", key);
        return;
    }
    const char *wrong = cf_parse_size(v->s, &size);
    if (!wrong && (size < 0 || (uint64_t) size > CHECK_BYTES_MAX)) wrong = "out of range";
    if (wrong) cf_issue(m->c, v, "size", "invalid size \"%.60s\": %s", v->s, wrong);
    r->root_bytes = wrong ? 0 : (uint64_t) size;
}

static void only_v1(struct cf_manifest *m, const struct cf_node *n, const char *key) {
    if (cf_get(n, key))
        cf_warn(m->c, cf_get(n, key), "ignored", "`%s` has an effect only on nodes with cgroup v1",
                key);
}

bool cf_m_limits(struct cf_manifest *m, Orlop__Resources *r, const struct cf_node *n) {
    const struct cf_node *swap = cf_get(n, "memswap_limit"),
                         *swappiness = cf_get(n, "mem_swappiness");
    r->cpu_shares = cf_m_amount(m, cf_get(n, "cpu_shares"), "cpu_shares", 262144);
    r->cpuset = cf_m_text(m, cf_get_str(n, "cpuset"));
    if (swap)
        r->memory_swap_bytes =
            swap->negative ? -1 : (int64_t) cf_m_amount(m, swap, "memswap_limit", CHECK_BYTES_MAX);
    r->has_swappiness = swappiness && !swappiness->negative; /* -1: as it is */
    r->swappiness =
        r->has_swappiness ? (uint32_t) cf_m_amount(m, swappiness, "mem_swappiness", 100) : 0;
    r->oom_kill_disable = cf_get_bool(n, "oom_kill_disable");
    only_v1(m, n, "mem_swappiness");
    only_v1(m, n, "oom_kill_disable");
    add_block_devices(m, r, cf_get(n, "blkio_config"));
    const struct cf_node *storage = cf_get(n, "storage_opt");
    for (uint32_t i = 0; storage && i < storage->n; i++)
        storage_option(m, r, storage->entries[i].key, storage->entries[i].value);
    return r->cpu_shares || *r->cpuset || r->memory_swap_bytes || r->has_swappiness ||
           r->oom_kill_disable || r->io_weight || r->n_device_rates || r->root_bytes;
}
