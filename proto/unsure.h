// SPDX-License-Identifier: Apache-2.0
/* proto/unsure.h - a write whose end nobody has heard.
 *
 * It is asked again and done once. But a scheduler that refuses the second try by itself (its disk is
 * full, a quota) knows nothing of the first, which may still be in a log: who asked must say so. */
#ifndef PROTO_UNSURE_H
#define PROTO_UNSURE_H

#include <errno.h>
#include <stdbool.h>

#include "runtime/base/err.h"
#include "runtime/base/str.h"

/* With -EAGAIN. Every release has these words, and they alone tell it from a refusal. */
#define UNSURE_TEXT "it is not known whether this was done: ask again"

/* Does ERR, the end of a try, leave open whether it was done? */
static inline bool unsure_is(const struct err *err) {
    return err->code == -ECONNRESET || (err->code == -EAGAIN && str_eq(err->text, UNSURE_TEXT));
}

/* ERR is the end of the last try, and an earlier one was left open. */
static inline void unsure_say(struct err *err) {
    if (err->code && !unsure_is(err))
        (void) err_wrap(err, err->code,
                        "an earlier attempt may have been applied; the last one failed");
}

#endif
