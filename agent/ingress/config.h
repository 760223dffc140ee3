// SPDX-License-Identifier: Apache-2.0
/* Generates HAProxy's static configuration, in which only ports and limits vary. Any thread; no I/O. */
#ifndef ORLOP_AGENT_INGRESS_CONFIG_H
#define ORLOP_AGENT_INGRESS_CONFIG_H

#include <stdint.h>

#include "proto/base/buf.h"

#define CONFIG_FILE "haproxy.cfg"
#define CONFIG_SOCKET "sock"
#define CONFIG_SCRIPT "options.lua"

extern const char config_script[]; /* the content of CONFIG_SCRIPT */

enum { CONFIG_LISTENERS = 4, CONFIG_FILES_MAX = 131072 };

struct config {
    uint32_t http_port, https_port;
    int fds[CONFIG_LISTENERS]; /* HTTP by IPv4 and IPv6, then HTTPS; -1: none */
    uint32_t files;            /* descriptor limit; each client needs two */
    int log_fd;                /* for the request log */
};

void config_write(const struct config *c, struct buf *out);
/* Parses the ports from configuration TEXT. Leaves them unchanged if it is from an incompatible release. */
void config_ports(const char *text, uint32_t *ret_http, uint32_t *ret_https);

#endif
