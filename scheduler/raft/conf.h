// SPDX-License-Identifier: Apache-2.0
/* Raft membership configurations and their history by log index. C-Raft loses track of the configuration when a
 * change is truncated, loaded uncommitted or stored in a batch, and writes the wrong one into snapshots. This module
 * records each change as it is written, to correct C-Raft. No I/O. */
#ifndef ORLOP_SCHEDULER_RAFT_CONF_H
#define ORLOP_SCHEDULER_RAFT_CONF_H

#include <stdint.h>

#include "libraft.h"
#include "proto/base/err.h"

/* Decodes the output of raft_configuration_encode(). The caller owns *ret. -EBADMSG, -ENOMEM. */
must_use int conf_decode(const struct raft_buffer *from, struct raft_configuration *ret);

/* C-Raft requires an address per member; the member ID serves as one. */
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
    struct conf_change *v; /* by ascending index, from the latest snapshot's on */
    size_t n, cap;
    bool changed; /* the latest configuration changed; the owner resets this */
};

/* Replaces the history from index FIRST on. -EBADMSG, -ENOMEM. */
must_use int conf_record_entries(struct conf_history *h, uint64_t first,
                                 const struct raft_entry *entries, size_t n);
/* Replaces the whole history. -ENOMEM. */
must_use int conf_reset_from_snapshot(struct conf_history *h, const struct raft_snapshot *s);
/* The configuration after entry INDEX; NULL if there is none yet. */
const struct conf_change *conf_at(const struct conf_history *h, uint64_t index);
void conf_forget_before(struct conf_history *h,
                        uint64_t index); /* what conf_at(INDEX) does not need */
must_use int conf_copy(const struct raft_configuration *from, struct raft_configuration *ret);
void conf_history_fini(struct conf_history *h);

#endif
