// SPDX-License-Identifier: Apache-2.0
#include "disk_fault.h"

#include "proto/model/standby.h"

static bool has_room_for_move(const struct disk_space *d) {
    const bool has_bytes = !d->bytes || d->free_bytes >= 2 * (uint64_t) STANDBY_RESERVE_BYTES;
    return has_bytes && disk_inodes_level(d) != DISK_FULL;
}

static struct disk_fault classify_disk_fault(const struct disk_report *state,
                                             const struct disk_report *volumes, int64_t now_ms) {
    uint64_t stalled_ms =
        state->stalled_ms > volumes->stalled_ms ? state->stalled_ms : volumes->stalled_ms;
    if (stalled_ms > INT32_MAX) stalled_ms = INT32_MAX; /* the node is untrusted */
    if (stalled_ms >= DISK_HUNG_MS)
        return (struct disk_fault){.kind = DISK_FAULT_HUNG,
                                   .blocks_stops = true,
                                   .since_ms = now_ms - (int64_t) stalled_ms};

    if (state->read_only || volumes->read_only)
        return (struct disk_fault){
            .kind = DISK_FAULT_READ_ONLY, .blocks_stops = state->read_only, .since_ms = now_ms};

    /* A full state directory does not keep a service from writing to a separate disk. */
    const struct disk_space *data = volumes->space.bytes ? &volumes->space : &state->space;
    if (disk_level(data) != DISK_FULL) return (struct disk_fault){0};
    return (struct disk_fault){.kind = DISK_FAULT_FULL,
                               .allows_move = has_room_for_move(&state->space) &&
                                              has_room_for_move(&volumes->space),
                               .since_ms = now_ms};
}

struct disk_fault disk_fault_update(struct disk_fault previous, const struct disk_report *state,
                                    const struct disk_report *volumes, int64_t now_ms) {
    struct disk_fault fault = classify_disk_fault(state, volumes, now_ms);
    /* Each stall has its own start, which the node has measured. */
    if (fault.kind == previous.kind && fault.kind != DISK_FAULT_HUNG)
        fault.since_ms = previous.since_ms;
    return fault;
}

const char *disk_fault_name(enum disk_fault_kind kind) {
    static const char *const names[] = {[DISK_FAULT_NONE] = "healthy",
                                        [DISK_FAULT_FULL] = "full",
                                        [DISK_FAULT_READ_ONLY] = "read-only",
                                        [DISK_FAULT_HUNG] = "hung"};
    return names[kind];
}
