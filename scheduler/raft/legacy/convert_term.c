// SPDX-License-Identifier: Apache-2.0
#include "convert_term.h"

#include <errno.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { MAGIC = 0x4d524554 /* "TERM" */, METADATA_MAX = 64, FORMAT = 1 };

static const char file_name[] = "orlop-term";
static const char *const metadata_name[] = {"metadata1", "metadata2"};

struct file {
    uint64_t magic, term, vote, hash;
};

struct metadata { /* C-Raft's format */
    uint64_t format, version, term, vote;
};

static uint64_t hash_of(const struct file *f) {
    return str_hash(f, offsetof(struct file, hash));
}

/* Returns 1 if the file was read, 0 if it is missing, or -EBADMSG if it is damaged. */
static int load_orlop_term(int dirfd, struct term *ret) {
    auto_free char *data = NULL;
    size_t size;
    struct file f;
    int r = fd_read_file(dirfd, file_name, METADATA_MAX, &data, &size);
    if (r == -ENOENT) return 0;
    if (r < 0) return r == -EFBIG ? -EBADMSG : r;
    if (size != sizeof f) return -EBADMSG;
    memcpy(&f, data, sizeof f);
    if (f.magic != MAGIC || f.hash != hash_of(&f)) return -EBADMSG;
    *ret = (struct term){f.term, f.vote};
    return 1;
}

/* Reads C-Raft's metadata file I. Returns like load_orlop_term(). */
static int load_metadata_file(int dirfd, int i, struct metadata *ret) {
    auto_free char *data = NULL;
    size_t size;
    int r = fd_read_file(dirfd, metadata_name[i], METADATA_MAX, &data, &size);
    if (r == -ENOENT) return 0;
    if (r < 0) return r == -EFBIG ? -EBADMSG : r;
    if (size != sizeof *ret) return -EBADMSG;
    memcpy(ret, data, sizeof *ret);
    bool parity_matches = ret->version % 2 == (i == 0);
    return ret->format == FORMAT && ret->version && ret->term && parity_matches ? 1 : -EBADMSG;
}

/* C-Raft writes the two files alternately, so their versions must be consecutive. */
static int load_raft_metadata(int dirfd, struct term *ret) {
    struct metadata m[2] = {0};
    int r[2] = {load_metadata_file(dirfd, 0, &m[0]), load_metadata_file(dirfd, 1, &m[1])};
    if (r[0] < 0) return r[0];
    if (r[1] < 0) return r[1];
    const struct metadata *last = &m[m[1].version > m[0].version];
    const struct metadata *first = last == &m[0] ? &m[1] : &m[0];
    bool alone = !first->version && last->version == 1;
    bool both = first->version && first->version + 1 == last->version && first->term <= last->term;
    if (!alone && !both) return -EBADMSG;
    *ret = (struct term){last->term, last->vote};
    return 1;
}

int convert_load_term_and_vote(int dirfd, struct strv *said, struct term *ret, struct err *err) {
    struct term ours = {0}, theirs = {0};
    int have_ours = load_orlop_term(dirfd, &ours), have_theirs = load_raft_metadata(dirfd, &theirs);
    int r = 0;
    if (have_ours < 0 && have_ours != -EBADMSG)
        return err_set(err, have_ours, "cannot read %s", file_name);
    if (have_theirs < 0 && have_theirs != -EBADMSG)
        return err_set(err, have_theirs, "cannot read metadata1 and metadata2");
    if (have_ours != 1 && have_theirs != 1)
        return err_say(err, -EBADMSG, "both %s and raft's metadata are damaged or missing",
                       file_name);
    *ret = have_ours == 1 ? ours : theirs;
    if (have_ours < 0)
        r = strv_add(said, "orlop-term was damaged: using the term and vote from raft's metadata");
    else if (have_ours == 1 && (have_theirs != 1 || memcmp(&ours, &theirs, sizeof ours) != 0))
        r = strv_add(said, "metadata1 and metadata2 disagree with orlop-term: using orlop-term");
    return r < 0 ? err_set(err, r, "cannot read the Raft election term and vote") : 0;
}
