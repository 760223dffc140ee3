// SPDX-License-Identifier: Apache-2.0
/* cli/containers/oneoff.h - a container beside the replicas of a service, as the command line wants it.
 *
 * Role     what the options say is a part of a Compose file that goes over the others
 *          (compose_options.more), so that they are read, checked and refused as any key is.
 * Thread   one.
 */
#ifndef ORLOP_CLI_ONEOFF_H
#define ORLOP_CLI_ONEOFF_H

#include "cli/cli.h"
#include "manifest.pb-c.h"
#include "proto/arena.h"

struct oneoff {
    const char *service;
    char *const *command; /* NULL at the end; none: the service's */
    const char *entrypoint, *user, *workdir, *name;
    struct strv env, env_files, labels, volumes, publish, cap_add, cap_drop;
    struct strv new_volumes; /* of those that the files lack */
    bool tty, service_ports, use_aliases, no_deps, remove, attached, input;
};

/* "data:/data" names the volume "data"; the caller's (mem_free). NULL: TEXT names none. */
char *oneoff_volume(const char *text);
/* The YAML, the caller's (mem_free). RET_OPTIONS: for each line what was written on the command line,
 * "-v data:/data", or "". NULL: an option is wrong, which was said. */
char *oneoff_yaml(const struct oneoff *o, struct strv *ret_options);
/* The service that O is made of becomes the one-off; the others of APP are what it depends on. Returns
 * its name as a service; *ret_container: as a container. */
char *oneoff_make(const struct oneoff *o, Orlop__App *app, struct arena *a, char **ret_container);

#endif
