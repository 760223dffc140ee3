// SPDX-License-Identifier: Apache-2.0
/* Decides the response to a download, so that browsers can show, save and seek in the file. Pure. */
#ifndef ORLOP_RUNTIME_SANDBOX_DOWNLOAD_H
#define ORLOP_RUNTIME_SANDBOX_DOWNLOAD_H

#include <stdint.h>

#include "proto/http/http1.h"

struct download {
    unsigned status;
    const char *type;
    int64_t offset, length; /* LENGTH -1: unknown */
    char headers[1024];     /* complete lines */
};

/* PATH is absolute. SIZE -1: unknown. */
void download_plan(const struct http1_head *request, const char *path, int64_t size,
                   struct download *ret);

#endif
