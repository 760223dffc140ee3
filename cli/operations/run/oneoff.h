// SPDX-License-Identifier: Apache-2.0
/* One-off containers (`orlop run`). The options become a Compose override file (compose_options.more), so they are
 * parsed and validated like Compose keys. */
#ifndef ORLOP_CLI_OPERATIONS_RUN_ONEOFF_H
#define ORLOP_CLI_OPERATIONS_RUN_ONEOFF_H

#include "cli/core/cli.h"
#include "manifest.pb-c.h"
#include "proto/codec/arena.h"

struct oneoff {
    const char *service;
    const char *const *command; /* NULL-terminated; empty: the service's */
    const char *entrypoint, *user, *workdir, *name;
    struct strv env, env_files, labels, volumes, publish, cap_add, cap_drop;
    struct strv new_volumes; /* named volumes that the files do not declare */
    bool tty, service_ports, use_aliases, no_deps, remove_orphans, remove, attached, input;
    bool from_file, quiet;
    bool standalone; /* the options are loaded without Compose files */
};

/* The service that O names, or NULL. */
Orlop__Service *oneoff_find_service(const struct oneoff *o, const Orlop__App *app);
/* The volume name in TEXT ("data" in "data:/data"), or NULL. Free with mem_free. */
char *oneoff_parse_volume_name(const char *text);
/* Returns the override YAML (mem_free), or NULL after printing an error. RET_OPTIONS gets the option that produced
 * each line ("-v data:/data"), or "". */
char *oneoff_options_to_yaml(const struct oneoff *o, struct strv *ret_options);
/* Turns O's service into the one-off; APP's other services are its dependencies. Returns its service name, and its
 * container name in *RET_CONTAINER. */
const char *oneoff_convert_service(const struct oneoff *o, Orlop__App *app, struct arena *a,
                                   const char **ret_container);

#endif
