// SPDX-License-Identifier: Apache-2.0
/* Chooses the node for a build, and connects the client to it. An administrator's build has root's power on its
 * node, and a deployer's does not (api/deployer.c). Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_BUILDS_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_BUILDS_H

#include "scheduler/core/sched.h"

/* Chooses a node with the architecture of those that meet the constraints. A builder sees the sources and decides what
 * the image contains, so a worker node is chosen only if no scheduler has that architecture, and only one that could
 * run the service anyway. For builds without root, an administrator can designate other nodes. The choice is stable, because the node keeps the build cache. */
void builds_choose_node(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void builds_forward_to_node(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req);

/* The decision of builds_choose_node, without I/O. */
struct build_candidate {
    const char *name, *arch;
    bool eligible; /* meets the constraints */
    bool scheduler, connected, active;
    bool designated, unsupported; /* for a build without root */
};
/* Returns an index into V. -ENODEV: no eligible node; -EINVAL: their architectures differ; -ENOTSUP: none supports
 * the build; -EAGAIN: none is connected. */
must_use int builds_pick_candidate(const struct build_candidate *v, size_t n, struct err *why);

#endif
