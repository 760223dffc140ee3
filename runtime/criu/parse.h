// SPDX-License-Identifier: Apache-2.0
/* Pure parsers for mount tables and CRIU's log. */
#ifndef ORLOP_RUNTIME_CRIU_PARSE_H
#define ORLOP_RUNTIME_CRIU_PARSE_H

#include "proto/base/err.h"
#include "proto/base/str.h"

/* Lists the container's external mounts: all except the root, kernel file systems and private tmpfs mounts. Both
 * arguments are mountinfo texts; CONTAINER is modified. */
must_use int criu_parse_external_mounts(char *container, const char *host, struct strv *ret,
                                        struct err *err);

/* Extracts the first fatal error from LOG as printable text, or "". Modifies LOG. */
void criu_parse_error(char *log, char *ret, size_t size);

#endif
