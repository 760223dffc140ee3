// SPDX-License-Identifier: Apache-2.0
#include "system_paths.h"

#include "proto/base/mem.h"
#include "proto/base/subpath.h"

enum scope {
    SYSTEM_TREE, /* the path, and everything below it */
    SYSTEM_ROOT, /* only the path itself: apps keep their data below it */
};

/* clang-format off */
static const struct {
    const char *path;
    enum scope scope;
} system_paths[] = {
    /* The last matching row applies, so a directory precedes its contents. */
    {"/", SYSTEM_ROOT},
    {"/bin", SYSTEM_TREE},
    {"/boot", SYSTEM_TREE},
    {"/dev", SYSTEM_TREE},
    {"/etc", SYSTEM_ROOT},
    {"/etc/group", SYSTEM_TREE},
    {"/etc/hostname", SYSTEM_TREE},
    {"/etc/hosts", SYSTEM_TREE},
    {"/etc/localtime", SYSTEM_TREE},
    {"/etc/machine-id", SYSTEM_TREE},
    {"/etc/os-release", SYSTEM_TREE},
    {"/etc/passwd", SYSTEM_TREE},
    {"/etc/resolv.conf", SYSTEM_TREE},
    {"/etc/shadow", SYSTEM_TREE},
    {"/etc/ssl", SYSTEM_TREE},
    {"/etc/systemd", SYSTEM_TREE},
    {"/etc/timezone", SYSTEM_TREE},
    {"/lib", SYSTEM_TREE},
    {"/lib64", SYSTEM_TREE},
    {"/proc", SYSTEM_TREE},
    {"/run", SYSTEM_TREE},
    {"/run/media", SYSTEM_ROOT},
    {"/sbin", SYSTEM_TREE},
    {"/sys", SYSTEM_TREE},
    {"/tmp", SYSTEM_ROOT},
    {"/tmp/.X11-unix", SYSTEM_TREE},
    {"/usr", SYSTEM_TREE},
    {"/usr/local", SYSTEM_ROOT},
    {"/usr/local/bin", SYSTEM_TREE},
    {"/usr/local/lib", SYSTEM_TREE},
    {"/usr/local/sbin", SYSTEM_TREE},
    {"/var", SYSTEM_ROOT},
    {"/var/lib", SYSTEM_ROOT},
    {"/var/lib/containerd", SYSTEM_TREE},
    {"/var/lib/dbus", SYSTEM_TREE},
    {"/var/lib/docker", SYSTEM_TREE},
    {"/var/lib/docker/volumes", SYSTEM_ROOT},
    {"/var/lib/orlop", SYSTEM_ROOT},
    {"/var/lib/orlop/volumes", SYSTEM_TREE},
    {"/var/lock", SYSTEM_TREE},
    {"/var/log", SYSTEM_ROOT},
    {"/var/log/journal", SYSTEM_TREE},
    {"/var/run", SYSTEM_TREE},
    {"/var/tmp", SYSTEM_ROOT},
};
/* clang-format on */

bool system_paths_contain(const char *path) {
    bool is_system = false;
    for (size_t i = 0; i < array_len(system_paths); i++) {
        const char *below = subpath_of(path, system_paths[i].path);
        if (below) is_system = system_paths[i].scope == SYSTEM_TREE || !*below;
    }
    return is_system;
}
