// SPDX-License-Identifier: Apache-2.0
#include "tar_entry.h"

#include <errno.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "proto/base/mem.h"
#include "runtime/fs/tar.h"

int docker_tar_parse_first_entry(const uint8_t *data, size_t n, struct docker_tar_entry *ret) {
    while (n >= TAR_BLOCK) {
        struct tar_member m;
        if (tar_parse_header(data, &m, NULL) <= 0) return -EINVAL;
        uint64_t whole = TAR_BLOCK + m.size + tar_padding(m.size);
        if (!strchr("xgLK", m.type)) {
            *ret = (struct docker_tar_entry){
                .type = m.type, .mode = m.mode, .size = m.size, .mtime_s = m.mtime};
            memcpy(ret->link, m.link, sizeof ret->link - 1);
            str_make_printable(ret->link, ""); /* JSON requires valid UTF-8 */
            return 0;
        }
        if (m.size > INT32_MAX) return -EINVAL;
        if (whole > n) return -EAGAIN;
        data += whole;
        n -= whole;
    }
    return -EAGAIN;
}

/* Converts to Go's os.FileMode, which has the file type in the highest bits. */
static uint32_t go_mode(const struct docker_tar_entry *m) {
    static const struct {
        char type;
        uint32_t bits;
    } types[] = {{'5', 1u << 31},
                 {'2', 1u << 27},
                 {'4', 1u << 26},
                 {'3', 1u << 26 | 1u << 21},
                 {'6', 1u << 25}};
    uint32_t mode = m->mode & 0777;
    if (m->mode & 04000) mode |= 1u << 23;
    if (m->mode & 02000) mode |= 1u << 22;
    if (m->mode & 01000) mode |= 1u << 20;
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (types[i].type == m->type) mode |= types[i].bits;
    return mode;
}

json_t *docker_tar_path_stat_json(const struct docker_tar_entry *m, const char *name) {
    char stamp[DURATION_STAMP_MAX];
    int64_t s = m->mtime_s < 0 || m->mtime_s > INT32_MAX * 4L ? 0 : m->mtime_s;
    return need(json_pack("{s:s, s:I, s:I, s:s, s:s}", "name", name, "size", (json_int_t) m->size,
                          "mode", (json_int_t) go_mode(m), "mtime",
                          duration_stamp(s * 1000000000, stamp), "linkTarget", m->link));
}

void docker_tar_add_file_header(struct buf *to, const char *name, uint64_t size) {
    uint8_t block[TAR_BLOCK];
    tar_file_header(block, name, size);
    (void) buf_add(to, block, sizeof block);
}

static void add_zeros(struct buf *to, size_t n) {
    while (n--) (void) buf_putc(to, 0);
}

void docker_tar_add_json_file(struct buf *to, const char *name, json_t *doc) {
    ensure(doc);
    auto_free char *text = need(json_dumps(doc, JSON_COMPACT));
    size_t n = strlen(text);
    docker_tar_add_file_header(to, name, n);
    (void) buf_add(to, text, n);
    add_zeros(to, tar_padding(n));
    json_decref(doc);
}

void docker_tar_end(struct buf *to, uint64_t size) {
    add_zeros(to, tar_padding(size) + 2 * TAR_BLOCK);
}
