// SPDX-License-Identifier: Apache-2.0
/* The allowlist of host paths that Buildah can access (sandbox_root.h). */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "build_internal.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/ca_bundle.h"
#include "sandbox_root.h"

/* Splits PATHS at the characters in BETWEEN, and prefixes each with BEFORE. */
static void add_each(struct buf *list, enum sandbox_root_mode way, const char *before,
                     const char *paths, const char *between) {
    auto_free char *copy = need(mem_strdup(paths ? paths : ""));
    for (char *rest = copy, *one; (one = strsep(&rest, between)) != NULL;) {
        auto_free char *path = need(mem_printf("%s%s", before, one));
        if (*one) sandbox_root_add(list, way, path);
    }
}

/* ---- the system ---- */

static void add_kernel(struct buf *list) {
    sandbox_root_add(list, SANDBOX_ROOT_WRITE, "/proc");
    add_each(list, SANDBOX_ROOT_READ, "/proc/", "acpi bus fs irq scsi sys sysrq-trigger", " ");
    sandbox_root_add(list, SANDBOX_ROOT_READ, "/sys");
    /* Needed to confine the build steps. */
    add_each(list, SANDBOX_ROOT_WRITE, "/sys/", "fs/cgroup kernel/security", " ");
    add_each(list, SANDBOX_ROOT_FILE, "/dev/", "null zero full random urandom tty shm", " ");
    add_each(list, SANDBOX_ROOT_FILE, "/", "run run/lock tmp var/lib var/tmp", " ");
}

static void add_programs(const struct build *b, struct buf *list) {
    static const char *const places[] = {"/", "/usr/", "/usr/local/"};
    static const char *const called[] = {"crun", "runc", "git"};
    char path[PROGRAM_PATH_MAX];
    struct err err = {0};
    for (size_t i = 0; i < array_len(places); i++)
        add_each(list, SANDBOX_ROOT_READ, places[i], "bin sbin lib lib64 libexec", " ");
    add_each(list, SANDBOX_ROOT_READ, "", getenv("LD_LIBRARY_PATH"), ":");
    sandbox_root_add(list, SANDBOX_ROOT_FILE, b->program);
    if (program_self(path, &err) == 0) {
        sandbox_root_add(list, SANDBOX_ROOT_FILE, path);
        *strrchr(path, '/') = 0;
        add_each(list, SANDBOX_ROOT_READ, path, "/../lib/orlop", " "); /* a release's libraries */
    }
    for (size_t i = 0; i < array_len(called); i++)
        if (program_in_path(called[i], path) == 0) sandbox_root_add(list, SANDBOX_ROOT_FILE, path);
}

/* Not all of /etc/containers, which also has registry credentials and keys. */
static void add_settings(struct buf *list) {
    static const char *const variables[] = {
        "CONTAINERS_CONF",         "CONTAINERS_CONF_OVERRIDE", "CONTAINERS_REGISTRIES_CONF",
        "CONTAINERS_STORAGE_CONF", "REGISTRIES_CONFIG_PATH",   "SSL_CERT_DIR",
        "SSL_CERT_FILE",           "GIT_SSL_CAINFO",           "GIT_SSL_CAPATH"};
    static const char of_buildah[] = "containers.conf containers.conf.d mounts.conf policy.json "
                                     "registries.conf registries.conf.d seccomp.json storage.conf";
    add_each(
        list, SANDBOX_ROOT_READ, "/etc/",
        "alternatives apparmor apparmor.d gai.conf gnutls/config group host.conf hosts ld.so.cache "
        "localtime nsswitch.conf passwd resolv.conf ssl/certs ssl/openssl.cnf",
        " ");
    /* Not all of /etc/pki, which also has private keys. */
    add_each(list, SANDBOX_ROOT_READ, "/etc/",
             "crypto-policies pki/ca-trust pki/tls/certs/ca-bundle.crt pki/tls/cert.pem "
             "pki/tls/openssl.cnf",
             " ");
    sandbox_root_add(list, SANDBOX_ROOT_FILE, ca_bundle_find(""));
    add_each(list, SANDBOX_ROOT_READ, "/usr/share/",
             "apparmor-features ca-certificates containers crypto-policies git-core", " ");
    sandbox_root_add(list, SANDBOX_ROOT_READ, "/usr/local/share/ca-certificates");
    add_each(list, SANDBOX_ROOT_FILE, "/run/",
             "systemd/resolve/resolv.conf NetworkManager/no-stub-resolv.conf", " ");
    add_each(list, SANDBOX_ROOT_READ, "/etc/containers/", of_buildah, " ");
    const char *home = getenv("HOME");
    auto_free char *own = need(mem_printf("%s/.config/containers/", home ? home : "/root"));
    sandbox_root_add(list, SANDBOX_ROOT_FILE, home);
    add_each(list, SANDBOX_ROOT_READ, own, of_buildah, " ");
    for (size_t i = 0; i < array_len(variables); i++)
        add_each(list, SANDBOX_ROOT_READ, "", getenv(variables[i]), ":");
}

