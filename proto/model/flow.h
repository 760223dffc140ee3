// SPDX-License-Identifier: Apache-2.0
/* Streaming modes of RPC methods: the messages that follow the request. */
#ifndef ORLOP_PROTO_MODEL_FLOW_H
#define ORLOP_PROTO_MODEL_FLOW_H

enum flow {
    FLOW_ONE = 1,     /* one response, possibly in several messages */
    FLOW_MANY,        /* a possibly endless stream of responses */
    FLOW_INTERACTIVE, /* ExecInput from the client, ExecOutput to it */
    FLOW_UPLOAD,      /* bytes from the client, then one response */
    FLOW_DOWNLOAD,    /* bytes to the client */
    FLOW_PIPE,        /* PortForwardData in both directions */
    FLOW_INTERNAL,    /* cluster-internal; not for clients */
};

#endif
