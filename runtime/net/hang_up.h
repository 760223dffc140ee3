// SPDX-License-Identifier: Apache-2.0
/* Deletes the conntrack entry of a host UDP socket. Otherwise an untrusted peer could keep it alive and reach the
 * port's next owner. Any thread; libc only. */
#ifndef ORLOP_NET_HANG_UP_H
#define ORLOP_NET_HANG_UP_H

/* FD is a connected IPv4 UDP socket that has finished sending. Initialize *NETLINK to -1 and close it eventually; it
 * is cached because closing blocks during nftables changes. */
void hang_up(int *netlink, int fd);

#endif
