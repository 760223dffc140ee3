// SPDX-License-Identifier: Apache-2.0
/* Small files through which local commands and the daemons exchange facts about a node. They also
 * work on a worker node, which has no API. Any thread. */
#ifndef ORLOP_PROTO_MODEL_NODE_FILES_H
#define ORLOP_PROTO_MODEL_NODE_FILES_H

#include "node_path.h"
#include "proto/base/err.h"
#include "proto/base/paths.h"

/* DIR/endpoint, where DIR is STATE/cluster, holds the configured public endpoint as "IP[:PORT]". */
must_use int node_endpoint_parse(const char *text, struct node_nat *ret); /* -EINVAL */
/* The endpoint that a scheduler's advertised "HOST:PORT" implies: empty unless HOST is a non-local IPv4 address. */
struct node_nat node_endpoint_if_behind_nat(const char *address);
/* An empty NAT deletes the file. */
must_use int node_endpoint_save(const char *dir, const struct node_nat *nat, struct err *err);
/* Empty if the file is missing or invalid. */
struct node_nat node_endpoint_load(const char *dir);

/* RUN/probes holds the result of the agent's probes. It is missing while the result is unknown. */
struct probe_result {
    enum { PROBES_UNKNOWN, PROBES_OK, PROBES_FAILED } state;
    char text[NODE_PATH_TEXT_MAX], remedy[NODE_PATH_TEXT_MAX]; /* of one failed path */
    bool unencrypted; /* with PROBES_OK: this node or one of its peers has no WireGuard */
};
must_use int probe_result_save(const struct paths *p, const struct probe_result *result);
void probe_result_load(const struct paths *p, struct probe_result *ret);

/* RUN/apparmor-error says why the agent could not load the default AppArmor profile. An empty REASON deletes it. */
must_use int apparmor_error_save(const struct paths *p, const char *reason);
/* Empty if there is no error. */
void apparmor_error_load(const struct paths *p, char ret[static ERR_TEXT_MAX]);

#endif
