// SPDX-License-Identifier: Apache-2.0
/* Lets the port proxy publish port 53 on all addresses while the containers' DNS server listens on the gateways. The
 * kernel prefers the socket with the specific address. SO_REUSEPORT requires one owner, so these sockets get a
 * reserved user ID: a DNS server on the host, which may use SO_REUSEPORT as root, must still conflict with them. */
#ifndef ORLOP_RUNTIME_LINUX_DNS_PORT_H
#define ORLOP_RUNTIME_LINUX_DNS_PORT_H

enum { DNS_PORT_NUMBER = 53, DNS_PORT_OWNER = 65535 /* (uint16_t) -1: no account has it */ };

/* Works before or after bind(2). If it fails, the port stays exclusive, and the second bind reports that. */
void dns_port_enable_reuseport(int fd);

#endif
