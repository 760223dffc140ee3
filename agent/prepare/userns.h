// SPDX-License-Identifier: Apache-2.0
/* Gives a starting container its user namespace. Each tenant has its own range of host IDs, and the apps of no tenant
 * share one. Ranges never reach the disk, because all mounts are id-mapped. Blocks. */
#ifndef ORLOP_AGENT_PREPARE_USERNS_H
#define ORLOP_AGENT_PREPARE_USERNS_H

#include "agent/prepare/prepared.h"
#include "proto/platform/helper.h"
#include "runtime/container/prepare.h"

/* For the node's inventory. Logs the reason if it is false. */
bool userns_is_supported(const struct paths *p);

/* Adds the user namespace to OUT, if the service asks for one. H creates the other namespaces while the caller
 * prepares the rest, and userns_collect_namespace_fds adds them. The caller stops H in any case. */
must_use int userns_create_with_helper(const struct prepare_input *in, struct helper *h,
                                       struct prepared *out, struct err *err);
must_use int userns_collect_namespace_fds(const struct helper *h, struct prepared *out,
                                          struct err *err);
/* prepare_layers(), id-mapped for OUT's user namespace if it has one. */
must_use int userns_mount_layers(const struct prepared *out, struct prepare_layers how,
                                 bool *ret_file, struct err *err);

#endif
