// SPDX-License-Identifier: Apache-2.0
/* The entry points of E2B's protocol. Event loop only. */
#ifndef ORLOP_CLI_GATEWAY_E2B_E2B_H
#define ORLOP_CLI_GATEWAY_E2B_E2B_H

#include "cli/node/gateway/api/handlers.h"

#define E2B_GROUP_PREFIX "/" /* of the connections that a guest call has authenticated */

/* proxy.c. A guest call's body is streamed. */
bool e2b_is_guest_call(const struct http_request *r);
void e2b_relay(struct call *c);
/* Responds to C with the daemon's response to "GET TARGET". */
void e2b_relay_get(struct call *c, const char *id, const char *token, const char *target);

/* builds.c. The URL of an upload authorizes it, and its body is streamed. */
bool e2b_is_archive_upload(const struct http_request *r);
void e2b_upload_archive(struct call *c);

/* control.c. The handler needs a verified token, and reads the request itself. */
bool e2b_is_control_call(const struct http_request *r);
api_handler e2b_handle_control_request;
/* Both send an error in E2B's format. */
void e2b_refuse(struct call *c, const struct err *err);
void e2b_respond_error(struct call *c, unsigned status, const char *text);

#endif
