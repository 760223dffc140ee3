// SPDX-License-Identifier: Apache-2.0
/* scheduler/raft/conf.h - who the members are: as C-Raft writes it, and at each index of the log.
 *
 * Role     C-Raft loses track of the members when an entry that changes them is truncated, loaded before it is
 *          committed, or stored in a batch; and it writes those of the wrong index into snapshots. So each such
 *          entry is noted on its way to the disk, and C-Raft is told from here.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_SCHEDULER_RAFT_CONF_H
#define ORLOP_SCHEDULER_RAFT_CONF_H

#include <stdint.h>

#include "libraft.h"
#include "runtime/base/err.h"

/* What raft_configuration_encode() has made, as *ret, which is the caller's. -EBADMSG, -ENOMEM. */
must_use int conf_decode(const struct raft_buffer *from, struct raft_configuration *ret);

/* C-Raft wants an address of each member: it is its number. */
struct conf_address {
    char text[24];
};
struct conf_address conf_address(uint64_t id);
int conf_add(struct raft_configuration *conf, uint64_t id, int role); /* 0, or a code of C-Raft */

struct conf_change {
    uint64_t index;
    struct raft_configuration conf;
};
struct conf_history {
    struct conf_change *v; /* with rising indices; none before the last one that a snapshot has */
    size_t n;
    bool changed; /* the last one has, since the owner has reset this */
};

/* These take the place of what it has from FIRST on. -EBADMSG, -ENOMEM. */
must_use int conf_note_entries(struct conf_history *h, uint64_t first,
                               const struct raft_entry *entries, size_t n);
/* This takes the place of all. -ENOMEM. */
must_use int conf_note_snapshot(struct conf_history *h, const struct raft_snapshot *s);
/* The members behind entry INDEX; NULL: there are none yet. */
const struct conf_change *conf_at(const struct conf_history *h, uint64_t index);
void conf_forget_before(struct conf_history *h,
                        uint64_t index); /* what conf_at(INDEX) does not need */
must_use int conf_copy(const struct raft_configuration *from, struct raft_configuration *ret);
void conf_history_fini(struct conf_history *h);

#endif
