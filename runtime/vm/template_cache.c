// SPDX-License-Identifier: Apache-2.0
#include "template_cache.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/str.h"

enum { MAKE_MS = 600000 }; /* a template still incomplete after this has failed */

static void clear_entry(struct vm_template *t) {
    if (!*t->key) return;
    fd_close(&t->memory);
    fd_close(&t->state);
    *t = (struct vm_template){.memory = -1, .state = -1};
}

static void format_cache_key(const struct vm_kind *k, char ret[static TEMPLATES_KEY_MAX]) {
    snprintf(ret, TEMPLATES_KEY_MAX, "%.32s/%jx/%x/%x/%x/%d", k->boot, (uintmax_t) k->memory_bytes,
             k->cpus, k->disks, k->taps, k->emulated);
}

static struct vm_template *find(struct vm_templates *t, const char *key) {
    for (int i = 0; i < TEMPLATES_MAX; i++)
        if (str_eq(t->all[i].key, key)) return &t->all[i];
    return NULL;
}

static void add_entry(struct vm_templates *t, const char *key, int64_t now_ms) {
    struct vm_template *oldest = &t->all[0];
    for (int i = 1; i < TEMPLATES_MAX; i++)
        if (!*t->all[i].key || (*oldest->key && t->all[i].used_ms < oldest->used_ms))
            oldest = &t->all[i];
    clear_entry(oldest);
    *oldest = (struct vm_template){.memory = -1, .state = -1, .used_ms = now_ms};
    snprintf(oldest->key, sizeof oldest->key, "%s", key);
}

static bool is_complete(const struct vm_template *t) {
    int memory = fcntl(t->memory, F_GET_SEALS), state = fcntl(t->state, F_GET_SEALS);
    return memory >= 0 && state >= 0 && (memory & state & F_SEAL_WRITE) &&
           !(state & VM_TEMPLATE_BAD);
}

/* Logs once per attempt. Until a retry succeeds, VMs of this kind use the slower cold boot. */
static void log_failure(struct vm_template *t) {
    char why[ERR_TEXT_MAX] = "a copy of it failed";
    int seals = t->state >= 0 ? fcntl(t->state, F_GET_SEALS) : -1;
    if (t->told || seals < 0 || !(seals & VM_TEMPLATE_BAD)) return;
    ssize_t n = seals & F_SEAL_WRITE ? 0 : pread(t->state, why, sizeof why - 1, 0);
    if (n > 0) why[n] = 0;
    log_warn("microvm.template", "err=\"%s\" next=\"boot without a template; retry in %d min\"",
             why, MAKE_MS / 60000);
    t->told = true;
}

static enum vm_template_use create_template_memfds(struct vm_template *t, int64_t now_ms) {
    fd_close(&t->memory);
    fd_close(&t->state);
    t->made_ms = now_ms;
    t->told = false;
    t->memory = memfd_create("vm-memory", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    t->state = memfd_create("vm-state", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    return t->memory >= 0 && t->state >= 0 ? VM_TEMPLATE_MAKE : VM_TEMPLATE_NONE;
}

enum vm_template_use vm_templates_choose(struct vm_templates *all, const struct vm_kind *k,
                                         int64_t now_ms, int ret_fds[static 2]) {
    char key[TEMPLATES_KEY_MAX];
    /* With virtio_blk built in, the kernel scans for partitions at boot. A template would leak the first page of each
     * disk to other VMs. */
    if (k->reads_disks) return VM_TEMPLATE_NONE;
    format_cache_key(k, key);
    struct vm_template *t = find(all, key);
    if (!t) {
        add_entry(all, key, now_ms);
        return VM_TEMPLATE_NONE;
    }
    enum vm_template_use use = VM_TEMPLATE_NONE;
    t->used_ms = now_ms;
    log_failure(t);
    if (is_complete(t))
        use = VM_TEMPLATE_COPY;
    else if (t->memory < 0 || now_ms - t->made_ms >= MAKE_MS)
        use = create_template_memfds(t, now_ms);
    ret_fds[0] = t->memory;
    ret_fds[1] = t->state;
    return use;
}

void vm_templates_fini(struct vm_templates *t) {
    for (int i = 0; i < TEMPLATES_MAX; i++) clear_entry(&t->all[i]);
}
