// SPDX-License-Identifier: Apache-2.0
/* Generates HAProxy's static configuration, in which only ports and limits vary. Any thread; no I/O. */
#ifndef ORLOP_AGENT_INGRESS_CONFIG_H
#define ORLOP_AGENT_INGRESS_CONFIG_H

#include <stdint.h>

#include "proto/base/buf.h"

#define CONFIG_FILE "haproxy.cfg"
#define CONFIG_SOCKET "sock"
#define CONFIG_SCRIPT "options.lua"
#define CONFIG_REGEX_SCRIPT "regex.lua"

extern const char config_script[], config_regex_script[]; /* the contents of the scripts */

enum { CONFIG_LISTENERS = 4, CONFIG_FILES_MAX = 131072 };

/* Increase this when the configuration or a script changes. The agent replaces a process of another version, which briefly
 * interrupts all routes. */
enum { CONFIG_VERSION = 4 };

struct config {
    uint32_t http_port, https_port;
    int fds[CONFIG_LISTENERS]; /* HTTP by IPv4 and IPv6, then HTTPS; -1: none */
    uint32_t files;            /* descriptor limit; each client needs two */
    int log_fd;                /* for the request log */
    uint32_t n_backends;       /* route_diff_backends_for() */
};

void config_write(const struct config *c, struct buf *out);
/* Sets the ports of configuration TEXT. Sets none if it is malformed or has another version. */
void config_parse_ports(const char *text, uint32_t *ret_http, uint32_t *ret_https);
uint32_t config_count_backends(const char *text);

#endif
