// SPDX-License-Identifier: Apache-2.0
/* Builds the APP_APPLY request of a deployment, for `up` and the HTTP API. No I/O. */
#ifndef ORLOP_CLI_OPERATIONS_UP_APPLY_REQUEST_H
#define ORLOP_CLI_OPERATIONS_UP_APPLY_REQUEST_H

#include "api.pb-c.h"
#include "cli/compose/compose.h"

struct apply_options {
    struct compose_project *project;
    Orlop__App *app;
    const Orlop__AppStatusAnswer *before; /* NULL: a new app */
    const struct strv *only;              /* services to change; NULL or empty: all */
    const struct strv *keep;              /* services of inactive profiles */
    const struct strv *recreate;          /* replaced even if unchanged and healthy; may be NULL */
    bool skip_failed;                     /* do not also replace the services that have failed */
    bool remove_orphans;
    const struct strv
        *scale;         /* SERVICE=COUNT for those whose count the command names; may be NULL */
    bool resets_counts; /* a count from `scale` does not stay */
};

struct apply_request {
    Orlop__AppApplyRequest
        message;         /* borrows the app and `keep`; the caller sets `request` and `files` */
    struct strv orphans; /* services that are not in the file and keep running */
    struct strv only, ranked, recreate;
    struct arena arena; /* of the origins */
};

/* Call apply_request_fini() even after -E2BIG, which means that the project is too large. */
must_use int apply_request_init(struct apply_request *r, const struct apply_options *o);
void apply_request_fini(struct apply_request *r);

enum { APPLY_PATH_MAX = 256 };
/* The key of the Compose file that the scheduler's error TEXT is about, or "". Returns PATH. */
const char *apply_request_error_to_compose_key(const char *text, char path[static APPLY_PATH_MAX]);

#endif
