// SPDX-License-Identifier: Apache-2.0
/* Container Device Interface (CDI): resolves a service's device names to one list of container edits.
 * The *.json and *.yaml specs change with drivers, so they are read on each start that needs them. Later directories
 * override earlier ones. Requesting a device that one directory defines twice is an error. An unreadable file is
 * skipped, and named in the error for a missing device.
 * Runs in the thread pool. The edits are allocated in the caller's arena. See the CDI SPEC.md. */
#ifndef ORLOP_AGENT_CDI_CDI_H
#define ORLOP_AGENT_CDI_CDI_H

#include "agent.pb-c.h"
#include "agent/cdi/edits.h"
#include "proto/codec/arena.h"

enum {
    CDI_DIRS_MAX = 8,
    CDI_FILES_MAX = 256, /* across all directories */
    CDI_FILE_BYTES_MAX = 1 << 20,
};

/* Spec directories, lowest priority first: colon-separated ORLOP_CDI_DIRS, or /etc/cdi and /var/run/cdi. */
struct cdi_dirs {
    const char *v[CDI_DIRS_MAX];
    size_t n;
    char text[1024];
};
void cdi_dirs_init(struct cdi_dirs *d);

/* Collects the edits for N REQUESTS, once per device. -ENODEV: unknown device (ERR lists the available ones);
 * -EINVAL: invalid or unsupported spec; -ENOMEM. */
must_use int cdi_resolve(const struct cdi_dirs *dirs, Orlop__DeviceRequest *const *requests,
                         size_t n, struct arena *a, struct cdi_edits *ret, struct err *err);
/* The same for the devices that the scheduler has chosen for TASK. As in Swarm, it adds a variable
 * DOCKER_RESOURCE_KIND for each of its generic_resources. */
must_use int cdi_resolve_task(const struct cdi_dirs *dirs, const Orlop__TaskSpec *task,
                              struct arena *a, struct cdi_edits *ret, struct err *err);

/* Lists the devices in RET, allocating in A. `reports_devices` stays false if they are too many. Any thread. */
void cdi_report(const struct cdi_dirs *dirs, struct arena *a, Orlop__Inventory *ret);
/* A value that changes when a spec file does. It reads no file. Any thread. */
uint64_t cdi_fingerprint(const struct cdi_dirs *dirs);

#endif
