// SPDX-License-Identifier: Apache-2.0
/* cli/up/shared_volumes.h - several replicas on one volume: right for files, the end of a database.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_SHARED_VOLUMES_H
#define ORLOP_CLI_SHARED_VOLUMES_H

#include "api.pb-c.h"

/* S, a service of APP that had BEFORE replicas, is to have REPLICAS: say which volume they begin to share. */
void shared_volumes_say(const Orlop__App *app, const Orlop__Service *s, uint32_t before,
                        uint32_t replicas);

#endif
