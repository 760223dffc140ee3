// SPDX-License-Identifier: Apache-2.0
/* Compares the open pull requests of one app's repository with its previews. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_PULL_REQUEST_PLAN_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_PULL_REQUEST_PLAN_H

#include "fetch_job.pb-c.h"
#include "preview.pb-c.h"
#include "proto/base/err.h"
#include "proto/codec/arena.h"

struct pull_request_facts {
    const Orlop__PullRequestResult *list;  /* complete, newest first, and without duplicates */
    const Orlop__Preview *const *previews; /* all of the app, also those that users have opened */
    size_t n_previews;
    size_t max_previews;
};

struct pull_request_plan {
    Orlop__PreviewRequest *close, *open; /* OPEN also updates titles */
    size_t n_close, n_open;
    struct err blocked; /* why a pull request gets no preview; "": all do */
};

/* Puts the newest request first, and drops duplicates and invalid numbers. */
void pull_requests_normalize(Orlop__PullRequestResult *list);
/* RET borrows from APP, FACTS and A. -ENOMEM. */
must_use int pull_requests_plan(const char *app, const struct pull_request_facts *facts,
                                struct arena *a, struct pull_request_plan *ret);

#endif
