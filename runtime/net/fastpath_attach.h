// SPDX-License-Identifier: Apache-2.0
/* Attaches a BPF program to a device's ingress, directly on Linux 6.6 or with the slower clsact qdisc. Runs on the
 * event loop, in RT's network namespace. */
#ifndef ORLOP_NET_FASTPATH_ATTACH_H
#define ORLOP_NET_FASTPATH_ATTACH_H

#include "netlink.h"

#define FASTPATH_PROGRAM "fastpath" /* its name in the kernel */

/* Replaces any earlier Orlop program. */
must_use int fastpath__attach(struct netlink *rt, uint32_t link, int program);
/* Returns the ID of the attached Orlop program, or 0. */
uint32_t fastpath__attached_program_id(struct netlink *rt, uint32_t link);

/* One message: arbitrary input is safe (fuzzed). 0: it is of no program of ours. */
uint32_t fastpath__parse_filter_program_id(const struct nlmsghdr *h);

#endif
