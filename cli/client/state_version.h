// SPDX-License-Identifier: Apache-2.0
/* Refuses security settings that an older scheduler would silently ignore. The functions print the reason and return
 * an exit code. */
#ifndef ORLOP_CLI_CLIENT_STATE_VERSION_H
#define ORLOP_CLI_CLIENT_STATE_VERSION_H

#include "client.h"

/* *RET is 0 before release 0.4.0. */
must_use int client_state_version(struct client *c, uint32_t *ret);
/* VERSION is 8 or more (proto/model/state_version.h). SETTING names the option or key in the message. */
must_use int client_require_state_version(struct client *c, uint32_t version, const char *setting);
must_use int client_check_app_supported(struct client *c, const Orlop__App *app);

#endif
