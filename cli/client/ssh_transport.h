// SPDX-License-Identifier: Apache-2.0
/* Carries a bus connection over ssh to a scheduler's api.sock. The bus can only dial addresses, so it dials a private
 * Unix socket, and the accepted connection becomes the standard input and output of `ssh HOST orlop system dial-stdio
 * --api`. The socket file exists only between _listen and _attach. */
#ifndef ORLOP_CLI_CLIENT_SSH_TRANSPORT_H
#define ORLOP_CLI_CLIENT_SSH_TRANSPORT_H

#include "proto/base/str.h"

/* What the remote command writes to its standard error once it is connected. */
#define SSH_TRANSPORT_READY "orlop: connected"

struct ssh_transport;

/* URLS are copied. */
struct ssh_transport *ssh_transport_new(const struct strv *urls);
void ssh_transport_free(struct ssh_transport *t); /* NULL allowed */
/* Ends any previous connection. *RET_URL is for bus_dial, and is the same each time. */
must_use int ssh_transport_listen(struct ssh_transport *t, const char **ret_url, struct err *err);
/* Call when the bus has connected. Tries the next host; blocks until ssh has logged in. */
must_use int ssh_transport_connect_next_host(struct ssh_transport *t, struct err *err);
void ssh_transport_disconnect(struct ssh_transport *t);
const char *ssh_transport_host(const struct ssh_transport *t); /* URL of the last _attach */
size_t ssh_transport_host_count(const struct ssh_transport *t);

#endif
