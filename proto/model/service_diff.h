// SPDX-License-Identifier: Apache-2.0
/* Names what differs between two definitions of a service. Reports names, never values. */
#ifndef ORLOP_PROTO_MODEL_SERVICE_DIFF_H
#define ORLOP_PROTO_MODEL_SERVICE_DIFF_H

#include "revision.h"

enum { SERVICE_DIFF_MAX = 256 };

/* Writes a list such as "image, environment, secret token", truncated to fit. Returns false if only the replica count differs, or if either app lacks SERVICE. */
bool service_diff(const Orlop__App *before, const Orlop__App *after, const char *service,
                  char ret[static SERVICE_DIFF_MAX]);

#endif
