// SPDX-License-Identifier: Apache-2.0
#include "runtime/linux/dns_port.h"

#include <sys/socket.h>
#include <unistd.h>

void dns_port_enable_reuseport(int fd) {
    int on = 1;
    if (fchown(fd, DNS_PORT_OWNER, (gid_t) -1) == 0)
        (void) setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
}
