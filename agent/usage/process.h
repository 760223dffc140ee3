// SPDX-License-Identifier: Apache-2.0
/* Reads process and network statistics from /proc. Runs in the thread pool; the parsers do no I/O. */
#ifndef ORLOP_AGENT_USAGE_PROCESS_H
#define ORLOP_AGENT_USAGE_PROCESS_H

#include "api.pb-c.h"
#include "proto/codec/arena.h"

enum { PROCESS_COMMAND_MAX = 4096 };

struct process_stat {
    char state;
    int parent, session, terminal; /* of the kernel's numbers; 0: none */
    int threads;
    uint64_t cpu_ticks, start_ticks, virtual_bytes, resident_pages;
};

/* One direction of an interface. */
struct process_traffic {
    uint64_t v[4]; /* bytes, packets, errors and drops: the order of /proc and of counters.h */
};

/* Parses /proc/PID/stat. Returns false if malformed. */
bool process_parse_stat(const char *text, struct process_stat *ret);
/* The uid of /proc/PID/status; -1: it has none. */
long process_parse_uid(const char *text);
/* Writes UID's name from the text PASSWD to RET, or its number if not listed. */
void process_lookup_user_name(const char *passwd, long uid, char *ret, size_t size);
/* Adds DEVICE's counters from /proc/PID/net/dev; NULL sums all except loopback. */
void process_parse_net(const char *text, const char *device, struct process_traffic *ret_received,
                       struct process_traffic *ret_sent);
/* Parses the number of accepted TCP connections (IPv4 and IPv6) from /proc/PID/net/snmp. False if absent. */
bool process_parse_tcp_passive_opens(const char *text, uint64_t *ret);

/* Describes PID, allocating in A. Returns NULL if it has exited, is not in SANDBOX, or A is full. */
Orlop__Process *process_describe(struct arena *a, int pid, const char *sandbox, const char *passwd,
                                 int64_t boot_unix_ms);
/* These report nothing if PID is not in SANDBOX. */
void process_read_net_counters(int pid, const char *sandbox, struct process_traffic *ret_received,
                               struct process_traffic *ret_sent);
bool process_read_tcp_passive_opens(int pid, const char *sandbox, uint64_t *ret);
/* Reads a micro-VM's traffic from its host-side interface DEVICE. */
void process_read_vm_tap_counters(const char *device, struct process_traffic *ret_received,
                                  struct process_traffic *ret_sent);

#endif
