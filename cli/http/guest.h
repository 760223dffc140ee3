// SPDX-License-Identifier: Apache-2.0
/* cli/http/guest.h - `orlop-http --for SOCKET [PARENT CGROUP]`: the worker of one container, or of one who comes by TLS.
 *
 * Role     clients come by descriptor 3. All that it reaches is SOCKET, where it is known for whom it asks
 *          (proto/bus/desk.h): it decides nothing. With CGROUP it takes of what that container has.
 * Thread   one.
 */
#ifndef ORLOP_CLI_HTTP_GUEST_H
#define ORLOP_CLI_HTTP_GUEST_H

/* ARGV: what is behind --for. An exit code. */
int guest_main(int argc, char *argv[]);

#endif
