// SPDX-License-Identifier: Apache-2.0
/* `orlop-fetch job`: one exchange with a JSON API for the scheduler (proto/ipc/fetch_job_protocol.h). */
#ifndef ORLOP_FETCH_JOB_H
#define ORLOP_FETCH_JOB_H

#include <jansson.h>

#include "fetch_job.pb-c.h"
#include "proto/codec/arena.h"
#include "runtime/fetch/http.h"
#include "runtime/fetch/webhook.h"

struct job_client {
    struct http *http;
    struct arena arena;             /* for the result */
    struct fetch_response response; /* the last one; its status is 0 if none arrived */
};

/* Makes CALL, and parses the body of a successful response. -EREMOTEIO: the response has another status. */
must_use int job_request_json(struct job_client *c, struct http_call call, json_t **ret,
                              struct err *err);

/* The kinds of jobs. */
must_use int oidc_run_job(struct job_client *c, const Orlop__OidcJob *job, Orlop__OidcResult *ret,
                          struct err *err);
must_use int pull_requests_run_job(struct job_client *c, const Orlop__PullRequestJob *job,
                                   Orlop__PullRequestResult *ret, struct err *err);

/* Returns the exit code. */
int job_serve(int control, webhook_confine confine);

#endif
