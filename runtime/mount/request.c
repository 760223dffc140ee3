// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <string.h>

#include "runtime/mount/mount.h"

int mount_pack(const struct mount_how *how, struct mount_request *ret, struct err *err) {
    const char *const words[MOUNT_WORDS] = {[MOUNT_TYPE] = how->type,
                                            [MOUNT_SOURCE] = how->source,
                                            [MOUNT_OPTIONS] = how->options,
                                            [MOUNT_SUBPATH] = how->subpath,
                                            [MOUNT_TARGET] = how->target,
                                            [MOUNT_PROPAGATION] = how->propagation,
                                            [MOUNT_DISK_DIR] = how->disk_dir ? how->disk_dir : "",
                                            [MOUNT_DISK_RECORDS] =
                                                how->disk_records ? how->disk_records : ""};
    memset(ret, 0, sizeof *ret);
    for (size_t i = 0; i < MOUNT_WORDS; i++) {
        size_t n = strlen(words[i]);
        if (n >= MOUNT_WORD_MAX)
            return err_say(err, -ENAMETOOLONG, "a mount path or option is too long: %.60s...",
                           words[i]);
        memcpy(ret->words[i], words[i], n);
    }
    ret->volume = how->volume;
    ret->fills = how->fills;
    ret->creates = how->creates;
    ret->needs_files = how->needs_files;
    ret->recursive = how->recursive;
    ret->read_only = how->read_only;
    ret->writable_below = how->writable_below;
    return 0;
}

void mount_unpack(struct mount_request *q, struct mount_how *ret) {
    for (size_t i = 0; i < MOUNT_WORDS; i++) q->words[i][MOUNT_WORD_MAX - 1] = 0;
    *ret = (struct mount_how){.type = q->words[MOUNT_TYPE],
                              .source = q->words[MOUNT_SOURCE],
                              .options = q->words[MOUNT_OPTIONS],
                              .subpath = q->words[MOUNT_SUBPATH],
                              .propagation = q->words[MOUNT_PROPAGATION],
                              .target = q->words[MOUNT_TARGET],
                              .disk_dir = q->words[MOUNT_DISK_DIR],
                              .disk_records = q->words[MOUNT_DISK_RECORDS],
                              .volume = q->volume,
                              .fills = q->fills,
                              .creates = q->creates,
                              .needs_files = q->needs_files,
                              .recursive = q->recursive,
                              .read_only = q->read_only,
                              .writable_below = q->writable_below};
}
