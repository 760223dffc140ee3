// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/trust.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/ca_bundle.h"
#include "runtime/fetch/certificate.h"

enum { FILE_MAX = 8 << 20 };

static const char *env_or_default(const char *name, const char *fallback) {
    const char *own = getenv(name);
    return str_empty(own) ? fallback : own;
}

/* Appends the file FROM to TO in ROOT. A missing file is ignored. */
static int append_file(int dir, const char *from, int root, const char *to, struct err *err) {
    auto_free char *text = NULL;
    size_t n = 0;
    int r = fd_read_file(dir, from, FILE_MAX, &text, &n);
    if (r == -ENOENT || r == -ENOTDIR) return 0;
    auto_fd int fd = r < 0 ? r : openat(root, to, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (r == 0) r = fd < 0 ? -errno : fd_write_all(fd, text, n);
    if (r == 0) r = fd_write_all(fd, "\n", 1); /* a certificate begins on a line of its own */
    return r < 0 ? err_set(err, r, "cannot read %s", from) : 0;
}

/* X.cert goes with X.key. */
static int copy_client_cert_and_key(int dir, const char *cert, int root, struct err *err) {
    size_t n = strlen(cert) - strlen(".cert");
    auto_free char *key = mem_printf("%.*s.key", (int) n, cert);
    if (!key) return err_set(err, -ENOMEM, "certificates");
    if (faccessat(dir, key, F_OK, 0) < 0)
        return err_set(err, -EINVAL, "certs.d: %.80s has no %.80s beside it", cert, key);
    int r = append_file(dir, cert, root, &FETCH_CERT_FILE[1], err);
    return r < 0 ? r : append_file(dir, key, root, &FETCH_KEY_FILE[1], err);
}

/* Copies only valid certificates, because one bad entry would make the whole bundle unusable. */
static int copy_ca(int dir, const char *path, const char *name, int root, struct fetch_trust *t,
                   struct err *err) {
    auto_free char *text = NULL;
    size_t n = 0;
    int r = fd_read_file(dir, name, FILE_MAX, &text, &n);
    auto_fd int fd =
        r < 0 ? r
              : openat(root, &FETCH_CA_FILE[1], O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (r == 0) r = fd < 0 ? -errno : fetch_write_valid_certs_as_pem(&text, n, fd);
    if (r == 0) (void) snprintf(t->empty_ca, sizeof t->empty_ca, "%.170s/%.80s", path, name);
    return r < 0 ? err_set(err, r, "cannot read %s/%s", path, name) : 0;
}

static int copy_certificates(DIR *d, const char *path, const struct fetch_endpoint *to, int root,
                             struct fetch_trust *t, struct err *err) {
    int r = 0;
    for (struct dirent *e; r == 0 && (e = readdir(d)) != NULL;) {
        if (*e->d_name == '.') continue;
        if (str_ends(e->d_name, ".crt"))
            r = copy_ca(dirfd(d), path, e->d_name, root, t, err);
        else if (str_ends(e->d_name, ".cert") && !*t->client_host && !to->withheld) {
            memcpy(t->client_host, to->host, strlen(to->host) + 1);
            r = copy_client_cert_and_key(dirfd(d), e->d_name, root, err);
        }
    }
    return r;
}

static int scan_certs_dirs(const struct fetch_endpoint *e, int root, struct fetch_trust *t,
                           struct err *err) {
    const char *dirs =
        env_or_default("ORLOP_CERTS_DIRS", "/etc/containers/certs.d:/etc/docker/certs.d");
    int r = 0;
    for (const char *at = dirs; *at && r == 0;) {
        size_t n = strcspn(at, ":");
        auto_free char *path = mem_printf("%.*s/%s", (int) n, at, e->host);
        if (!path) return err_set(err, -ENOMEM, "certificates");
        DIR *d = opendir(path);
        if (d) r = copy_certificates(d, path, e, root, t, err);
        t->named |= d && !e->mirror;
        if (d) closedir(d);
        at += n + (at[n] == ':');
    }
    return r;
}

int fetch_copy_dns_and_tls_files(int root, const struct fetch_endpoint *e, size_t n,
                                 struct fetch_trust *ret, struct err *err) {
    static const char *const names[] = {"etc/hosts", "etc/resolv.conf", "etc/nsswitch.conf",
                                        "etc/gai.conf"};
    if (mkdirat(root, "etc", 0755) < 0)
        return err_set(err, -errno, "cannot create /etc in the orlop-fetch sandbox");
    int old = AT_FDCWD, r = 0;
    for (size_t i = 0; r == 0 && i < array_len(names); i++) {
        auto_free char *from = mem_printf("/%s", names[i]);
        r = from ? append_file(old, from, root, names[i], err) : err_set(err, -ENOMEM, "settings");
    }
    const char *found = ca_bundle_find("");
    const char *cas = env_or_default("SSL_CERT_FILE", found ? found : CA_BUNDLE_DEFAULT);
    *ret = (struct fetch_trust){0};
    if (faccessat(old, cas, F_OK, 0) < 0)
        (void) snprintf(ret->missing_cas, sizeof ret->missing_cas, "%s", cas);
    if (r == 0) r = append_file(old, cas, root, &FETCH_CA_FILE[1], err);
    for (size_t i = 0; r == 0 && i < n; i++)
        if (i == 0 || !str_eq(e[i].host, e[i - 1].host)) r = scan_certs_dirs(&e[i], root, ret, err);
    return r;
}
