// SPDX-License-Identifier: Apache-2.0
/* Matches paths against one `develop.watch` rule. It honours `include`, `ignore` and the build's .dockerignore, and
 * skips editors' temporary files. Only trigger_init and trigger_is_bind_mounted do I/O. */
#ifndef ORLOP_CLI_OPERATIONS_WATCH_TRIGGER_H
#define ORLOP_CLI_OPERATIONS_WATCH_TRIGGER_H

#include "cli/compose/compose.h"

struct trigger {
    char *service;
    const struct compose_watch *what;
    char *real, *real_above;     /* what->path and its parent, with symlinks resolved at startup */
    struct strv ignore, include; /* relative to what->path */
    struct strv left_out;        /* .dockerignore patterns, relative to CONTEXT */
    const char *context;         /* NULL: nothing is built */
};

/* BUILD: of the service, or NULL. */
must_use int trigger_init(struct trigger *t, const char *service, const struct compose_watch *what,
                          const struct compose_build *build, struct err *err);
void trigger_fini(struct trigger *t);

/* True if the absolute PATH matches the rule. */
bool trigger_matches_path(const struct trigger *t, const char *path);
/* True if directory PATH may contain matching files, including those that a "!" pattern re-includes. */
bool trigger_should_watch_dir(const struct trigger *t, const char *path);
/* Maps PATH to its path in the container. False if RET is too small. */
bool trigger_container_path(const struct trigger *t, const char *path, char *ret, size_t size);
/* True if PATH itself is mounted at that target. */
bool trigger_is_bind_mounted(const struct trigger *t, const char *path);

#endif
