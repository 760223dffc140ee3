// SPDX-License-Identifier: Apache-2.0
/* The state and run directories of an Orlop instance, set once at startup and then read-only.
 * Several instances can share a host, each in its own network namespace.
 *
 * STATE (default /var/lib/orlop; ORLOP_STATE_DIR), survives a reboot:
 *   raft/            Raft log and Raft snapshots                (scheduler)
 *   agent/           the agent's store                          (agent)
 *   images/          OCI store: blobs/, layers/, index.json     (agent, runtime/image)
 *   tasks/ID/        upper/, work/, log/N.log, log/N.idx        (agent; log/: keeper)
 *   volumes/NAME/    named volumes                              (agent)
 *   projects/        owners of quota project IDs                (agent)
 *   ports            ports used by host processes               (agent)
 *   agent.lock scheduler.lock    one process each, regardless of RUN
 * RUN (default /run/orlop; ORLOP_RUN_DIR), may vanish at a reboot:
 *   api.sock         CLI, agent -> scheduler (bus)
 *   docker.sock      the Docker API, if enabled (http)
 *   keeper.sock  proxy.sock      agent -> keeper, proxy
 *   hold.sock  names.sock        anchor, agent -> keeper
 *   starts  exits  closed        start and exit records (keeper, anchor)
 *   fifo/            tmpfs with the containers' stdout and stderr
 *   private/         tmpfs with secrets, configs, /etc files of the tasks
 *   anchor.lock keeper.lock agent.lock proxy.lock scheduler.lock http.lock
 *   logs/ROLE.log    stderr of our own processes
 */
#ifndef ORLOP_PROTO_BASE_PATHS_H
#define ORLOP_PROTO_BASE_PATHS_H

#include "err.h"

enum { PATHS_MAX = 108, PATHS_CGROUP_MAX = 32 };

struct paths {
    char state[PATHS_MAX];
    char run[PATHS_MAX];           /* short enough to append a socket name */
    char cgroup[PATHS_CGROUP_MAX]; /* our parent in every hierarchy: "orlop", or "orlop-<8 hex>"
                                      when RUN is not the default */
};

/* From the arguments (NULL = not given), else the environment, else the defaults. -ENAMETOOLONG
 * when a socket's name would not fit sun_path, -EINVAL when not absolute. */
must_use int paths_init(struct paths *p, const char *state, const char *run, struct err *err);

/* "RUN/NAME" or "STATE/NAME" in a static-size buffer. */
enum { PATHS_FULL_MAX = 256 };
/* Checks that the existing P->state can hold container roots. It cannot on overlayfs, as is common inside a
 * container, because the kernel does not nest writable layers. */
must_use int paths_check_state(const struct paths *p, struct err *err);

const char *paths_run(const struct paths *p, const char *name, char buf[static PATHS_FULL_MAX]);
const char *paths_state(const struct paths *p, const char *name, char buf[static PATHS_FULL_MAX]);

#endif
