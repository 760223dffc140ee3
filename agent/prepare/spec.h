// SPDX-License-Identifier: Apache-2.0
/* Merges a service with its image config, by Docker's rules: command, environment, user, working directory, stop
 * signal and health check. Also renders templates. Any thread; results are allocated in the caller's arena. */
#ifndef ORLOP_AGENT_PREPARE_SPEC_H
#define ORLOP_AGENT_PREPARE_SPEC_H

#include "agent.pb-c.h"
#include "proto/base/buf.h"
#include "proto/codec/arena.h"
#include "runtime/image/image.h"

struct spec_health {
    bool enabled;
    const char **test; /* argv of the probe */
    size_t n_test;
    uint64_t interval_ms, timeout_ms, start_period_ms, start_interval_ms;
    uint32_t retries;
};

struct spec_merged {
    const char **argv;
    size_t n_argv;
    const char **env; /* "K=V"; the image's, then the service's over it */
    size_t n_env;
    char *user, *cwd;
    int stop_signal;
    struct spec_health health;
};

/* -EINVAL: no command, or an unknown stop signal. -ENOMEM: the arena is full. */
must_use int spec_merge(struct arena *a, const Orlop__TaskSpec *task,
                        const struct image_config *image, struct spec_merged *ret, struct err *err);

/* Sets only the environment, user and working directory, which even a container that cannot start has. */
must_use int spec_merge_identity(struct arena *a, const Orlop__TaskSpec *task,
                                 const struct image_config *image, struct spec_merged *m,
                                 struct err *err);

/* Renders the secret or config template C with M's environment, and appends it to RET. */
must_use int spec_content(const Orlop__TaskSpec *task, const struct spec_merged *m,
                          const Orlop__Content *c, struct buf *ret, struct err *err);

/* <app>-<service>-<slot>, or <app>-<service>-run-<number> for a job. */
enum { SPEC_NAME_MAX = 160 };
const char *spec_task_name(const Orlop__TaskSpec *task, char buf[static SPEC_NAME_MAX]);
/* The display name: container_name if set, otherwise the name above. */
const char *spec_known_name(const Orlop__TaskSpec *task, char buf[static SPEC_NAME_MAX]);
/* The service's hostname, or the name above truncated to the kernel's limit; the node's with `uts: host`. */
enum { SPEC_HOSTNAME_MAX = 65 };
const char *spec_hostname(const Orlop__TaskSpec *task, char buf[static SPEC_HOSTNAME_MAX]);

#endif
