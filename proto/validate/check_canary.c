// SPDX-License-Identifier: Apache-2.0
#include "check_canary.h"

#include <errno.h>

#include "proto/model/check_bounds.h"

int check_canary(const Orlop__Canary *c, struct err *err) {
    if (!c->percent || c->percent > CANARY_PERCENT_MAX)
        return err_say(err, -EINVAL, "a canary's share must be from 1%% to %d%%",
                       CANARY_PERCENT_MAX);
    if (c->duration_ms < 1000 || c->duration_ms > CHECK_TIME_MAX_MS)
        return err_say(err, -EINVAL, "a canary's duration must be from 1s to 24h");
    return 0;
}
