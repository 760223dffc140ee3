// SPDX-License-Identifier: Apache-2.0
#include "release_files.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "release_signature.h"

enum { SUMS_BYTES = 1 << 20, FILE_BYTES = 512 << 20, NAME_AT = FILES_HEX + 1 };

/* The one line of SHA256SUMS, "HEX  NAME" or "HEX *NAME", whose name matches PATTERN. NULL with ERR. */
static const char *find_checksum_line(const struct strv *lines, const char *pattern,
                                      const char *what, struct err *err) {
    const char *found = NULL;
    for (size_t i = 0; i < lines->n; i++) {
        if (fnmatch(pattern, lines->v[i] + NAME_AT, FNM_PATHNAME) != 0) continue;
        if (found) {
            (void) err_say(err, -EINVAL, "SHA256SUMS lists more than one %s", what);
            return NULL;
        }
        found = lines->v[i];
    }
    if (!found) (void) err_say(err, -EINVAL, "SHA256SUMS lists no %s", what);
    return found;
}

static int read_verified(const char *dir, const char *line, struct release_file *ret,
                         struct err *err) {
    auto_free char *path = need(mem_printf("%s/%s", dir, line + NAME_AT));
    int r = fd_read_file(AT_FDCWD, path, FILE_BYTES, &ret->data, &ret->len);
    if (r < 0) return err_set(err, r, "cannot read %s", path);
    files_sha256(ret->data, ret->len, ret->sha256);
    if (strncasecmp(line, ret->sha256, FILES_HEX - 1) == 0) return 0;
    return err_say(err, -EBADMSG, "wrong checksum: %s does not match SHA256SUMS; download it again",
                   path);
}

int release_files_load(const struct release_source *source, const char *arch, bool with_kernel,
                       struct release_files *ret, struct err *err) {
    const char *dir = source->dir ? source->dir : ".";
    auto_free char *path = need(mem_printf("%s/SHA256SUMS", dir)), *text = NULL,
                   *pattern = need(mem_printf("orlop-[0-9]*-linux-%s.tar.gz", arch)),
                   *what = need(mem_printf("archive for %s", arch));
    auto_strv struct strv lines = {0};
    *ret = (struct release_files){0};
    int r = files_read_text(path, SUMS_BYTES, &text);
    if (r < 0)
        return err_say(err, r,
                       "cannot read %s: %s; --release names the directory with the release's "
                       "archives, install.sh and SHA256SUMS",
                       path, err_text(r));
    if (source->public_key) r = release_signature_verify(path, text, source->public_key, err);
    if (r < 0) return r;
    for (char *rest = text + (str_starts(text, "\xef\xbb\xbf") ? 3 : 0), *line;
         (line = strsep(&rest, "\r\n"));)
        if (strlen(line) > NAME_AT) ensure(strv_add(&lines, line) == 0);
    const char *archive = find_checksum_line(&lines, pattern, what, err);
    const char *installer =
        archive ? find_checksum_line(&lines, "install.sh", "install.sh", err) : NULL;
    if (!installer) return -EINVAL;
    if (with_kernel) {
        const char *kernel = find_checksum_line(&lines, "orlop-kernel_*_amd64.tar.gz",
                                                "guest kernel for micro-VMs", err);
        r = kernel ? read_verified(dir, kernel, &ret->kernel, err) : -EINVAL;
        if (r < 0) return r;
    }
    const char *version = archive + NAME_AT + strlen("orlop-");
    snprintf(ret->version, sizeof ret->version, "%.*s", (int) strspn(version, "0123456789."),
             version);
    r = read_verified(dir, installer, &ret->installer, err);
    return r < 0 ? r : read_verified(dir, archive, &ret->archive, err);
}

void release_files_fini(struct release_files *r) {
    mem_free(r->installer.data);
    mem_free(r->archive.data);
    mem_free(r->kernel.data);
}
