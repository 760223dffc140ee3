// SPDX-License-Identifier: Apache-2.0
/* Wrappers for system calls that glibc 2.36 lacks, and for privileged ones that may be called only from here. They
 * return a negative errno on failure and do not allocate, so they are safe in any thread and between clone and exec. */
#ifndef ORLOP_PROTO_PLATFORM_SYS_H
#define ORLOP_PROTO_PLATFORM_SYS_H

#include <linux/openat2.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"

struct clone_args;
struct mount_attr;

pid_t sys_clone3(struct clone_args *args, size_t size);
/* As fork(2): a copy of the caller. With CLONE_PARENT_SETTID its pid is in *PARENT_TID before it
 * runs. */
pid_t sys_clone(unsigned long flags, pid_t *parent_tid);
int sys_pidfd_open(pid_t pid, unsigned flags);
int sys_pidfd_send_signal(int pidfd, int sig);
int sys_pidfd_getfd(int pidfd, int fd);
int sys_openat2(int dirfd, const char *path, uint64_t flags, uint64_t mode, uint64_t resolve);
int sys_open_tree(int dirfd, const char *path, unsigned flags);
int sys_move_mount(int from, const char *from_path, int to, const char *to_path, unsigned flags);
int sys_fsopen(const char *fs, unsigned flags);
int sys_fsconfig(int fd, unsigned cmd, const char *key, const void *value, int aux);
int sys_fsmount(int fd, unsigned flags, unsigned attr);
int sys_mount_setattr(int dirfd, const char *path, unsigned flags, const struct mount_attr *attr);
int sys_mount(const char *source, const char *target, const char *fs, unsigned long flags,
              const void *data);
int sys_umount2(const char *target, int flags);
int sys_pivot_root(const char *new_root, const char *put_old);
int sys_close_range(unsigned first, unsigned last, unsigned flags);
int sys_execveat(int dirfd, const char *path, char *const argv[], char *const envp[], int flags);
int sys_memfd_create(const char *name, unsigned flags);
int sys_quotactl_fd(int fd, unsigned cmd, uint32_t id, void *data);
/* Subjects this thread's writes to project quotas, which root otherwise bypasses. */
void sys_obey_quotas(bool yes);

/* Open PATH inside the directory ROOT as if ROOT were "/": symlinks, ".." and absolute targets stay
 * inside, magic links are refused (openat2(2), RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS). */
int sys_open_in_root(int root, const char *path, uint64_t flags, uint64_t mode);

#endif
