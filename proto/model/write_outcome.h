// SPDX-License-Identifier: Apache-2.0
/* Writes with an unknown outcome. Retries are idempotent, but a scheduler that rejects a retry locally (full disk,
 * quota) does not know about the first attempt, which may still commit. The client must report that. */
#ifndef ORLOP_PROTO_MODEL_WRITE_OUTCOME_H
#define ORLOP_PROTO_MODEL_WRITE_OUTCOME_H

#include <errno.h>

#include "proto/base/err.h"
#include "proto/base/str.h"

/* Sent with -EAGAIN. Do not reword: every release matches this text to distinguish it from a rejection. */
#define WRITE_OUTCOME_TEXT "it is not known whether this was done: ask again"

/* True if an attempt that failed with ERR may have been applied. */
static inline bool write_outcome_unknown(const struct err *err) {
    return err->code == -ECONNRESET ||
           (err->code == -EAGAIN && str_eq(err->text, WRITE_OUTCOME_TEXT));
}

/* Adds to ERR, the last attempt's error, that an earlier attempt may have been applied. */
static inline void write_outcome_warn(struct err *err) {
    if (err->code && !write_outcome_unknown(err))
        (void) err_wrap(err, err->code,
                        "an earlier attempt may have been applied; the last one failed");
}

#endif
