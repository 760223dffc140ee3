// SPDX-License-Identifier: Apache-2.0
/* Runs commands on other hosts through the user's own `ssh`, which handles configuration, authentication and host keys.
 * A URL is ssh://[USER@]HOST[:PORT]. */
#ifndef ORLOP_CLI_CLIENT_SSH_H
#define ORLOP_CLI_CLIENT_SSH_H

#include <sys/types.h>

#include "proto/base/err.h"

#define SSH_SCHEME "ssh://"

enum { SSH_PART_MAX = 256 };

struct ssh_target {
    char user[SSH_PART_MAX], host[SSH_PART_MAX], port[6]; /* user, port: "" leaves it to ssh */
};
/* -EINVAL. No part of a valid URL can be taken for an option or for shell syntax. */
must_use int ssh_parse(const char *url, struct ssh_target *ret, struct err *err);

struct ssh {
    pid_t pid;  /* 0: not running */
    int errors; /* its standard error */
    bool bad_host_key, denied, interrupted;
};

/* Starts COMMAND, which the remote login shell interprets, with the borrowed IN and OUT. ssh ignores Ctrl-C, so that the
 * caller can still use the connection to stop in an orderly way. */
must_use int ssh_start(struct ssh *s, const char *url, const char *command, int in, int out,
                       struct err *err);
/* The same, with FORWARD as the value of `ssh -L`. */
must_use int ssh_start_forwarding(struct ssh *s, const char *url, const char *forward,
                                  const char *command, int in, int out, struct err *err);
/* Prints the standard error until a line ends in MARKER (true; that line is not printed) or ssh exits. MARKER may be
 * NULL. SIGINT and SIGTERM end ssh before they take their usual effect. */
bool ssh_relay_stderr_until(struct ssh *s, const char *marker);
/* Returns the command's exit code, or a negative errno if ssh itself failed: -EACCES for host keys and authentication. */
must_use int ssh_wait(struct ssh *s, struct err *err);
void ssh_kill(struct ssh *s);

#endif
