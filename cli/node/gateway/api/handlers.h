// SPDX-License-Identifier: Apache-2.0
/* The handlers that serve.c dispatches to, on the event loop. REQUEST has type WHAT->request and is valid until the
 * handler returns. It is NULL for a WebSocket, which sends it as the first message. */
#ifndef ORLOP_CLI_GATEWAY_API_HANDLERS_H
#define ORLOP_CLI_GATEWAY_API_HANDLERS_H

#include "calls.h"
#include "cli/node/gateway/server/call.h"
#include "http.pb-c.h"

/* CPU time for parsing the files of a tenant, which blocks all other requests. */
enum { TENANT_PARSE_MS = 1000 };

typedef void api_handler(struct call *c, const struct api_call *what, ProtobufCMessage *request);

/* The scheduler's methods, by their flow. */
api_handler api_forward_unary, api_forward_upload, api_forward_download; /* forward.c */
api_handler scrape_metrics, scrape_targets;                              /* scrape.c */
api_handler sse_begin;
api_handler websocket_begin;

/* Operations that the CLI implements on the client side. */
api_handler clone_begin, deploy_begin, rollback_begin, variable_import_begin;
bool deploy_would_change(const Orlop__DryRunAnswer *m);

/* session.c */
api_handler session_login, session_logout, session_whoami, session_make_token,
    session_start_sign_in, session_sign_in, session_invite_context;
/* Looks up the call's token, like call_request. */
void session_request_token_info(struct call *c, const Orlop__TokenInfo **ret);

#endif
