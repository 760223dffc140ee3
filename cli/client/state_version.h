// SPDX-License-Identifier: Apache-2.0
/* Refuses security settings that an older scheduler would silently ignore. The functions print the reason and return
 * an exit code. */
#ifndef ORLOP_CLI_CLIENT_STATE_VERSION_H
#define ORLOP_CLI_CLIENT_STATE_VERSION_H

#include "client.h"
#include "proto/model/setting_versions.h"

/* *RET is 0 before release 0.4.0. */
must_use int client_state_version(struct client *c, uint32_t *ret);
must_use int client_require_feature(struct client *c, enum gated_setting setting);
/* Also drops `order: stop-first` from APP, with a warning, if the cluster does not support it. */
must_use int client_check_app_supported(struct client *c, const Orlop__App *app);

#endif
