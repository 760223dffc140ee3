// SPDX-License-Identifier: Apache-2.0
/* IPv4 and IPv6 address ranges. A single address is a range with a full-length prefix. The functions are pure. */
#ifndef ORLOP_PROTO_BASE_CIDR_H
#define ORLOP_PROTO_BASE_CIDR_H

#include <stddef.h>
#include <stdint.h>

struct cidr {
    uint8_t bytes[16]; /* network byte order; IPv4 uses the first four */
    uint8_t prefix_len;
    bool v6;
};

/* Parses ADDRESS or ADDRESS/LENGTH. Host bits are kept. */
bool cidr_parse(const char *text, struct cidr *ret);
struct cidr cidr_of_ipv4(uint32_t address); /* host byte order */
struct cidr cidr_of_ipv6(const void *bytes);
/* Returns the range of PREFIX_LEN bits that contains C's address. */
struct cidr cidr_subnet(const struct cidr *c, unsigned prefix_len);

/* Writes ADDRESS/LENGTH, or only the address if the prefix has the full length. Returns RET. */
enum { CIDR_TEXT_MAX = 52 };
const char *cidr_text(const struct cidr *c, char ret[static CIDR_TEXT_MAX]);

/* For qsort and bsearch: by address, then by prefix length. */
int cidr_compare(const void *a, const void *b);
bool cidr_overlaps(const struct cidr *a, const struct cidr *b);
bool cidr_has_host_bits(const struct cidr *c);
bool cidr_contains(const struct cidr *outer, const struct cidr *inner);

/* True if every address of C is on the internet: none is private, reserved, multicast or a cloud's metadata service. */
bool cidr_is_public(const struct cidr *c);
/* Returns the disjoint ranges that are not public. */
const struct cidr *cidr_non_public_ranges(size_t *ret_n);

#endif
