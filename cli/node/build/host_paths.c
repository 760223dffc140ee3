// SPDX-License-Identifier: Apache-2.0
/* The allowlist of host paths that Buildah can access (sandbox_root.h). */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "build_internal.h"
#include "build_limits.h"
#include "layer_mask.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/ca_bundle.h"
#include "sandbox_root.h"

/* Splits PATHS at the characters in BETWEEN, and prefixes each with BEFORE. */
static void allow_prefixed_paths(struct buf *list, enum sandbox_root_mode way, const char *before,
                                 const char *paths, const char *between) {
    auto_free char *copy = need(mem_strdup(paths ? paths : ""));
    for (char *rest = copy, *one; (one = strsep(&rest, between)) != NULL;) {
        auto_free char *path = need(mem_printf("%s%s", before, one));
        if (*one) sandbox_root_add(list, way, path);
    }
}

/* ---- the system ---- */

static void allow_kernel_and_runtime_paths(struct buf *list) {
    sandbox_root_add(list, SANDBOX_ROOT_WRITE, "/proc");
    sandbox_root_add(list, SANDBOX_ROOT_READ, "/sys");
    allow_prefixed_paths(list, SANDBOX_ROOT_FILE, "/dev/", "null zero full random urandom tty shm",
                         " ");
    allow_prefixed_paths(list, SANDBOX_ROOT_FILE, "/", "run run/lock tmp var/lib var/tmp", " ");
}

static void adjust_kernel_paths_for_root(struct buf *list) {
    allow_prefixed_paths(list, SANDBOX_ROOT_READ, "/proc/",
                         "acpi bus fs irq scsi sys sysrq-trigger", " ");
    /* Needed to confine the build steps. */
    allow_prefixed_paths(list, SANDBOX_ROOT_WRITE, "/sys/", "fs/cgroup kernel/security", " ");
}

static void allow_programs_and_libraries(struct buf *list) {
    static const char *const places[] = {"/", "/usr/", "/usr/local/"};
    static const char *const called[] = {"buildah", "crun", "runc", "git"};
    char path[PROGRAM_PATH_MAX];
    struct err err = {0};
    for (size_t i = 0; i < array_len(places); i++)
        allow_prefixed_paths(list, SANDBOX_ROOT_READ, places[i], "bin sbin lib lib64 libexec", " ");
    allow_prefixed_paths(list, SANDBOX_ROOT_READ, "", getenv("LD_LIBRARY_PATH"), ":");
    if (program_self(path, &err) == 0) {
        sandbox_root_add(list, SANDBOX_ROOT_FILE, path);
        *strrchr(path, '/') = 0;
        allow_prefixed_paths(list, SANDBOX_ROOT_READ, path, "/../lib/orlop",
                             " "); /* a release's libraries */
    }
    for (size_t i = 0; i < array_len(called); i++)
        if (program_in_path(called[i], path) == 0) sandbox_root_add(list, SANDBOX_ROOT_FILE, path);
}

/* Not all of /etc/containers, which also has registry credentials and keys. */
static void allow_host_config_files(struct buf *list) {
    static const char *const variables[] = {
        "CONTAINERS_CONF",         "CONTAINERS_CONF_OVERRIDE", "CONTAINERS_REGISTRIES_CONF",
        "CONTAINERS_STORAGE_CONF", "REGISTRIES_CONFIG_PATH",   "SSL_CERT_DIR",
        "SSL_CERT_FILE",           "GIT_SSL_CAINFO",           "GIT_SSL_CAPATH"};
    static const char of_buildah[] = "containers.conf containers.conf.d mounts.conf policy.json "
                                     "registries.conf registries.conf.d seccomp.json storage.conf";
    allow_prefixed_paths(
        list, SANDBOX_ROOT_READ, "/etc/",
        "alternatives apparmor apparmor.d gai.conf gnutls/config group host.conf hosts ld.so.cache "
        "localtime nsswitch.conf passwd resolv.conf ssl/certs ssl/openssl.cnf",
        " ");
    /* Not all of /etc/pki, which also has private keys. */
    allow_prefixed_paths(
        list, SANDBOX_ROOT_READ, "/etc/",
        "crypto-policies pki/ca-trust pki/tls/certs/ca-bundle.crt pki/tls/cert.pem "
        "pki/tls/openssl.cnf",
        " ");
    sandbox_root_add(list, SANDBOX_ROOT_FILE, ca_bundle_find(""));
    allow_prefixed_paths(list, SANDBOX_ROOT_READ, "/usr/share/",
                         "apparmor-features ca-certificates containers crypto-policies git-core",
                         " ");
    sandbox_root_add(list, SANDBOX_ROOT_READ, "/usr/local/share/ca-certificates");
    allow_prefixed_paths(list, SANDBOX_ROOT_FILE, "/run/",
                         "systemd/resolve/resolv.conf NetworkManager/no-stub-resolv.conf", " ");
    allow_prefixed_paths(list, SANDBOX_ROOT_READ, "/etc/containers/", of_buildah, " ");
    const char *home = getenv("HOME");
    auto_free char *own = need(mem_printf("%s/.config/containers/", home ? home : "/root"));
    sandbox_root_add(list, SANDBOX_ROOT_FILE, home);
    allow_prefixed_paths(list, SANDBOX_ROOT_READ, own, of_buildah, " ");
    for (size_t i = 0; i < array_len(variables); i++)
        allow_prefixed_paths(list, SANDBOX_ROOT_READ, "", getenv(variables[i]), ":");
}

