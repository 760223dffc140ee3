// SPDX-License-Identifier: Apache-2.0
/* The request that sets a commit's status on GitHub, GitLab or Gitea, and what its response means. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_STATUS_REQUEST_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_STATUS_REQUEST_H

#include "proto/ipc/webhook_protocol.h"
#include "source.pb-c.h"

enum commit_status {
    STATUS_NONE,
    STATUS_PENDING,
    STATUS_SUCCESS,
    STATUS_REJECTED,
    STATUS_FAILED,
    STATUS_CANCELED,
};

enum { STATUS_COMMIT_MAX = 65 };

struct status_report {
    char commit[STATUS_COMMIT_MAX];
    enum commit_status status;
};

/* SOURCE has passed source_status_check. LINK is a URL that needs no escapes in JSON, or "". False: out of memory. */
must_use bool status_request_build(const Orlop__StoredSource *source,
                                   const struct status_report *report, const char *link,
                                   struct webhook_post *ret);

/* Why R is a failure; "" if the server has accepted the status. */
void status_request_describe_failure(const struct webhook_result *r, struct err *ret);
/* The delay after FAILURES (at least 1) consecutive failures, the last with R. -1: a retry would fail too. */
int64_t status_request_retry_ms(const struct webhook_result *r, unsigned failures);

#endif
