// SPDX-License-Identifier: Apache-2.0
/* Discovers the mounted cgroup hierarchies, once, from mountinfo. Each returned directory is verified to be on a
 * cgroup file system, because mkdir would also succeed on the plain tmpfs at /sys/fs/cgroup.
 * Usable from any thread; only the first call allocates. */
#ifndef ORLOP_CONTAINER_CGROUP_TREE_H
#define ORLOP_CONTAINER_CGROUP_TREE_H

#include <stddef.h>

#include "cgroup.h"

enum { CGROUP_PATH_MAX = 256, CGROUP_CONTROLLERS_MAX = 96, CGROUP_PLACE_MAX = 130 };

struct cgroup_tree {
    char path[CGROUP_PATH_MAX];
    char controllers[CGROUP_CONTROLLERS_MAX]; /* v1: "memory", "cpu,cpuacct", "name=systemd"; v2: ""
                                               */
};

struct cgroup_forest {
    enum cgroup_mode mode;
    bool has_v2;
    struct cgroup_tree v2;
    struct cgroup_tree v1[CGROUP_JOIN_MAX];
    size_t n_v1;
    int error; /* from reading mountinfo; the list may be incomplete */
};

const struct cgroup_forest *cgroup__forest(void);

/* The v1 hierarchy that CONTROLLER is bound to; NULL = none. */
const struct cgroup_tree *cgroup__v1_with(const struct cgroup_forest *f, const char *controller);
bool cgroup__tree_has(const struct cgroup_tree *t, const char *controller);

/* Opens the mount root, PARENT or PARENT/NAME (NULL omits a level; NAME may be "@GROUP"). Returns -EINVAL for a name
 * that could escape. */
must_use int cgroup__open(const struct cgroup_forest *f, const struct cgroup_tree *t,
                          const char *parent, const char *name);
/* The file `tasks` of PARENT/NAME, for writing. */
must_use int cgroup__open_tasks(const struct cgroup_tree *t, const char *parent, const char *name);
bool cgroup__name_ok(const char *name);      /* without a group */
bool cgroup__member_ok(const char *name);    /* with or without */
const char *cgroup__group(const char *name); /* "@GROUP"; NULL = none */
/* These return BUF with the directory's name, or its path. */
const char *cgroup__leaf(const char *name, char buf[static CGROUP_PLACE_MAX]);
const char *cgroup__place(const char *name,
                          char buf[static CGROUP_PLACE_MAX]); /* below the parent */

/* For tests: the forest that this text of mountinfo describes, or this file. */
void cgroup__parse_mountinfo(const char *text, struct cgroup_forest *ret);
void cgroup__read_mountinfo(const char *path, struct cgroup_forest *ret);

#endif
