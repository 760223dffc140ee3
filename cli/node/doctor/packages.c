// SPDX-License-Identifier: Apache-2.0
#include "packages.h"

#include <string.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/program.h"

enum family { DEBIAN, UBUNTU, RED_HAT, SUSE, ARCH, N_FAMILIES };

static const char *const commands[N_FAMILIES] = {"apt-get install", "apt-get install",
                                                 "dnf install", "zypper install", "pacman -S"};

/* Only the packages whose names differ. NULL: the family has none. */
static const char *const names[][N_FAMILIES] = {
    {DOCTOR_KERNEL_PACKAGE, "linux-image-generic", "kernel kernel-modules-extra", "kernel-default",
     "linux"},
    {"apparmor", "apparmor", NULL, "apparmor-parser", "apparmor"},
    {"git", "git", "git-core", "git-core", "git"},
    {"iproute2", "iproute2", "iproute", "iproute2", "iproute2"},
    {"libnftables1", "libnftables1", "nftables", "libnftables1", "nftables"},
    {"systemd-timesyncd", "systemd-timesyncd", "chrony", "chrony", "chrony"},
};

/* The caller frees the path. NULL: not installed. */
static char *find_program(const char *root, const char *name) {
    static const char *const dirs[] = {"/usr/local/sbin", "/usr/local/bin", "/usr/sbin",
                                       "/usr/bin",        "/sbin",          "/bin"};
    for (size_t i = 0; i < array_len(dirs); i++) {
        auto_free char *path = need(mem_printf("%s%s/%s", root, dirs[i], name));
        if (access(path, F_OK) == 0) return steal_ptr(&path);
    }
    return NULL;
}

bool doctor_has_program(const char *root, const char *name) {
    auto_free char *path = find_program(root, name);
    return path != NULL;
}

bool doctor_buildah_needs_netavark(const char *root) {
    enum { TIMEOUT_MS = 30000 };
    char output[1024], *argv[] = {(char[]){"buildah"}, (char[]){"--version"}, NULL};
    auto_free char *path = find_program(root, "buildah");
    if (!path || program_run(path, argv, "", TIMEOUT_MS, output, sizeof output) != 0) return false;
    const char *version = strstr(output, "buildah version ");
    return version && strverscmp(version, "buildah version 1.35") >= 0;
}

/* The package manager also identifies derivatives. Returns N_FAMILIES if it is unknown. */
static enum family find_family(const char *root) {
    auto_free char *ubuntu = need(mem_printf("%s/etc/dpkg/origins/ubuntu", root));
    if (doctor_has_program(root, "zypper"))
        return SUSE; /* first: it can come with an apt-get wrapper */
    if (doctor_has_program(root, "apt-get")) return access(ubuntu, F_OK) == 0 ? UBUNTU : DEBIAN;
    if (doctor_has_program(root, "dnf")) return RED_HAT;
    return doctor_has_program(root, "pacman") ? ARCH : N_FAMILIES;
}

char *doctor_install_command(const char *root, const char *debian_package) {
    enum family family = find_family(root);
    const char *name = debian_package;
    if (family == N_FAMILIES) return need(mem_strdup(""));
    for (size_t i = 0; i < array_len(names); i++)
        if (str_eq(names[i][DEBIAN], debian_package)) name = names[i][family];
    return need(name ? mem_printf("%s %s", commands[family], name) : mem_strdup(""));
}
