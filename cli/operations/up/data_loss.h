// SPDX-License-Identifier: Apache-2.0
/* Names the data that a command deletes as a side effect. Released scripts run these commands without an
 * option, also on terminals, so they can neither refuse nor ask. */
#ifndef ORLOP_CLI_OPERATIONS_UP_DATA_LOSS_H
#define ORLOP_CLI_OPERATIONS_UP_DATA_LOSS_H

#include "cli/client/client.h"

/* Each of these returns whether it has warned. */

/* If removing T deletes data without a snapshot. */
bool data_loss_warn_container(const Orlop__TaskInfo *t);
/* The same for all containers of APP, or with N_COUNTS > 0 for the replicas beyond those counts. */
bool data_loss_warn_app(struct client *c, char *app, Orlop__ScaleTo *const *counts,
                        size_t n_counts);
/* For the snapshots of removed containers that have no other copy: those of TENANT, on NODE, or with NULL for both all of
 * them. UNLESS is appended to the warning. */
bool data_loss_warn_snapshots(struct client *c, const char *tenant, const char *node,
                              const char *unless);
/* For all data that only the current cluster state refers to. */
bool data_loss_warn_state_restore(struct client *c);

/* After a warning: on a terminal, gives the user time to interrupt. Returns an exit code. */
must_use int data_loss_wait_for_ctrl_c(struct client *c);

#endif
