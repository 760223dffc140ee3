// SPDX-License-Identifier: Apache-2.0
#include "job_status.h"

#include <stdio.h>

int64_t job_status_next(const struct service *job, char ret[static ZONE_TEXT_MAX]) {
    struct schedule when;
    *ret = '\0';
    if (!job->job.last_s || !jobs_schedule(job, &when)) return 0;
    int64_t at_s = schedule_next(&when, job->job.last_s);
    if (at_s == INT64_MAX) return 0;
    zone_format(&when.zone, at_s, ret);
    return at_s;
}

bool job_status_fill(struct arena *a, const struct service *svc, Orlop__ServiceStatus *out) {
    char at[ZONE_TEXT_MAX], text[2 * ZONE_TEXT_MAX];
    if (!jobs_schedule(svc, NULL)) return true;
    if (job_status_next(svc, at))
        snprintf(text, sizeof text, "next run at %s", at);
    else
        snprintf(text, sizeof text, "its schedule %s",
                 svc->job.stopped ? "is stopped" : "is starting");
    out->settled &= svc->job.stopped || svc->job.last_s;
    out->schedule = arena_strdup(a, text);
    return out->schedule != NULL;
}
