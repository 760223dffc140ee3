// SPDX-License-Identifier: Apache-2.0
#include "files.h"

#define OPENSSL_API_COMPAT 10101 /* for SHA256_Init() */
#include <errno.h>
#include <fcntl.h>
#include <openssl/sha.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/hex.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"

int files_write_in_dir(const char *dir, const void *data, size_t n, struct err *err,
                       const char *name, ...) {
    char below[1024], path[2048];
    va_list ap;
    va_start(ap, name);
    int len = vsnprintf(below, sizeof below, name, ap);
    va_end(ap);
    if (len >= (int) sizeof below)
        return err_say(err, -ENAMETOOLONG, "%.80s... is too long", below);
    snprintf(path, sizeof path, "%s/%s", dir, below);
    char *slash = strrchr(path, '/');
    *slash = 0;
    int r = fd_mkdirs(AT_FDCWD, path, 0700);
    *slash = '/';
    if (r < 0) return err_set(err, r, "cannot create the directory of %s", path);
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    r = fd < 0 ? -errno : fd_write_all(fd, data, n);
    return r < 0 ? err_set(err, r, "cannot write %s", path) : 0;
}

int files_read_text(const char *path, size_t max, char **ret, struct err *err) {
    const int r = text_read(path, max, TEXT_KEEP_INVALID, ret, err);
    if (r < 0) return r;
    if (!strchr(*ret, '\n'))
        for (char *p = *ret; (p = strchr(p, '\r')) != NULL;) *p = '\n';
    return 0;
}

int files_read_secret(const char *path, const char **ret, size_t *ret_len) {
    enum { SECRET_MAX = 1 << 20 };
    static struct map known;
    struct secret {
        char *data;
        size_t len;
    } *s = map_get(&known, path);
    struct stat st;
    if (!s) {
        s = need(mem_zalloc(sizeof *s));
        ensure(map_set(&known, path, s) == 0);
    }
    if (stat(path, &st) == 0 && S_ISREG(st.st_mode)) mem_free(steal_ptr(&s->data));
    int r = s->data ? 0 : fd_read_file(AT_FDCWD, path, SECRET_MAX, &s->data, &s->len);
    *ret = s->data;
    *ret_len = s->len;
    return r;
}

/* The EVP interface would first load OpenSSL's providers, which costs a quarter of a whole `up`. */
void files_sha256(const void *data, size_t n, char ret[static FILES_HEX]) {
    unsigned char sum[SHA256_DIGEST_LENGTH];
    SHA256_CTX c;
    ensure(SHA256_Init(&c) && SHA256_Update(&c, data, n) && SHA256_Final(sum, &c));
    hex_encode(sum, sizeof sum, ret);
}
