// SPDX-License-Identifier: Apache-2.0
/* Resources that the agent prepares for a container: the overlay root, bind mounts, seccomp filter and capabilities.
 * Mount functions wait for RCU, so run them on the thread pool. Not linked into the keeper. */
#ifndef ORLOP_CONTAINER_PREPARE_H
#define ORLOP_CONTAINER_PREPARE_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"

/* A detached overlay mount of LAYERS (top first, absolute directories) with UPPER and WORK (made by
 * the caller, same file system). SCRATCH is an empty directory of ours to attach it to for a
 * moment. Works on 6.1 (mount(2) with cwd /proc/self/fd and fd numbers as names; the length is
 * checked). Returns an fd or a negative errno. */
must_use int prepare_overlay(const char *const *layers, size_t n_layers, const char *upper,
                             const char *work, const char *scratch, struct err *err);

/* Returns a read-only mount of an image, or of the optional SUBPATH, which cannot escape it. *ret_file is set unless
 * it is a directory. */
must_use int prepare_image(const char *const *layers, size_t n_layers, const char *scratch,
                           const char *subpath, bool *ret_file, struct err *err);

/* The general form of both. With a user namespace (runtime/linux/userns.h) the layers are id-mapped. They must then
 * have one parent directory, and so must UPPER, WORK and SCRATCH. */
struct prepare_layers {
    const char *const *layers;
    size_t n_layers;
    const char *upper, *work; /* NULL: read-only */
    const char *scratch;
    const char *subpath; /* optional */
    uint32_t first_id;   /* 0: no user namespace */
    int userns;
};
must_use int prepare_layers(const struct prepare_layers *how, bool *ret_file, struct err *err);

/* A detached clone of SOURCE (fd-walked, symlinks in the last component are followed) for a bind
 * mount. *ret_file: it is no directory. */
struct prepare_bind {
    const char *source;
    const char *subpath;       /* optional; resolved beneath SOURCE */
    bool recursive;            /* with the mounts below */
    bool read_only;            /* recursively */
    bool writable_below;       /* exempts submounts from read_only */
    unsigned attributes;       /* more of them: MOUNT_ATTR_NOEXEC ... */
    unsigned long propagation; /* 0 = MS_PRIVATE; MS_SLAVE, MS_SHARED: as SOURCE's own allows */
};
must_use int prepare_bind_as(const struct prepare_bind *how, bool *ret_file, struct err *err);
must_use int prepare_bind(const char *source, bool recursive, bool read_only, bool *ret_file,
                          struct err *err);

/* A detached mount of a file system of its own: TYPE, its SOURCE, and OPTIONS as mount(8) has them
 * ("addr=10.0.0.1,nolock,soft"); never with devices or set-id programs. */
must_use int prepare_filesystem(const char *type, const char *source, const char *options,
                                bool read_only, struct err *err);

/* The default capability set plus ADD minus DROP (names as in the manifest; "ALL"). -EINVAL names
 * the unknown one. */
must_use int prepare_caps(const char *const *add, size_t n_add, const char *const *drop,
                          size_t n_drop, uint64_t *ret, struct err *err);

/* The default seccomp profile for a capability set, compiled (libseccomp) into a memfd of struct
 * sock_filter[]; compiled once per set and kept, the fd is a duplicate for the caller. */
must_use int prepare_seccomp(uint64_t capabilities, struct err *err);
/* Compiles a custom profile, uncached. Rules for other architectures and unknown system calls are skipped. A call of
 * another architecture always kills the process. */
struct Orlop__SeccompProfile;
must_use int prepare_seccomp_profile(const struct Orlop__SeccompProfile *p, uint64_t capabilities,
                                     struct err *err);
/* Writes a prefix that returns ENOSYS for calls above NEWEST, so that libc falls back to older ones. libseccomp
 * cannot express this. */
must_use int prepare__seccomp_newer(int fd, int newest);
/* Extends FILTER to stop files from leaving their quota project. Such calls fail as on a file system without
 * projects. */
must_use int prepare_seccomp_in_project(int filter, struct err *err);
/* Extends FILTER for tenants. splice, tee and sendfile without an offset return EINVAL, because they can hold a
 * pipe's lock or pages indefinitely. Also blocks SO_LINGER, the audit log, sockets other than Unix, IP and netlink,
 * reserved huge pages, AIO, ptrace exit stops, file leases, growing pipes, further seccomp or socket filters, and
 * the user IDs of micro-VMs. */
must_use int prepare_seccomp_of_tenant(int filter, struct err *err);

#endif
