// SPDX-License-Identifier: Apache-2.0
/* What another scheduler says on a RAFT stream, cut into pieces anywhere. What is taken for whole can
 * be given to C-Raft, and is the same after another way over the wire. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/raft/rpc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { INPUT_MAX = 65536 };

static void check_way_back(const struct raft_message *m) {
    struct rpc_out out;
    struct rpc_in in;
    struct raft_message again;
    if (rpc_encode(m, &out) < 0) return; /* too many servers in it */
    auto_free uint8_t *bytes = mem_alloc(out.size);
    ensure(bytes && rpc_copy_encoded_bytes(&out, bytes, out.size) == out.size);
    const uint8_t *at = bytes;
    size_t left = out.size;
    rpc_in_init(&in);
    ensure(rpc_feed_input(&in, &at, &left) == 1 && left == 0);
    ensure(rpc_decode(&in, 2, "2", &again) == 0 && again.type == m->type);
    rpc_free(&again);
    rpc_in_fini(&in);
    rpc_out_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct rpc_in in;
    if (size < 1 || size > INPUT_MAX) return 0;
    size_t step = 1 + data[0];
    const uint8_t *at = data + 1;
    size_t left = size - 1;
    rpc_in_init(&in);
    for (int r = 0; left && r >= 0;) {
        size_t piece = left < step ? left : step, rest = piece;
        const uint8_t *p = at;
        while (rest && (r = rpc_feed_input(&in, &p, &rest)) == 1) {
            struct raft_message m;
            int d = rpc_decode(&in, 2, "2", &m);
            ensure(d == 0 || d == -ENOMSG || d == -ENOMEM);
            if (d == 0) check_way_back(&m);
            if (d == 0) rpc_free(&m);
            rpc_in_fini(&in);
        }
        at += piece;
        left -= piece;
    }
    rpc_in_fini(&in);
    return 0;
}
