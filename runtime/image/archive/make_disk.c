// SPDX-License-Identifier: Apache-2.0
#include "proto/base/fd.h"
#include "runtime/image/archive/erofs.h"
#include "runtime/image/reader.h"

int image__make_disk(struct image_stage *g, int root, struct err *err) {
    struct image_budget budget;
    auto_fd int out = image__stage_file(g, IMAGE_DISK_STAGED, err);
    if (out < 0) return out;
    image__stage_budget(g, &budget);
    return image__write_erofs(root, out, &budget, err);
}
