// SPDX-License-Identifier: Apache-2.0
#include "probe_socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "ifname.h"
#include "wireguard.h"

enum { IPV6_EXTRA_BYTES = OVERLAY_HEADERS6 - OVERLAY_HEADERS };

/* With protocol 0 the socket receives nothing until it is bound to the overlay device. */
int probe_socket_open(struct probe_socket *s) {
    *s = (struct probe_socket){.fd =
                                   socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    return s->fd < 0 ? -errno : 0;
}

void probe_socket_close(struct probe_socket *s) {
    if (s->fd >= 0) close(s->fd);
    s->fd = -1;
}

static struct sockaddr_ll packet_address_for_device(int device) {
    return (struct sockaddr_ll){.sll_family = AF_PACKET,
                                .sll_protocol = htons(PROBE_ETHERTYPE),
                                .sll_ifindex = device,
                                .sll_halen = ETH_ALEN};
}

/* Looks the device up by index first, because a request for a missing name runs modprobe. */
void probe_socket_refresh_device(struct probe_socket *s) {
    struct ifreq r = {.ifr_ifindex = s->device};
    if (ioctl(s->fd, SIOCGIFNAME, &r) < 0 || strcmp(r.ifr_name, OVERLAY_DEVICE) != 0) {
        struct sockaddr_ll a = packet_address_for_device((int) ifname_index(OVERLAY_DEVICE));
        bool bound = a.sll_ifindex && bind(s->fd, (struct sockaddr *) &a, sizeof a) == 0;
        s->device = bound ? a.sll_ifindex : 0;
        r = (struct ifreq){.ifr_name = OVERLAY_DEVICE};
    }
    if (s->device && ioctl(s->fd, SIOCGIFMTU, &r) == 0) s->mtu = (uint32_t) r.ifr_mtu;
}

uint32_t probe_socket_max_payload_bytes(const struct probe_socket *s, bool encrypted) {
    uint32_t overhead = encrypted ? WIREGUARD_HEADERS : 0;
    if (s->mtu <= overhead + PROBE_SMALL_BYTES) return PROBE_SMALL_BYTES + 1;
    return s->mtu - overhead < PROBE_FULL_BYTES ? s->mtu - overhead : PROBE_FULL_BYTES;
}

uint32_t probe_socket_max_wire_bytes(const struct probe_socket *s, bool encrypted, bool ipv6) {
    uint32_t bytes = probe_socket_max_payload_bytes(s, encrypted);
    if (encrypted) bytes += ipv6 ? WIREGUARD_HEADERS : WIREGUARD_HEADERS - IPV6_EXTRA_BYTES;
    return bytes + (ipv6 ? OVERLAY_HEADERS6 : OVERLAY_HEADERS);
}

struct probe_packet probe_response_to(struct probe_packet request) {
    if (request.flags & PROBE_ACCEPTS_ACK)
        return (struct probe_packet){request.node, PROBE_ACK, PROBE_SMALL_BYTES, 0};
    return (struct probe_packet){request.node, PROBE_RESPONSE, request.bytes, 0};
}

void probe_socket_send(const struct probe_socket *s, struct probe_packet p) {
    const uint8_t payload[PROBE_FULL_BYTES] = {p.type, p.flags};
    struct sockaddr_ll to = packet_address_for_device(s->device);
    uint32_t limit = probe_socket_max_payload_bytes(s, false);
    overlay_mac(p.node, to.sll_addr);
    (void) sendto(s->fd, payload, p.bytes < limit ? p.bytes : limit, 0, (struct sockaddr *) &to,
                  sizeof to);
}

/* The nftables rules have checked that the source MAC address belongs to the sending node. */
bool probe_socket_receive(const struct probe_socket *s, struct probe_packet *ret) {
    struct sockaddr_ll from = {0};
    socklen_t size = sizeof from;
    struct probe_header header = {0};
    uint8_t mac[ETH_ALEN];
    ssize_t n =
        recvfrom(s->fd, &header, sizeof header, MSG_TRUNC, (struct sockaddr *) &from, &size);
    if (n < 0) return false;
    const uint8_t *a = from.sll_addr;
    uint32_t node = (uint32_t) a[3] << 16 | (uint32_t) a[4] << 8 | a[5];
    overlay_mac(node, mac);
    *ret = (struct probe_packet){memcmp(mac, a, sizeof mac) == 0 ? node : 0, header.type,
                                 (uint32_t) n, header.flags};
    return true;
}
