// SPDX-License-Identifier: Apache-2.0
/* Connection profiles for remote clusters, like `docker context`. Each is a directory in CONFIG/contexts with an
 * admin or viewer certificate, the CAs and scheduler addresses, or with a list of SSH URLs.
 * CONFIG is ORLOP_CONFIG_DIR, or orlop in
 * XDG_CONFIG_HOME or ~/.config.
 * Precedence: --context, ORLOP_CONTEXT, `orlop context use`. "default" is the local api.sock. */
#ifndef ORLOP_CLI_CLIENT_CONTEXT_H
#define ORLOP_CLI_CLIENT_CONTEXT_H

#include "client.h"

enum { CONTEXT_PATH_MAX = 512, CONTEXT_NAME_MAX = 64 };

/* Returns false if the local scheduler is selected. */
bool context_current(const struct cli *cli, char ret[static CONTEXT_NAME_MAX]);
/* Directory of context NAME, or the parent directory for "". False if CONFIG is unknown. */
bool context_path(const char *name, char ret[static CONTEXT_PATH_MAX]);
/* Path of the file in which `context use` stores its choice. */
bool context_default_file_path(char ret[static CONTEXT_PATH_MAX]);
/* 0, or an exit code with the reason printed. */
must_use int context_check_name(const char *name);
bool context_exists(const char *name);
/* Makes NAME the default. Returns an exit code. */
must_use int context_select(const char *name);

/* Lists in a context's directory, one item per line. */
#define CONTEXT_SSH "ssh"         /* URLs of schedulers; only an SSH context has it */
#define CONTEXT_HOSTS "hosts"     /* "NODE URL", from `orlop node add` */
#define CONTEXT_CLUSTER "cluster" /* of an SSH context: cluster_identity.h */
/* A missing list is empty. */
void context_read_list_file(const char *name, const char *list, struct strv *ret);
/* Adds ITEM, replacing any item with the same first word. Returns an exit code. */
must_use int context_add_to_list_file(const char *name, const char *list, const char *item);
/* Drops the address of a removed NODE, unless the context has no other. */
void context_forget_node(const char *name, const char *node);
/* Checks and records the cluster's identity, and makes the URL the first one to try. */
client_ssh_check context_verify_and_prefer_host;

/* Connects to a usable scheduler of the context. Returns 0 or a negative errno. */
must_use int context_open(const char *name, struct client **ret, struct err *err);

#endif
