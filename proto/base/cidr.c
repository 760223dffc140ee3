// SPDX-License-Identifier: Apache-2.0
#include "cidr.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>

#include "mem.h"
#include "str.h"

/* IANA's special-purpose address registries, and multicast. */
static const struct cidr non_public[] = {
    {{0}, 8, false},
    {{10}, 8, false},
    {{100, 64}, 10, false},
    {{127}, 8, false},
    {{168, 63, 129, 16}, 32, false}, /* Azure's host service */
    {{169, 254}, 16, false},
    {{172, 16}, 12, false},
    {{192, 0, 0}, 24, false},
    {{192, 0, 2}, 24, false},
    {{192, 88, 99}, 24, false},
    {{192, 168}, 16, false},
    {{198, 18}, 15, false},
    {{198, 51, 100}, 24, false},
    {{203, 0, 113}, 24, false},
    {{224}, 3, false},
    {{0x00}, 3, true}, /* these three: everything outside 2000::/3 */
    {{0x40}, 2, true},
    {{0x80}, 1, true},
    {{0x20, 0x01}, 23, true},
    {{0x20, 0x01, 0x0d, 0xb8}, 32, true},
    {{0x20, 0x02}, 16, true},
    {{0x3f, 0xff}, 20, true},
};

bool cidr_parse(const char *text, struct cidr *ret) {
    char address[INET6_ADDRSTRLEN] = "";
    size_t n = strcspn(text, "/");
    if (n >= sizeof address) return false;
    memcpy(address, text, n);
    struct cidr c = {.v6 = strchr(address, ':') != NULL};
    uint32_t len = c.v6 ? 128 : 32;
    if (inet_pton(c.v6 ? AF_INET6 : AF_INET, address, c.bytes) != 1) return false;
    if (text[n] && str_to_u32(text + n + 1, len, &len) < 0) return false;
    c.prefix_len = (uint8_t) len;
    *ret = c;
    return true;
}

struct cidr cidr_of_ipv4(uint32_t address) {
    struct cidr c = {.prefix_len = 32};
    uint32_t wire = htonl(address);
    memcpy(c.bytes, &wire, sizeof wire);
    return c;
}

struct cidr cidr_of_ipv6(const void *bytes) {
    struct cidr c = {.prefix_len = 128, .v6 = true};
    memcpy(c.bytes, bytes, sizeof c.bytes);
    return c;
}

struct cidr cidr_subnet(const struct cidr *c, unsigned prefix_len) {
    struct cidr subnet = *c;
    subnet.prefix_len = (uint8_t) prefix_len;
    for (unsigned bit = prefix_len; bit < 8 * sizeof c->bytes; bit++)
        subnet.bytes[bit / 8] &= (uint8_t) ~(0x80u >> bit % 8);
    return subnet;
}

const char *cidr_text(const struct cidr *c, char ret[static CIDR_TEXT_MAX]) {
    inet_ntop(c->v6 ? AF_INET6 : AF_INET, c->bytes, ret, CIDR_TEXT_MAX);
    size_t n = strlen(ret);
    if (c->prefix_len < (c->v6 ? 128 : 32))
        snprintf(ret + n, CIDR_TEXT_MAX - n, "/%u", c->prefix_len);
    return ret;
}

int cidr_compare(const void *a, const void *b) {
    return memcmp(a, b, sizeof(struct cidr));
}

bool cidr_overlaps(const struct cidr *a, const struct cidr *b) {
    return cidr_contains(a, b) || cidr_contains(b, a);
}

bool cidr_has_host_bits(const struct cidr *c) {
    for (unsigned bit = c->prefix_len; bit < 8 * sizeof c->bytes; bit++)
        if (c->bytes[bit / 8] & (0x80u >> bit % 8)) return true;
    return false;
}

bool cidr_contains(const struct cidr *outer, const struct cidr *inner) {
    unsigned whole = outer->prefix_len / 8u, rest = outer->prefix_len % 8u;
    if (outer->v6 != inner->v6 || outer->prefix_len > inner->prefix_len) return false;
    if (memcmp(outer->bytes, inner->bytes, whole) != 0) return false;
    return rest == 0 || (outer->bytes[whole] ^ inner->bytes[whole]) >> (8 - rest) == 0;
}

bool cidr_is_public(const struct cidr *c) {
    for (size_t i = 0; i < array_len(non_public); i++)
        if (cidr_overlaps(&non_public[i], c)) return false;
    return true;
}

const struct cidr *cidr_non_public_ranges(size_t *ret_n) {
    *ret_n = array_len(non_public);
    return non_public;
}
