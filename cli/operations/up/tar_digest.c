// SPDX-License-Identifier: Apache-2.0
#include "tar_digest.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/fs/tar.h"

static int list_member_fingerprints(const uint8_t *tar, size_t size, struct strv *ret) {
    char content[FILES_HEX];
    auto_free struct tar_extra *extra = need(mem_zalloc(sizeof *extra));
    auto_free struct tar_member *m = need(mem_zalloc(sizeof *m));
    for (size_t at = 0; at + TAR_BLOCK <= size; at += m->size + tar_padding(m->size)) {
        int r = tar_parse_header(tar + at, m, NULL);
        if (r <= 0) return r;
        at += TAR_BLOCK;
        tar_apply_extended_header(extra, m);
        if (m->size > size - at) break;
        if (m->type == 'x') {
            auto_free char *text = need(mem_printf("%.*s", (int) m->size, (const char *) tar + at));
            r = tar_parse_extended_header(extra, m->type, text, strlen(text), NULL);
            if (r < 0) return r;
            continue;
        }
        files_sha256(tar + at, m->size, content);
        auto_free char *line = need(mem_printf("%c %o %u %u %s %zu %s%s", m->type, m->mode, m->uid,
                                               m->gid, content, strlen(m->path), m->path, m->link));
        ensure(strv_add(ret, line) == 0);
    }
    return -EBADMSG;
}

int tar_digest(int fd, size_t start, size_t end, char ret[static FILES_HEX]) {
    auto_strv struct strv members = {0};
    uint8_t *file = mmap(NULL, end, PROT_READ, MAP_PRIVATE, fd, 0);
    if (file == MAP_FAILED) return -errno;
    int r = list_member_fingerprints(file + start, end - start, &members);
    (void) munmap(file, end);
    strv_sort(&members);
    *ret = 0;
    for (size_t i = 0; i < members.n; i++) {
        auto_free char *chain = need(mem_printf("%s %s", ret, members.v[i]));
        files_sha256(chain, strlen(chain), ret);
    }
    return r;
}
