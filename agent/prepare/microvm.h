// SPDX-License-Identifier: Apache-2.0
/* Prepares a micro-VM task: its disks, files, interfaces and jail. The jail is an ordinary container whose init,
 * orlop-vm, runs QEMU and stands in for the workload.
 * Runs in the thread pool. See runtime/vm/vm.h and proto/schema/guest.proto. */
#ifndef ORLOP_AGENT_PREPARE_MICROVM_H
#define ORLOP_AGENT_PREPARE_MICROVM_H

#include "agent/prepare/microvm_node.h"
#include "agent/prepare/microvm_task.h"
#include "agent/prepare/prepared.h"
#include "guest.pb-c.h"
#include "proto/model/defaults.h"
#include "runtime/container/cgroup.h"

enum { MICROVM_KVM_MAJOR = 10, MICROVM_KVM_MINOR = 232 };

/* This exact size marks a disk created without a quota, which is left unchanged. Tenants with a quota must not
 * create one. */
constexpr uint64_t MICROVM_UNLIMITED_BYTES = (uint64_t) DEFAULT_DISK_GIB << 30;

struct microvm {
    const struct prepare_input *in;
    struct prepared *out;
    const char *sandbox, *task_dir, *private_dir;
    int memory;    /* from prepare_memory_claim_snapshot; borrowed */
    uint32_t user; /* the jail's unique uid and gid */
    Orlop__VmOrder order;
    Orlop__GuestStart start;
    int32_t *keep; /* indexes into out->fds that `order` uses */
    size_t n_keep;
    size_t image_volumes; /* number of the image's VOLUMEs; set after the service's own mounts */
    uint64_t inherited_bytes; /* size of the inherited anonymous disks mounted so far */
};

/* Sets memory, CPUs and user. PRIVATE_DIR must exist. */
must_use int microvm_init_config(struct microvm *vm, struct err *err);
/* Adds a disk for the image merged at ROOT, and a writable disk. */
must_use int microvm_add_root_disks(struct microvm *vm, int root, struct err *err);
/* Adds the volume in DIR for M. Fails if containers have written to it, or another micro-VM uses it. */
must_use int microvm_add_volume(struct microvm *vm, const char *dir, const Orlop__Mount *m,
                                struct err *err);
/* Checks the anonymous volume DIR in PARENT against the quota. -EFBIG: a tenant's VM has inherited too many. */
must_use int microvm_check_anonymous_quota(struct microvm *vm, const char *parent, const char *dir,
                                           struct err *err);
/* Checks that TASK may use the restored DIR as its PART (dirs.h). -EFBIG: a disk or saved memory exceeds what the
 * tenant's quota counts, or a micro-VM would get a container's root. [any] */
must_use int microvm_check_restored_size(const Orlop__TaskSpec *task, const char *part,
                                         const char *dir, struct err *err);
struct microvm_disks {
    size_t n;
    uint64_t bytes; /* virtual size */
    uint64_t taken; /* allocated size, excluding disks created without a quota */
};
struct microvm_disks microvm_measure_anonymous_disks(const char *parent);
/* The total size allowed for anonymous volumes, as a multiple of the root's size. */
uint64_t microvm_anonymous_quota_factor(const Orlop__Service *s);
/* Adds the image DIGEST, merged at ROOT, for mount M. */
must_use int microvm_add_image(struct microvm *vm, const char *digest, int root,
                               const Orlop__Mount *m, struct err *err);
/* Adds a disk for the read-only bind mount M. orlop-mount creates it later, because the source can hang. */
must_use int microvm_add_bind(struct microvm *vm, const Orlop__Mount *m, struct err *err);
/* F's content is copied. */
must_use int microvm_add_file(struct microvm *vm, const Orlop__GuestFile *f, struct err *err);
bool microvm_has_mount_target(const struct microvm *vm, const char *target);

/* Converts the workload's limits L to the jail's. Call after adding all disks: this also decides whether the VM
 * boots, creates a template, clones one or resumes. */
must_use int microvm_add_memory_and_limits(struct microvm *vm, struct cgroup_limits *l,
                                           struct err *err);

/* Moves the finished workload spec in OUT into the VmOrder, and replaces it with the jail's spec. */
must_use int microvm_finish_config(struct microvm *vm, struct err *err);

/* --- internal --- */

/* Takes ownership of FD and returns its number in the jail. */
must_use int microvm__add_inherited_fd(struct microvm *vm, int fd, struct err *err);
/* Builds the jail, with the host's FILES mounted at the same paths. */
must_use int microvm__build_jail_spec(struct microvm *vm, const struct strv *files,
                                      struct err *err);

#endif
