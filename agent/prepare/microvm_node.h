// SPDX-License-Identifier: Apache-2.0
/* Detects the node's micro-VM support, and caches the boot files and templates. Call microvm_node_init at startup,
 * and microvm_node_open_boot_files in the thread pool. */
#ifndef ORLOP_AGENT_PREPARE_MICROVM_NODE_H
#define ORLOP_AGENT_PREPARE_MICROVM_NODE_H

#include <pthread.h>

#include "agent/prepare/shared_memory.h"
#include "proto/base/map.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "runtime/vm/boot.h"
#include "runtime/vm/template_cache.h"

struct microvm_node {
    bool offered, emulated;
    char why[ERR_TEXT_MAX]; /* the reason, if not offered */
    char folder[PATHS_FULL_MAX], kernels[PATHS_FULL_MAX];
    struct shared_memory shared;

    pthread_mutex_t mutex; /* guards the fields below, which are refreshed periodically */
    struct map boots;      /* struct vm_boot, by kernel name; "": the default */
    struct strv files;     /* of QEMU, for the jail */
    int64_t seen_ms;       /* 0: never */
    struct vm_templates templates;
};

/* EMULATE allows micro-VMs without KVM. Emulation is not a security boundary. */
void microvm_node_init(struct microvm_node *n, const struct paths *p, bool emulate);
const char *microvm_node_accelerator_name(const struct microvm_node *n); /* "kvm", "emulated", "" */
void microvm_node_fini(struct microvm_node *n);

/* Opens KERNEL ("": the default) and its initramfs (the caller owns *RET's descriptors), and adds the host paths that a jail needs to
 * FILES. */
must_use int microvm_node_open_boot_files(struct microvm_node *n, const char *kernel,
                                          struct vm_boot *ret, struct strv *files, struct err *err);

/* Sets K's `boot` and decides how the VM uses a template. The caller owns RET_FDS: memory and state. */
enum vm_template_use microvm_node_choose_template(struct microvm_node *n, const char *kernel,
                                                  struct vm_kind *k, int ret_fds[static 2]);

#endif
