// SPDX-License-Identifier: Apache-2.0
/* Parses /proc/PID/mountinfo; see proc(5). Thread-safe; does not allocate. */
#ifndef ORLOP_PROTO_PLATFORM_MOUNTINFO_H
#define ORLOP_PROTO_PLATFORM_MOUNTINFO_H

#include <stdint.h>

#include "proto/base/err.h"

/* The strings point into the parsed line. Escapes are decoded in root, point and source. */
struct mountinfo {
    uint64_t id;
    const char *device;       /* "major:minor" */
    const char *root, *point; /* the mounted directory of the file system, and the mount point */
    const char *type, *source, *super_options;
    bool shared, slave; /* propagation */
};

/* Parses one LINE, without its newline, in place. Returns false if it is malformed. */
bool mountinfo_parse(char *line, struct mountinfo *ret);
/* Parses the next well-formed line of *TEXT in place and advances *TEXT. Returns false at the end. */
bool mountinfo_next(char **text, struct mountinfo *ret);

/* Calls FN for each mount in the file PATH. Uses constant memory, because tenants influence the file's size. */
typedef void mountinfo_fn(const struct mountinfo *m, void *ctx);
must_use int mountinfo_each(const char *path, mountinfo_fn *fn, void *ctx);

#endif
