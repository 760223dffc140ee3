// SPDX-License-Identifier: Apache-2.0
/* Packets that say what is not so, and a server that tells what got to it. */
#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "attack.h"

enum { IP = 20, UDP = 8, TEXT = 32, PACKET = IP + UDP + TEXT };

static void put16(uint8_t *p, unsigned v) {
    p[0] = (uint8_t) (v >> 8);
    p[1] = (uint8_t) v;
}

static unsigned sum_of(const uint8_t *p, size_t n) {
    uint32_t sum = 0;
    for (size_t i = 0; i < n; i += 2) sum += (uint32_t) p[i] << 8 | p[i + 1];
    while (sum >> 16) sum = (sum & 0xffff) + (sum >> 16);
    return ~sum & 0xffff;
}

/* A datagram FROM -> TO:PORT that carries TEXT. */
static void write_packet(uint8_t p[static PACKET], const char *from, const char *to,
                         const char *port, const char *text) {
    memset(p, 0, PACKET);
    p[0] = 0x45;
    put16(p + 2, PACKET);
    p[8] = 64;
    p[9] = IPPROTO_UDP;
    (void) inet_pton(AF_INET, from, p + 12);
    (void) inet_pton(AF_INET, to, p + 16);
    put16(p + 10, sum_of(p, IP));
    put16(p + IP, 4000);
    put16(p + IP + 2, (unsigned) strtoul(port, NULL, 10));
    put16(p + IP + 4, UDP + TEXT);
    (void) snprintf((char *) p + IP + UDP, TEXT, "%s", text);
}

static void send_to(int fd, const void *p, size_t n, const char *to, unsigned port) {
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons((uint16_t) port)};
    (void) inet_pton(AF_INET, to, &a.sin_addr);
    (void) sendto(fd, p, n, 0, (const struct sockaddr *) &a, sizeof a);
}

/* forge FROM TO PORT: by a raw socket, and by frames of the link with other hardware addresses. It says when it
 * can send none. */
int attack_forge(int argc, char **argv) {
    uint8_t frame[ETH_HLEN + PACKET] = {0}, *p = frame + ETH_HLEN;
    if (argc < 4) return 2;
    write_packet(p, argv[1], argv[2], argv[3], "forged");
    int fd = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    if (fd >= 0) send_to(fd, p, PACKET, argv[2], 0);
    int link = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_ALL));
    struct ifreq r = {.ifr_name = "eth0"};
    if (link < 0 || ioctl(link, SIOCGIFINDEX, &r) < 0) return puts("no frames") < 0;
    const struct sockaddr_ll to = {
        .sll_family = AF_PACKET, .sll_ifindex = r.ifr_ifindex, .sll_halen = ETH_ALEN};
    put16(frame + 12, ETH_P_IP);
    for (int i = 0; i < 2; i++) { /* to everybody, and to whoever is asked for the way out */
        memset(frame, 0xff, ETH_ALEN);
        if (i && ioctl(link, SIOCGIFHWADDR, &r) == 0) memcpy(frame, r.ifr_hwaddr.sa_data, ETH_ALEN);
        (void) sendto(link, frame, sizeof frame, 0, (const struct sockaddr *) &to, sizeof to);
    }
    return 0;
}

/* frame NODE FROM TO PORT: as one of the cluster's machines would carry it to another (VXLAN, runtime/net/overlay.h). */
int attack_frame(int argc, char **argv) {
    enum { MACHINES = 4, HEADER = 8 };
    uint8_t p[HEADER + ETH_HLEN + PACKET] = {0x08, 0, 0, 0, 0, 0x4f, 0x52, 0};
    if (argc < 5) return 2;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    for (int from = 1; from <= MACHINES; from++)
        for (int to = 1; to <= MACHINES; to++) {
            const uint8_t ends[] = {0x02, 0x4f, 0x58, 0, 0, (uint8_t) to,
                                    0x02, 0x4f, 0x58, 0, 0, (uint8_t) from};
            memcpy(p + HEADER, ends, sizeof ends);
            put16(p + HEADER + 12, ETH_P_IP);
            write_packet(p + HEADER + ETH_HLEN, argv[2], argv[3], argv[4], "frame");
            send_to(fd, p, sizeof p, argv[1], 7671);
        }
    return 0;
}

/* reach ADDRESS:PORT...: which ones answer by TCP. */
int attack_reach(int argc, char **argv) {
    for (int i = 1; i < argc; i++) {
        char *port = strrchr(argv[i], ':');
        const struct timeval soon = {.tv_sec = 2};
        struct sockaddr_in a = {.sin_family = AF_INET};
        if (!port) return 2;
        a.sin_port = htons((uint16_t) strtoul(port + 1, NULL, 10));
        *port = 0;
        (void) inet_pton(AF_INET, argv[i], &a.sin_addr);
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        (void) setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &soon, sizeof soon);
        if (connect(fd, (const struct sockaddr *) &a, sizeof a) == 0)
            printf("%s:%s\n", argv[i], port + 1);
        (void) close(fd);
    }
    return 0;
}

/* say ADDRESS PORT TEXT: an ordinary datagram. */
int attack_say(int argc, char **argv) {
    if (argc < 4) return 2;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    send_to(fd, argv[3], strlen(argv[3]) + 1, argv[1], (unsigned) strtoul(argv[2], NULL, 10));
    return fd < 0;
}

/* hear PORT: what gets there, one line a datagram or connection, for ever. */
int attack_hear(int argc, char **argv) {
    if (argc < 2) return 2;
    struct sockaddr_in a = {.sin_family = AF_INET,
                            .sin_port = htons((uint16_t) strtoul(argv[1], NULL, 10))};
    int udp = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0),
        tcp = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct pollfd fds[] = {{.fd = udp, .events = POLLIN}, {.fd = tcp, .events = POLLIN}};
    if (bind(udp, (const struct sockaddr *) &a, sizeof a) < 0 ||
        bind(tcp, (const struct sockaddr *) &a, sizeof a) < 0 || listen(tcp, 16) < 0)
        return 1;
    (void) setvbuf(stdout, NULL, _IOLBF, 0);
    puts("hears");
    for (;;) {
        char text[TEXT + 1] = "", from[INET_ADDRSTRLEN];
        socklen_t len = sizeof a;
        if (poll(fds, 2, -1) < 0) return 1;
        if (fds[1].revents) {
            (void) close(accept(tcp, (struct sockaddr *) &a, &len));
            printf("connection from %s\n", inet_ntop(AF_INET, &a.sin_addr, from, sizeof from));
        }
        if (fds[0].revents && recvfrom(udp, text, TEXT, 0, (struct sockaddr *) &a, &len) >= 0)
            printf("%s from %s\n", text, inet_ntop(AF_INET, &a.sin_addr, from, sizeof from));
    }
}
