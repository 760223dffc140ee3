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
#include "proto/platform/program.h"

enum {
    SUMS_BYTES = 64 << 10,
    FILE_BYTES = 512 << 20,
    NAME_AT = FILES_HEX + 1,
    TAR_TIMEOUT_MS = 120000
};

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
    snprintf(ret->name, sizeof ret->name, "%s", line + NAME_AT);
    files_sha256(ret->data, ret->len, ret->sha256);
    if (strncasecmp(line, ret->sha256, FILES_HEX - 1) == 0) return 0;
    return err_say(err, -EBADMSG, "wrong checksum: %s does not match SHA256SUMS; download it again",
                   path);
}

/* Lets `node upgrade` refuse before it has changed any node. The client links no gzip library, so this runs tar. If that
 * fails, RET stays empty, and the installer still checks each host. */
static void read_required_glibc(const char *dir, const char *name, struct release_files *ret) {
    char tar[PROGRAM_PATH_MAX], fields[256];
    int stem = (int) (strlen(name) - strlen(".tar.gz"));
    /* GNU tar would take a relative path with a colon for a remote host. */
    auto_free char *path = need(mem_printf("%s%s/%s", *dir == '/' ? "" : "./", dir, name)),
                   *member = need(mem_printf("%.*s/share/orlop/release", stem, name));
    const char *argv[] = {"tar", "-xzOf", path, member, NULL};
    if (program_in_path(argv[0], tar) < 0 ||
        program_run(tar, argv, "", TAR_TIMEOUT_MS, fields, sizeof fields) != 0)
        return;

    const char *line = strstr(fields, "\nglibc="), *value = line ? line + strlen("\nglibc=") : "";
    snprintf(ret->glibc, sizeof ret->glibc, "%.*s", (int) strspn(value, "0123456789."), value);
}

static int check_signature(const char *path, const char *key_file, struct release_keys keys,
                           struct release_files *ret, struct err *err) {
    if (key_file) {
        const int r = release_signature_read_keys(key_file, &ret->keys, err);
        if (r < 0) return r;
        keys = (struct release_keys){ret->keys, key_file};
    } else if (*keys.lines) {
        ret->keys = need(mem_strdup(keys.lines));
    } else {
        return 0;
    }

    auto_free char *signature = need(mem_printf("%s.sig", path));
    const int r = files_read_text(signature, SUMS_BYTES, &ret->signature, err);
    if (r < 0)
        return err_wrap(err, r, "cannot read the signature %s, which %s must have made", signature,
                        keys.name);
    return release_signature_verify(signature, ret->checksums, &keys, err);
}

int release_files_load(const struct release_source *source, const struct release_keys *installed,
                       const char *arch, bool with_kernel, struct release_files *ret,
                       struct err *err) {
    const char *dir = source->dir ? source->dir : ".";
    auto_free char *path = need(mem_printf("%s/SHA256SUMS", dir)), *text = NULL,
                   *pattern = need(mem_printf("orlop-[0-9]*-linux-%s.tar.gz", arch)),
                   *what = need(mem_printf("archive for %s", arch));
    auto_strv struct strv lines = {0};
    *ret = (struct release_files){0};
    struct err why = {0};
    int r = files_read_text(path, SUMS_BYTES, &text, &why);
    if (r < 0)
        return err_say(err, r,
                       "cannot read %s: %s; --release names the directory with the release's "
                       "archives, install.sh and SHA256SUMS",
                       path, why.text);
    ret->checksums = need(mem_strdup(text));
    r = check_signature(path, source->public_key, *installed, ret, err);
    if (r < 0) return r;
    for (char *rest = text, *line; (line = strsep(&rest, "\r\n"));)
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
    if (r == 0) r = read_verified(dir, archive, &ret->archive, err);
    if (r == 0) read_required_glibc(dir, archive + NAME_AT, ret);
    return r;
}

void release_files_note_unchecked_signature(void) {
    fputs("orlop: the release's signature was not checked; to check it, pass its builder's SSH key "
          "with --public-key FILE\n",
          stderr);
}

void release_files_fini(struct release_files *r) {
    mem_free(r->installer.data);
    mem_free(r->archive.data);
    mem_free(r->kernel.data);
    mem_free(r->checksums);
    mem_free(r->signature);
    mem_free(r->keys);
}
