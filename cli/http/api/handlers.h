// SPDX-License-Identifier: Apache-2.0
/* cli/http/api/handlers.h - what serve.c calls once it knows who asks for what. [loop]
 *
 * REQUEST is a WHAT->request, and lives until the handler returns; NULL for a WebSocket, whose first message it is.
 */
#ifndef ORLOP_CLI_HTTP_API_HANDLERS_H
#define ORLOP_CLI_HTTP_API_HANDLERS_H

#include "calls.h"
#include "cli/http/call.h"
#include "http.pb-c.h"

typedef void api_handler(struct call *c, const struct api_call *what, ProtobufCMessage *request);

/* The scheduler's methods, by their flow. */
api_handler relay_one, relay_upload, relay_download; /* relay.c */
api_handler scrape_metrics, scrape_targets;          /* scrape.c */
api_handler sse_begin;
api_handler talk_begin;

/* What the command line does on its own side. */
api_handler deploy_begin, rollback_begin;

/* session.c */
api_handler session_login, session_logout, session_whoami, session_make_token;
/* Whose is the call's token? As call_ask. */
void session_ask(struct call *c, const Orlop__TokenInfo **ret);

#endif
