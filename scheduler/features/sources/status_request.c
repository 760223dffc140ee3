// SPDX-License-Identifier: Apache-2.0
#include "status_request.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

#include "proto/base/backoff.h"
#include "proto/base/str.h"
#include "proto/validate/source_settings.h"
#include "proto/validate/source_status.h"

enum { RETRY_MIN_MS = 1000, RETRY_MAX_MS = 5 * 60 * 1000, RETRY_AFTER_MAX_S = 3600 };

static_assert((int) SOURCE_STATUS_URL_MAX <= (int) WEBHOOK_URL_MAX, "the URL fits a post");
static_assert((int) SOURCE_CREDENTIAL_MAX <= (int) WEBHOOK_CA_MAX, "the helper reads the whole CA");

/* Anyone who can read the repository sees a description, so it never quotes an error, which may contain a secret. */
static const struct {
    const char *state, *gitlab_state, *description;
} texts[] = {
    [STATUS_PENDING] = {"pending", "running", "Deploying"},
    [STATUS_SUCCESS] = {"success", "success", "The release serves"},
    [STATUS_REJECTED] = {"failure", "failed", "The commit was rejected; see orlop source logs"},
    [STATUS_FAILED] = {"failure", "failed", "The rollout has failed; see orlop why"},
    [STATUS_CANCELED] = {"error", "canceled", "Replaced or stopped before it served"},
};

/* Neither an app's name nor a host name has characters that JSON would have to escape. */
bool status_request_build(const Orlop__StoredSource *source, const struct status_report *report,
                          const char *link, struct webhook_post *ret) {
    const Orlop__SourceSettings *m = source->settings;
    const bool is_gitlab = str_eq(m->status_provider, "gitlab");
    char target[600] = "";
    if (*link) snprintf(target, sizeof target, ", \"target_url\": \"%.512s\"", link);

    memset(ret, 0, sizeof *ret);
    snprintf(ret->authorization, sizeof ret->authorization, "Bearer %s",
             source->credentials->status_token);
    snprintf(ret->body, sizeof ret->body,
             "{\"state\": \"%s\", \"%s\": \"orlop/%s\", \"description\": \"%s\"%s}",
             is_gitlab ? texts[report->status].gitlab_state : texts[report->status].state,
             is_gitlab ? "name" : "context", m->app, texts[report->status].description, target);
    return source_status_url(m, report->commit, ret->url);
}

static const char *likely_cause(int32_t status) {
    if (status == 401) return ": it has refused the token";
    if (status == 403 || status == 404)
        return ": check that the token may write statuses to the repository, and --status-api";
    return status >= 300 && status < 400 ? ": redirects are not followed; use the new URL" : "";
}

void status_request_describe_failure(const struct webhook_result *r, struct err *ret) {
    *ret = (struct err){0};
    if (!r->status)
        (void) err_say(ret, -EIO, "%s", *r->err.text ? r->err.text : "there was no response");
    else if (r->status < 200 || r->status >= 300)
        (void) err_say(ret, -EIO, "the server returned HTTP %d%s", (int) r->status,
                       likely_cause(r->status));
}

int64_t status_request_retry_ms(const struct webhook_result *r, unsigned failures) {
    /* GitHub signals some rate limits with 403, and GitLab concurrent updates of a commit with 409. */
    const bool is_rate_limit = r->status == 429 || (r->status == 403 && r->retry_after_s > 0);
    const bool may_pass = !r->status || r->status == 408 || r->status == 409 || r->status >= 500;
    if (!is_rate_limit && !may_pass) return -1;

    const int64_t asked_ms = MIN(MAX(r->retry_after_s, 0), RETRY_AFTER_MAX_S) * 1000;
    return MAX(asked_ms, backoff_nth(failures - 1, RETRY_MIN_MS, RETRY_MAX_MS));
}
