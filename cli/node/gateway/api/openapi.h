// SPDX-License-Identifier: Apache-2.0
/* Generates the API's OpenAPI 3.1 document from the protobuf descriptors. */
#ifndef ORLOP_CLI_GATEWAY_API_OPENAPI_H
#define ORLOP_CLI_GATEWAY_API_OPENAPI_H

#include <jansson.h>

#include "calls.h"

json_t *openapi_new(void);
/* Adds the endpoint CALL. OPEN: it needs no token. */
void openapi_add(json_t *document, const struct api_call *call, bool open);

#endif
