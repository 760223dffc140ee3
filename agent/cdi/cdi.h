// SPDX-License-Identifier: Apache-2.0
/* agent/cdi/cdi.h - devices by name: what the node's CDI files say that a container with them gets.
 *
 * Role     finds the devices that a service asks for in the files that drivers' tools write, and
 *          gives the edits of all of them as one list; applying them is devices.c's, mounts.c's and
 *          prepare_task.c's.
 * Files    *.json and *.yaml of the directories, read at each start of a task that asks: they
 *          change with drivers. What a later directory says of a device goes before what an earlier
 *          one does; two files of one directory that have the same device are a conflict, said when
 *          it is asked for. A file that cannot be read is passed over, and named when a device is
 *          missing.
 * Thread   [pool]
 * Owns     nothing: the edits live in the caller's arena.
 * Limits   below and in edits.h; one above them is an error that names the file.
 * See      Container Device Interface, SPEC.md; tests/unit/agent/test_cdi.c
 */
#ifndef ORLOP_AGENT_CDI_CDI_H
#define ORLOP_AGENT_CDI_CDI_H

#include "agent/cdi/edits.h"
#include "manifest.pb-c.h"
#include "proto/arena.h"

enum {
    CDI_DIRS_MAX = 8,
    CDI_FILES_MAX = 256, /* of all directories */
    CDI_FILE_BYTES_MAX = 1 << 20,
};

/* Directories, lowest first: those of ORLOP_CDI_DIRS, with colons between them, else /etc/cdi and
 * /var/run/cdi. */
struct cdi_dirs {
    const char *v[CDI_DIRS_MAX];
    size_t n;
    char text[1024];
};
void cdi_dirs_init(struct cdi_dirs *d);

/* The edits of the N devices of REQUESTS, each once. -ENODEV: one is not there, and the sentence
 * says what is; -EINVAL: a file asks for what this node cannot do, or is not valid; -ENOMEM. */
must_use int cdi_resolve(const struct cdi_dirs *dirs, Orlop__DeviceRequest *const *requests,
                         size_t n, struct arena *a, struct cdi_edits *ret, struct err *err);

#endif