/* FILE is a mounts.conf: "SOURCE:TARGET" lines that Buildah mounts in every step. */
static void add_subscriptions(struct buf *list, const char *file) {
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
    for (char **c = b->what->contexts; c && *c; c++) {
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

static void add_logins_of_git(struct buf *list) {
    const char *home = getenv("HOME");
    auto_free char *own = need(mem_printf("%s/", home ? home : "/root"));
    sandbox_root_add(list, SANDBOX_ROOT_FILE, "/etc/gitconfig");
    add_each(list, SANDBOX_ROOT_READ, own, ".config/git .git-credentials .gitconfig .netrc", " ");
}

static void add_given(const struct compose_build *w, struct buf *list) {
    for (size_t i = 0; i < w->n_secrets; i++)
        sandbox_root_add(list, SANDBOX_ROOT_FILE, w->secrets[i].file);
    for (char **ssh = w->ssh; ssh && *ssh; ssh++) {
        const char *paths = strchr(*ssh, '=') + 1;
        add_each(list, SANDBOX_ROOT_FILE, "", paths, ",");
        if (!*paths) sandbox_root_add(list, SANDBOX_ROOT_FILE, getenv("SSH_AUTH_SOCK"));
    }
}

/* Layers are added individually, because their directory also has tenants' private layers. */
static void add_layers(const struct build_base *base, struct buf *list) {
    const json_t *layer;
    size_t i;
    json_array_foreach(base->layers, i, layer) {
        const char *diff = json_string_value(json_object_get(layer, "diff-digest"));
        auto_free char *path =
            need(mem_printf("%s/layers/%s", base->images, diff + strlen("sha256:")));
        sandbox_root_add(list, SANDBOX_ROOT_READ, path);
    }
}

/* The build directory is read-only, because it defines the next sandbox's mounts. The contexts are
 * mounted in it (view.h). */
static void add_places(const struct build *b, struct buf *list) {
    auto_free char *out = need(mem_printf("%s/out", b->dir));
    const char *const written[] = {b->cache, b->own, b->run, b->id, out};
    sandbox_root_add(list, SANDBOX_ROOT_ABOVE, b->dir);
    for (size_t i = 0; i < array_len(written); i++)
        sandbox_root_add(list, SANDBOX_ROOT_WRITE, written[i]);
}

int build__write_host_paths(const struct build *b, struct err *err) {
    struct buf list;
    int r = fd_mkdirs(AT_FDCWD, b->cache, 0700);
    if (r == 0) r = fd_mkdirs(AT_FDCWD, b->run, 0700);
    if (r < 0) return err_set(err, r, "cannot make %s and %s", b->cache, b->run);
    buf_init(&list, SANDBOX_ROOT_LIST_MAX);
    add_kernel(&list);
    add_programs(b, &list);
    add_settings(&list);
    add_subscriptions(&list, "/etc/containers/mounts.conf");
    add_subscriptions(&list, "/usr/share/containers/mounts.conf");
    if (uses_git_source(b)) add_logins_of_git(&list);
    add_given(b->what, &list);
    add_layers(&b->base, &list);
    add_places(b, &list);
    r = sandbox_root_save(&list, b->dir, err);
    buf_fini(&list);
    return r;
}
