// SPDX-License-Identifier: Apache-2.0
#include "proto/model/microvm.h"

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "proto/model/defaults.h"
#include "proto/model/docker_socket.h"
#include "proto/model/limits.h"
#include "proto/model/shared_ns.h"

#define NODE "the guest cannot use the node's namespaces"
#define JOINS "a guest cannot share namespaces with other containers"
#define DEVICES "the guest cannot access the node's devices"
#define SWAP "the guest has no swap"

bool microvm_wanted(const Orlop__Service *s) {
    return *s->isolation && str_eq(s->isolation, MICROVM_CLASS);
}

enum {
    MONITOR_MIB = 64,    /* runtime/vm/vm.h has the jail's limit */
    SMALL_GUEST_GIB = 3, /* up to this size, MONITOR_MIB also covers the page tables */
};

static uint64_t guest_memory_bytes(const Orlop__Service *s) {
    uint64_t limit = s->resources ? s->resources->memory_limit_bytes : 0;
    return limit ? limit : (uint64_t) DEFAULT_MICROVM_MIB << 20;
}

uint64_t microvm_total_memory_bytes(const Orlop__Service *s) {
    uint64_t guest = guest_memory_bytes(s);
    return guest + ((uint64_t) MONITOR_MIB << 20) +
           (s->reserves_page_tables ? microvm_page_table_bytes(guest) : 0);
}

void microvm_set_page_table_reservations(const Orlop__App *app) {
    for (size_t i = 0; app && i < app->n_services; i++) {
        Orlop__Service *s = app->services[i];
        s->reserves_page_tables =
            microvm_wanted(s) && guest_memory_bytes(s) > (uint64_t) SMALL_GUEST_GIB << 30;
    }
}

/* The reason why one of S's bind mounts cannot be copied into the guest, or NULL. */
static const char *unsupported_bind_reason(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        if (m->kind != ORLOP__MOUNT__KIND__BIND || docker_socket_is(s, m)) continue;
        if (m->is_socket) return "the node's sockets cannot be mounted in a guest";
        if (!m->read_only || str_eq(m->recursive, "writable"))
            return "a guest cannot write to a bind mount: add `:ro`, or use a named volume";
        if (*m->propagation) return "mounts do not propagate to a guest";
    }
    return NULL;
}

static bool uses_volumes_from(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_mounts; i++)
        if (*s->mounts[i]->of_service) return true;
    return false;
}

const char *microvm_suspend_error(const Orlop__Service *s) {
    if (!s->suspend_after_ms) return NULL;
    if (s->suspend_after_ms < 1000 || s->suspend_after_ms > CHECK_TIME_MAX_MS)
        return "`suspend_after` must be between 1s and 24h";
    if (!microvm_wanted(s)) return "`suspend_after` requires `isolation: microvm`";
    if (s->schedule || s->mode == ORLOP__SERVICE__MODE__REPLICATED_JOB ||
        s->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB)
        return "`suspend_after` is not possible for a job: a suspended job would never finish";
    return NULL;
}

bool microvm_is_kernel_name(const char *name) {
    const size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_.-");
    return n && n < 64 && !name[n] && *name != '.';
}

const char *microvm_kernel_error(const Orlop__Service *s) {
    if (!*s->kernel) return NULL;
    if (!microvm_is_kernel_name(s->kernel))
        return "a guest kernel's name has at most 63 lowercase letters, digits and _.-";
    return microvm_wanted(s) ? NULL : "`kernel` requires `isolation: microvm`";
}

bool microvm_next_unsupported_setting(const Orlop__Service *s, size_t *at,
                                      struct microvm_refusal *ret) {
    static const Orlop__Resources no_limits = ORLOP__RESOURCES__INIT;
    const Orlop__Resources *r = s->resources ? s->resources : &no_limits;
    const char *bind = unsupported_bind_reason(s);
    const struct {
        bool has;
        struct microvm_refusal it;
    } all[] = {
        {s->n_devices, {"devices", DEVICES}},
        {s->n_device_rules, {"device_cgroup_rules", DEVICES}},
        {s->n_device_requests, {"gpus", DEVICES}},
        {str_eq(s->network_mode, "host"), {"network_mode", NODE}},
        {*s->pid_mode, {"pid", NODE}},
        {*s->ipc_mode, {"ipc", NODE}},
        {s->host_uts, {"uts", NODE}},
        {s->host_cgroup, {"cgroup", NODE}},
        {*s->network_of || shared_ns_container(s->network_mode), {"network_mode", JOINS}},
        {*s->pid_of, {"pid", JOINS}},
        {*s->ipc_of, {"ipc", JOINS}},
        {bind != NULL, {"volumes", bind}},
        {docker_socket_wanted(s), {"volumes", "docker.sock cannot be mounted in a guest"}},
        {uses_volumes_from(s), {"volumes_from", "a disk is attached to one micro-VM at a time"}},
        {*s->apparmor, {"security_opt", "the guest's kernel has no AppArmor profile"}},
        {r->memory_swap_bytes, {"memswap_limit", SWAP}},
        {r->has_swappiness, {"mem_swappiness", SWAP}},
        {r->oom_kill_disable, {"oom_kill_disable", "the guest has a fixed amount of memory"}},
        {r->memory_limit_bytes && r->memory_limit_bytes < LIMIT_MICROVM_BYTES,
         {"mem_limit", "the guest's kernel needs 128 MiB to boot"}},
    };
    while (*at < array_len(all))
        if (all[(*at)++].has) {
            *ret = all[*at - 1].it;
            return true;
        }
    return false;
}
