// SPDX-License-Identifier: Apache-2.0
/* Follows the job of a guest (proto/model/sandbox.h): a builder's steps, or any other sandbox's ready command. The guest
 * keeps the job's state, so a new leader simply asks again. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_JOBS_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_JOBS_H

#include "lifecycle.h"

struct sandbox_driver;

/* What is known about the current run of M (may be NULL). The texts last until jobs_free_unused. */
struct job_result jobs_result(struct sandbox_driver *d, const Orlop__Sandbox *m);
/* Makes the next request to the running guest of M, unless one is pending. */
void jobs_follow(struct sandbox_driver *d, const Orlop__Sandbox *m);
/* Frees the jobs whose result was not asked for since the last call. */
void jobs_free_unused(struct sandbox_driver *d);

#endif
