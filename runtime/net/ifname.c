// SPDX-License-Identifier: Apache-2.0
#include "ifname.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/str.h"

void ifname_of_gateway(uint32_t network, char ret[static IF_NAMESIZE]) {
    snprintf(ret, IF_NAMESIZE, "olg%u", network & 0xffff);
}

bool ifname_is_gateway(const char *name) {
    uint32_t n;
    return str_starts(name, "olg") && str_to_u32(name + 3, 0xffff, &n) == 0;
}

uint32_t ifname_gateway_number(const char *name) {
    uint32_t n;
    return str_to_u32(name + 3, 0xffff, &n) == 0 ? n : 0;
}

bool ifname_is_task_link(const char *name) {
    return str_starts(name, "olv");
}

uint32_t ifname_index(const char *name) {
    uint32_t index = 0;
    auto_fd int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, name, (socklen_t) strlen(name)) < 0 ||
        getsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, &index, &(socklen_t){sizeof index}) < 0)
        return 0;
    return index;
}

void overlay_mac(uint32_t number, uint8_t ret[static 6]) {
    const uint8_t mac[] = {
        0x02, 0x4f, 0x58, (uint8_t) (number >> 16), (uint8_t) (number >> 8), (uint8_t) number};
    memcpy(ret, mac, sizeof mac);
}

void overlay_mac_text(uint32_t number, char ret[static OVERLAY_MAC_TEXT]) {
    uint8_t m[6];
    overlay_mac(number, m);
    snprintf(ret, OVERLAY_MAC_TEXT, "%02x:%02x:%02x:%02x:%02x:%02x", m[0], m[1], m[2], m[3], m[4],
             m[5]);
}
