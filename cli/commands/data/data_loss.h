// SPDX-License-Identifier: Apache-2.0
/* Names the data that only the current cluster state refers to, for the plan of a command that replaces that state. */
#ifndef ORLOP_CLI_OPERATIONS_UP_DATA_LOSS_H
#define ORLOP_CLI_OPERATIONS_UP_DATA_LOSS_H

#include "cli/client/client.h"

/* Each of these returns whether it has warned. */

/* For the snapshots of removed containers that have no other copy. */
bool data_loss_warn_snapshots(struct client *c);
/* For all data that only the current cluster state refers to. */
bool data_loss_warn_state_restore(struct client *c);

/* After a warning: on a terminal, gives the user time to interrupt. Returns an exit code. */
must_use int data_loss_wait_for_ctrl_c(struct client *c);

#endif
