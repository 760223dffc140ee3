// SPDX-License-Identifier: Apache-2.0
/* DNS wire format: a strict query parser and a bounded response builder. Any thread; no I/O.
 * Responses echo the question unchanged; lookups use it in lower case without the final dot. The parsers accept
 * untrusted input, up to DNS_QUERY_MAX bytes and the name limits of RFC 1035. */
#ifndef ORLOP_AGENT_DNS_MESSAGE_H
#define ORLOP_AGENT_DNS_MESSAGE_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/cidr.h"
#include "proto/base/err.h"

enum {
    DNS_HEADER = 12,
    DNS_NAME_MAX = 256, /* as text, with its NUL */
    DNS_QUERY_MAX = 512,
    DNS_UDP_MIN = 512,
    DNS_UDP_MAX = 1232, /* passes every link unfragmented */
    DNS_MESSAGE_MAX = 65535,
};

enum dns_type { DNS_A = 1, DNS_PTR = 12, DNS_AAAA = 28, DNS_OPT = 41, DNS_ANY = 255 };
enum dns_rcode {
    DNS_NOERROR = 0,
    DNS_FORMERR = 1,
    DNS_SERVFAIL = 2,
    DNS_NXDOMAIN = 3,
    DNS_NOTIMP = 4,
    DNS_REFUSED = 5,
    DNS_BADVERS = 16, /* the upper bits go in OPT */
};

struct dns_query {
    uint16_t id, flags, type, class;
    uint8_t question[DNS_NAME_MAX + 4]; /* name, type, class: as on the wire */
    size_t question_len;
    char name[DNS_NAME_MAX]; /* lower case; "" = the root */
    unsigned labels;
    bool plain; /* only letters, digits, '-' and '_', as in all local names */
    bool edns;
    bool dnssec_ok;
    uint16_t udp_size; /* the client's maximum UDP payload */
};

/* Returns 0, -EBADMSG (not a query: do not respond), or a positive dns_rcode to respond with. In that case *ret has
 * the ID, and the question if question_len > 0. */
must_use int dns_parse_query(const uint8_t *data, size_t n, struct dns_query *ret);

/* True if MESSAGE's header and question match QUERY, sent with ID. */
bool dns_answers(const uint8_t *message, size_t n, const struct dns_query *query, uint16_t id);

/* True if the response MESSAGE reports a server failure or refusal. */
bool dns_declines(const uint8_t *message);

enum { DNS_ADDRESSES_MAX = 64 };
struct dns_addresses {
    struct cidr v[DNS_ADDRESSES_MAX];
    size_t n;
    uint32_t ttl_s; /* the longest */
};
/* Extracts the A and AAAA records from the answer section of a response to QUERY, up to the first malformed record. */
void dns_parse_addresses(const uint8_t *message, size_t n, const struct dns_query *query,
                         struct dns_addresses *ret);

/* Encodes QUERY with ID into BUF (DNS_QUERY_MAX bytes), without the client's additions. */
size_t dns_build_query(const struct dns_query *query, uint16_t id, uint8_t *buf);

struct dns_reply {
    enum dns_rcode rcode;
    uint8_t *buf;
    size_t len, cap;
    uint16_t answers;
    bool truncated;
    const struct dns_query *query;
    size_t reserved; /* for OPT */
};
/* An empty answer to QUERY with RCODE in BUF of CAP (at least DNS_UDP_MIN) bytes. */
void dns_reply_begin(struct dns_reply *r, const struct dns_query *query, enum dns_rcode rcode,
                     uint8_t *buf, size_t cap);
/* These return false and set the TC flag if the record does not fit. */
bool dns_reply_a(struct dns_reply *r, uint32_t ttl, uint32_t address);
bool dns_reply_aaaa(struct dns_reply *r, uint32_t ttl, const struct cidr *address);
bool dns_reply_ptr(struct dns_reply *r, uint32_t ttl, const char *name);
size_t dns_reply_end(struct dns_reply *r);

/* Truncates a forwarded response above LIMIT to header, question and OPT, and sets TC. Returns the length. */
size_t dns_truncate(uint8_t *message, size_t n, const struct dns_query *query, size_t limit);

/* "4.3.2.1.in-addr.arpa" -> 1.2.3.4 */
bool dns_reverse(const char *name, uint32_t *ret_address);
/* The same for the 32 lower-case digits of a name in ip6.arpa. */
bool dns_reverse6(const char *name, struct cidr *ret);

static inline void dns_put16(uint8_t *p, uint16_t v) {
    p[0] = (uint8_t) (v >> 8);
    p[1] = (uint8_t) v;
}
static inline uint16_t dns_get16(const uint8_t *p) {
    return (uint16_t) (p[0] << 8 | p[1]);
}

#endif
