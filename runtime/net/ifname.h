// SPDX-License-Identifier: Apache-2.0
/* Names, IDs and MAC addresses of Orlop's network devices. Usable from any thread. */
#ifndef ORLOP_RUNTIME_NET_IFNAME_H
#define ORLOP_RUNTIME_NET_IFNAME_H

#include <net/if.h>
#include <stdint.h>

void ifname_of_gateway(uint32_t network, char ret[static IF_NAMESIZE]);
bool ifname_is_gateway(const char *name);
uint32_t ifname_gateway_number(const char *name); /* of a gateway: the low half of its network ID */
bool ifname_is_task_link(const char *name);

/* Returns the link's index or 0. Unlike if_nametoindex(3), a miss does not run modprobe twice. */
uint32_t ifname_index(const char *name);

#define OVERLAY_DEVICE "olx0"
enum {
    OVERLAY_VNI = 0x4f52,
    OVERLAY_PROTOCOL = 80,
    OVERLAY_MARK = 0x4f000000, /* plus the node number */
    OVERLAY_TABLE = 0x4f000000,
    OVERLAY_RULES = 200,   /* first rule priority, after only the local table */
    OVERLAY_HEADERS = 50,  /* encapsulation overhead in bytes */
    OVERLAY_HEADERS6 = 70, /* the same, where that is IPv6 */
};

/* The hardware address of node NUMBER. */
enum { OVERLAY_MAC_TEXT = 18 };
void overlay_mac(uint32_t number, uint8_t ret[static 6]);
void overlay_mac_text(uint32_t number, char ret[static OVERLAY_MAC_TEXT]);

#endif
