// SPDX-License-Identifier: Apache-2.0
/* Serves DATA_LIST: the inventory, with copies, backups and the sizes that nodes measure. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_DATA_LIST_H
#define ORLOP_SCHEDULER_FEATURES_DATA_LIST_H

#include "scheduler/core/sched.h"

struct data_leader {
    size_t n_measuring; /* requests that wait for nodes */
};

void api__data_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

#endif
