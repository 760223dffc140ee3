// SPDX-License-Identifier: Apache-2.0
/* agent/routes/config.h - HAProxy's configuration: the same for all clusters, but for ports and room. [any] Pure. */
#ifndef ORLOP_AGENT_ROUTES_CONFIG_H
#define ORLOP_AGENT_ROUTES_CONFIG_H

#include <stdint.h>

#include "runtime/base/buf.h"

#define CONFIG_FILE "haproxy.cfg"
#define CONFIG_SOCKET "sock"

enum { CONFIG_LISTENERS = 4, CONFIG_FILES_MAX = 131072 };

struct config {
    uint32_t http_port, https_port;
    int fds[CONFIG_LISTENERS]; /* HTTP by IPv4 and IPv6, then HTTPS; -1: none */
    uint32_t files;            /* that it may have open: two for a client */
};

void config_write(const struct config *c, struct buf *out);
/* Those of the configuration TEXT; untouched where it is of a release whose commands are others. */
void config_ports(const char *text, uint32_t *ret_http, uint32_t *ret_https);

#endif
