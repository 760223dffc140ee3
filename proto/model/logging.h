// SPDX-License-Identifier: Apache-2.0
/* Parses the options of the syslog and journald logging drivers, for the Compose loader, validation and the agent.
 * The functions are pure, and return -EINVAL with a message that quotes the input.
 * See https://docs.docker.com/engine/logging/drivers/syslog/ and /engine/logging/log_tags/ */
#ifndef ORLOP_PROTO_MODEL_LOGGING_H
#define ORLOP_PROTO_MODEL_LOGGING_H

#include <stddef.h>

#include "manifest.pb-c.h"
#include "proto/base/err.h"

#define LOGGING_JOURNAL "/run/systemd/journal/socket"

enum { LOGGING_HOST_MAX = 256, LOGGING_PORT_MAX = 6, LOGGING_TAG_MAX = 512 };

enum logging_transport {
    LOGGING_UNIX, /* datagram or stream, depending on the socket */
    LOGGING_UDP,
    LOGGING_TCP,
};

struct logging_address {
    enum logging_transport transport;
    char host[LOGGING_HOST_MAX]; /* name or address; UNIX: the socket's path */
    char port[LOGGING_PORT_MAX]; /* 514 by default */
};

enum logging_format {
    LOGGING_LOCAL, /* RFC 3164 without the host's name */
    LOGGING_RFC3164,
    LOGGING_RFC5424,
    LOGGING_RFC5424MICRO, /* with microseconds */
};

/* Values for a tag's placeholders. */
struct logging_names {
    const char *name, *id, *image;
};

/* True for the drivers that forward logs: syslog and journald. */
bool logging_sends(const char *driver);

/* "tcp://host[:port]", "udp://...", "unix:///path", "unixgram:///path"; "" = the node's
 * /dev/log. */
must_use int logging_address(const char *s, struct logging_address *ret, struct err *err);
/* The cluster's syslog server: "host" or "host:port", with IPv6 addresses in brackets. The default port is 6514. */
must_use int logging_tls_address(const char *s, struct logging_address *ret, struct err *err);
/* "daemon" or 0 to 23; "" = daemon. Returns the number. */
must_use int logging_facility(const char *s, struct err *err);
/* enum logging_format; "" = LOGGING_LOCAL. */
must_use int logging_format(const char *s, struct err *err);
/* "{{.Name}}/{{.ID}}", cut to SIZE; "" = {{.Name}}. */
must_use int logging_tag(const char *s, const struct logging_names *names, char *ret, size_t size,
                         struct err *err);

/* Validation-only forms of the four functions above. */
must_use int logging_is_address(const char *s, struct err *err);
must_use int logging_is_facility(const char *s, struct err *err);
must_use int logging_is_format(const char *s, struct err *err);
must_use int logging_is_tag(const char *s, struct err *err);

/* Logs of replaced containers. */
enum {
    LOGGING_DAY_MS = 86400000,
    LOGGING_RETENTION_DAYS = 7,
    LOGGING_RETENTION_DAYS_MAX = 3650,
    LOGGING_SEARCH_MAX = 256, /* that one request reads on a node */
};

/* Limits of `logs --grep`. */
enum { LOGGING_GREP_MAX = 256, LOGGING_CONTEXT_MAX = 100 };

must_use int logging_check_search(const char *text, uint32_t before, uint32_t after,
                                  struct err *err);

#endif
