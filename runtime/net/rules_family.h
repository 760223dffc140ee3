// SPDX-License-Identifier: Apache-2.0
/* Lets one rule text serve both address families. A line with placeholders is written once for IPv4 and, on a
 * dual-stack node, again for IPv6. Other lines are written once.
 *
 *   $ip       ip, ip6                       $6       the suffix of an IPv6 set's name
 *   $addr     ipv4_addr, ipv6_addr          ${A|B}   A for IPv4, B for IPv6
 *   $family   a match for the family, in rules that mention no address */
#ifndef ORLOP_RUNTIME_NET_RULES_FAMILY_H
#define ORLOP_RUNTIME_NET_RULES_FAMILY_H

#include "proto/base/buf.h"

/* Expands the lines of OUT from offset START. A failure is recorded in OUT. */
void rules_expand_families(struct buf *out, size_t start, bool dual_stack);

#endif
