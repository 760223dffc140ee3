// SPDX-License-Identifier: Apache-2.0
#include <errno.h>

#include "runtime/fetch/job.h"

int oidc_run_job(struct job_client *c, const Orlop__OidcJob *job, Orlop__OidcResult *ret,
                 struct err *err) {
    (void) c, (void) job, (void) ret;
    return err_say(err, -ENOTSUP, "not supported");
}
