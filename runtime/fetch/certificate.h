// SPDX-License-Identifier: Apache-2.0
/* Normalizes user-supplied certificate files. Accepts PEM with surrounding text, also in UTF-16, or one DER
 * certificate. Anything else is skipped. Thread-safe. */
#ifndef ORLOP_FETCH_CERTIFICATE_H
#define ORLOP_FETCH_CERTIFICATE_H

#include <stddef.h>

#include "proto/base/err.h"

/* Appends the certificates to FD and returns their count. *TEXT (mem_free, NUL-terminated) may be replaced. */
must_use int fetch_write_valid_certs_as_pem(char **text, size_t n, int fd);

#endif
