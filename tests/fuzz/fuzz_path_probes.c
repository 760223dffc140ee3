// SPDX-License-Identifier: Apache-2.0
/* Probe frames from other nodes, between the rounds of the probe table. Whatever has arrived, every path fails once its
 * peer is silent, and recovers with one full-size response. */
#include <linux/if_packet.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/network/probe_table.h"
#include "proto/base/mem.h"
#include "runtime/net/probe_socket.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
ssize_t __wrap_recvfrom(int fd, void *data, size_t len, int flags, struct sockaddr_ll *from,
                        socklen_t *from_len);

enum { PEERS = PROBE_PENDING_MAX + 4, ROUNDS_TO_FAIL = 4 * PROBE_LIMIT };

static const struct __attribute__((packed)) frame {
    uint8_t rounds_before, source[6], type;
    uint16_t bytes;
} * frame;

ssize_t __wrap_recvfrom(int fd, void *data, size_t len, int flags, struct sockaddr_ll *from,
                        socklen_t *from_len) {
    ensure(fd == -1 && flags == MSG_TRUNC && *from_len == sizeof *from);
    memcpy(from->sll_addr, frame->source, sizeof frame->source);
    if (len && frame->bytes) *(uint8_t *) data = frame->type;
    return frame->bytes;
}

static void check_peer(void *ctx, const struct probe_peer *p) {
    ensure(probe_table_find(ctx, p->number) == p);
}

static void send_probe(void *ctx, const struct probe_peer *p, enum probe_kind) {
    check_peer(ctx, p);
}

static void receive_frame(struct probe_table *t) {
    struct probe_packet packet;
    ensure(probe_socket_receive(&(struct probe_socket){.fd = -1}, &packet));
    struct probe_peer *p = probe_table_find(t, packet.node);
    if (p && packet.type == PROBE_RESPONSE)
        probe_table_handle_response(t, p, packet.bytes > PROBE_SMALL_BYTES);
    if (p && packet.type == PROBE_ACK) probe_table_handle_response(t, p, true);
    if (p && packet.type == PROBE_NOTICE) probe_table_handle_fault_notice(t, p);
}

static void run_rounds(struct probe_table *t, unsigned n) {
    while (n--) (void) probe_table_run_round(t);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static const struct probe_ops ops = {send_probe, check_peer};
    struct probe_peer *peers = mem_array(PEERS, sizeof *peers);
    struct probe_table t;
    ensure(peers);
    for (uint32_t i = 0; i < PEERS; i++)
        peers[i] = (struct probe_peer){.number = i + 2, .encrypted = i % 2};
    probe_table_init(&t, &ops, &t);
    probe_table_set_peers(&t, 1, peers, PEERS);
    for (frame = (const void *) data; size >= sizeof *frame; size -= sizeof *frame, frame++) {
        run_rounds(&t, frame->rounds_before % 16);
        receive_frame(&t);
    }
    run_rounds(&t, ROUNDS_TO_FAIL);
    for (size_t i = 0; i < t.n; i++) {
        ensure(t.peers[i].fault);
        probe_table_handle_response(&t, &t.peers[i], true);
        ensure(!t.peers[i].fault);
    }
    ensure(t.n_confirmed == PEERS);
    probe_table_fini(&t);
    return 0;
}
