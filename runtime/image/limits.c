// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/limits.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/statvfs.h>

#include "proto/base/disk.h"

enum { LOOK_BYTES = 16 << 20 };

const struct image_limits image__limits_default = {
    .bytes = UINT64_C(64) << 30,
    .entries = 2000000,
    .ratio = 200,
    .ratio_free = UINT64_C(256) << 20,
    .reserve_bytes = DISK_IMAGE_RESERVE_BYTES,
    .reserve_inodes = 10000,
    .tenant_images = 512,
    .tenants_index = IMAGE_MEMBERS_MAX - IMAGE_MEMBERS_MAX / 4,
};

void image__limits_narrow(struct image_limits *l, uint64_t room) {
    if (room >= l->bytes) return;
    l->bytes = room;
    if (room / IMAGE_ENTRY_BYTES < l->entries) l->entries = room / IMAGE_ENTRY_BYTES;
    l->of_share = true;
}

static int too_much(const struct image_budget *b) {
    return b->left.of_share ? -EDQUOT : -EFBIG;
}

void image__budget_init(struct image_budget *b, const struct image_limits *l, int fs) {
    *b = (struct image_budget){.left = *l, .fs = fs};
}

/* File systems without a fixed number of inodes say 0 for all of them. */
int image__check_space(const struct image_limits *l, unsigned part, int fs, struct err *err) {
    struct statvfs v;
    if (fstatvfs(fs, &v) < 0)
        return err_set(err, -errno, "cannot check the image store's free space");
    uint64_t available = (uint64_t) v.f_bavail * v.f_frsize;
    if (available < l->reserve_bytes / part)
        return err_set(err, -ENOSPC, "image store: %" PRIu64 " MiB are left on its disk",
                       available >> 20);
    if (v.f_files && v.f_favail < l->reserve_inodes / part)
        return err_set(err, -ENOSPC, "image store: %" PRIu64 " inodes are left on its disk",
                       (uint64_t) v.f_favail);
    return 0;
}

/* Every LOOK_BYTES: would what is left on the disk still be ours to take? */
static int look(struct image_budget *b, uint64_t n, struct err *err) {
    b->since_look += n;
    if (b->since_look < LOOK_BYTES) return 0;
    b->since_look = 0;
    return image__check_space(&b->left, 1, b->fs, err);
}

int image__budget_bytes(struct image_budget *b, uint64_t n, struct err *err) {
    if (n > b->left.bytes)
        return err_say(err, too_much(b), "the image unpacks to more than the limit for one import");
    b->left.bytes -= n;
    return look(b, n, err);
}

int image__budget_entry(struct image_budget *b, struct err *err) {
    if (b->left.entries == 0)
        return err_say(err, too_much(b), "the image has more files than the limit for one import");
    b->left.entries--;
    return look(b, IMAGE_ENTRY_BYTES, err);
}