void build__allow_system_paths(struct buf *list) {
    allow_kernel_and_runtime_paths(list);
    allow_programs_and_libraries(list);
    allow_host_config_files(list);
}

/* FILE is a mounts.conf: "SOURCE:TARGET" lines that Buildah mounts in every step. */
static void allow_mounts_conf_sources(struct buf *list, const char *file) {
    auto_free char *text = NULL;
    if (fd_read_file(AT_FDCWD, file, DOCKERFILE_MAX, &text, NULL) < 0) return;
    for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;)
        sandbox_root_add(list, SANDBOX_ROOT_READ, strsep(&line, ":"));
}

/* ---- this build ---- */

/* Does the build itself name a Git repository? */
static bool uses_git_source(const struct build *b) {
    auto_free char *text = NULL;
    if (b->open_source) return false; /* all Git protocols are disabled */
    for (const char **c = b->what->contexts; c && *c; c++) {
        const char *value = strchr(*c, '=') + 1;
        if (*value != '/' && !str_starts(value, "docker-image://") && strstr(value, "git"))
            return true;
    }
    if (fd_read_file(AT_FDCWD, b->dockerfile, SANDBOX_ROOT_LIST_MAX, &text, NULL) < 0) return false;
    for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *address = strncasecmp(line, "ADD", 3) == 0 ? strstr(line, "://") : NULL;
        if (address && strstr(address, ".git")) return true;
    }
    return false;
}

static void allow_git_credentials(struct buf *list) {
    const char *home = getenv("HOME");
    auto_free char *own = need(mem_printf("%s/", home ? home : "/root"));
    sandbox_root_add(list, SANDBOX_ROOT_FILE, "/etc/gitconfig");
    allow_prefixed_paths(list, SANDBOX_ROOT_READ, own,
                         ".config/git .git-credentials .gitconfig .netrc", " ");
}

static void allow_secret_and_ssh_files(const struct compose_build *w, struct buf *list) {
    for (size_t i = 0; i < w->n_secrets; i++)
        sandbox_root_add(list, SANDBOX_ROOT_FILE, w->secrets[i].file);
    for (const char **ssh = w->ssh; ssh && *ssh; ssh++) {
        const char *paths = strchr(*ssh, '=') + 1;
        allow_prefixed_paths(list, SANDBOX_ROOT_FILE, "", paths, ",");
        if (!*paths) sandbox_root_add(list, SANDBOX_ROOT_FILE, getenv("SSH_AUTH_SOCK"));
    }
}

/* Layers are added individually, because their directory also has tenants' private layers. */
static void allow_base_image_layers(const struct build_base *base, struct buf *list) {
    const json_t *layer;
    size_t i;
    json_array_foreach(base->layers, i, layer) {
        const char *diff = json_string_value(json_object_get(layer, "diff-digest"));
        auto_free char *path =
            need(mem_printf("%s/layers/%s", base->images, diff + strlen("sha256:")));
        auto_free char *mask = need(mem_printf("%s" LAYER_MASK_SUFFIX, path));
        sandbox_root_add(list, SANDBOX_ROOT_READ, path);
        sandbox_root_add(list, SANDBOX_ROOT_READ, mask);
    }
}

/* The build directory is read-only, because it defines the next sandbox's mounts. The contexts are
 * mounted in it (view.h). */
static void allow_build_work_dirs(const struct build *b, struct buf *list) {
    auto_free char *out = need(mem_printf("%s/out", b->dir));
    const char *const written[] = {b->cache, b->own, b->run, b->id, out};
    sandbox_root_add(list, SANDBOX_ROOT_ABOVE, b->dir);
    for (size_t i = 0; i < array_len(written); i++)
        sandbox_root_add(list, SANDBOX_ROOT_WRITE, written[i]);
}

int build__write_path_allowlist(const struct build *b, struct err *err) {
    struct buf list;
    int r = fd_mkdirs(AT_FDCWD, b->cache, 0700);
    if (r == 0) r = fd_mkdirs(AT_FDCWD, b->run, 0700);
    if (r < 0) return err_set(err, r, "cannot make %s and %s", b->cache, b->run);
    buf_init(&list, SANDBOX_ROOT_LIST_MAX);
    build__allow_system_paths(&list);
    if (!build_is_unprivileged()) adjust_kernel_paths_for_root(&list);
    allow_mounts_conf_sources(&list, "/etc/containers/mounts.conf");
    allow_mounts_conf_sources(&list, "/usr/share/containers/mounts.conf");
    if (uses_git_source(b)) allow_git_credentials(&list);
    allow_secret_and_ssh_files(b->what, &list);
    allow_base_image_layers(&b->base, &list);
    allow_build_work_dirs(b, &list);
    r = sandbox_root_save(&list, b->dir, err);
    buf_fini(&list);
    return r;
}
