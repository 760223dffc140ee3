// SPDX-License-Identifier: Apache-2.0
/* proto/flow.h - what follows the request of a method on its stream. [any] */
#ifndef ORLOP_PROTO_FLOW_H
#define ORLOP_PROTO_FLOW_H

enum flow {
    FLOW_ONE = 1,  /* one answer; several messages are the parts of one */
    FLOW_MANY,     /* answers, each by itself, perhaps for ever */
    FLOW_TALK,     /* ExecInput upwards, ExecOutput downwards */
    FLOW_UPLOAD,   /* bytes upwards, then one answer */
    FLOW_DOWNLOAD, /* bytes downwards */
    FLOW_PIPE,     /* PortForwardData in both directions */
    FLOW_INNER,    /* the cluster's own parts ask it, no client does */
};

#endif
