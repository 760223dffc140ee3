// SPDX-License-Identifier: Apache-2.0
/* cli/http/api/bearers.h - the tokens by which connections have their places.
 *
 * Role     a connection that asks nothing is never refused. So the scheduler is asked for each of these tokens every
 *          BEARERS_LOOK_MS, and the connections of one that has ended are strangers' again.
 * Thread   [loop].
 */
#ifndef ORLOP_CLI_HTTP_API_BEARERS_H
#define ORLOP_CLI_HTTP_API_BEARERS_H

#include "cli/http/call.h"

enum { BEARERS_LOOK_MS = 5000 };

/* C's token has just vouched for its connection. */
void bearers_add(struct call *c);

#endif
