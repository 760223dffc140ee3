// SPDX-License-Identifier: Apache-2.0
/* cli/http/api/openapi.h - the API's description, OpenAPI 3.1, from the descriptors of its calls. Pure. */
#ifndef ORLOP_CLI_HTTP_API_OPENAPI_H
#define ORLOP_CLI_HTTP_API_OPENAPI_H

#include <jansson.h>

#include "calls.h"

json_t *openapi_new(void);
/* OPEN: it needs no token. */
void openapi_add(json_t *document, const struct api_call *call, bool open);

#endif
