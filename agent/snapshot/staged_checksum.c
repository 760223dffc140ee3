// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/staged_checksum.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { CHECKSUM_TEXT_MAX = 17 };

struct summation {
    uint64_t sum; /* of all entries' hashes, so that their order does not matter */
    const atomic_bool *cancel;
};

/* Including the parent's hash ties an entry to its path. A directory's size and time depend on the file system. */
static uint64_t hash_entry(uint64_t parent, const char *name, const struct stat *st) {
    const bool is_file = S_ISREG(st->st_mode);
    const uint64_t facts[] = {parent,
                              str_hash(name, strlen(name)),
                              st->st_mode,
                              st->st_uid,
                              st->st_gid,
                              is_file || S_ISLNK(st->st_mode) ? (uint64_t) st->st_size : 0,
                              is_file ? (uint64_t) st->st_mtim.tv_sec : 0,
                              is_file ? (uint64_t) st->st_mtim.tv_nsec : 0};
    return str_hash(facts, sizeof facts);
}

static int add_entry(struct summation *s, int dir, const char *name, uint64_t parent,
                     unsigned depth) {
    struct stat st;
    if (s->cancel && atomic_load(s->cancel)) return -ECANCELED;
    if (depth > SNAPSTORE_DEPTH_MAX + 1) return -ELOOP;
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0) return -errno;

    /* The top directory is renamed when it is complete. */
    const uint64_t hash = hash_entry(parent, depth ? name : "", &st);
    s->sum += hash;
    if (!S_ISDIR(st.st_mode)) return 0;

    auto_fd int below = openat(dir, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    auto_dir DIR *entries = below < 0 ? NULL : fd_entries(below);
    for (const struct dirent *e; (e = fd_next_entry(entries));) {
        const int r = add_entry(s, below, e->d_name, hash, depth + 1);
        if (r < 0) return r;
    }
    return -errno;
}

static int compute(int dir, const char *files, const atomic_bool *cancel,
                   char ret[static CHECKSUM_TEXT_MAX]) {
    struct summation s = {.cancel = cancel};
    const int r = add_entry(&s, dir, files, 0, 0);
    snprintf(ret, CHECKSUM_TEXT_MAX, "%016" PRIx64, s.sum);
    return r;
}

int staged_checksum_record(int dir, const char *files) {
    char text[CHECKSUM_TEXT_MAX];
    const int r = compute(dir, files, NULL, text);
    return r < 0 ? r : fd_replace_file(dir, STAGED_CHECKSUM_FILE, text, strlen(text), 0600);
}

static bool says_nothing_about_the_files(int error) {
    return error == -ECANCELED || error == -ENOMEM || error == -EMFILE || error == -ENFILE;
}

int staged_checksum_verify(int dir, const char *files, const atomic_bool *cancel) {
    char current[CHECKSUM_TEXT_MAX];
    auto_free char *recorded = NULL;
    int r = fd_read_file(dir, STAGED_CHECKSUM_FILE, CHECKSUM_TEXT_MAX, &recorded, NULL);
    if (r == -ENOENT) return 0;
    if (r == 0) r = compute(dir, files, cancel, current);

    if (says_nothing_about_the_files(r)) return r;
    return r == 0 && str_eq(recorded, current) ? 0 : -EUCLEAN;
}

int staged_checksum_invalidate(int dir) {
    return fd_replace_file(dir, STAGED_CHECKSUM_FILE, "", 0, 0600);
}
