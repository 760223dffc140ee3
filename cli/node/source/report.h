// SPDX-License-Identifier: Apache-2.0
/* What the jailed pipeline tells the worker, through shared memory. The pipeline's errors are collected from cli_fail, so the
 * reason for a rejection never depends on what a build or a progress line has printed. */
#ifndef ORLOP_CLI_SOURCE_REPORT_H
#define ORLOP_CLI_SOURCE_REPORT_H

#include "cli/compose/compose.h"
#include "proto/validate/variables.h"
#include "source.pb-c.h"

enum {
    REPORT_ERRORS_MAX = 12,
    REPORT_ERROR_BYTES = 500,
    REPORT_VARIABLES_MAX = 200,
    REPORT_BYTES = 80 << 10,
    REPORT_CONSEQUENCES_BYTES = 32 << 10, /* of those */
};

struct report {
    uint64_t revision;
    bool changed;
    bool temporary; /* the failure is not caused by the commit */
    bool outage;    /* its cause is a registry that is unavailable */
    bool awaits_image, has_stale_image;
    bool sops_values_differ;
    bool is_public[VARIABLES_PER_APP]; /* for each of the job's variables: redact.h */
    size_t len;
    uint8_t details[REPORT_BYTES]; /* a SourceRun with `errors`, and the fields after it */
};

/* --- in the jail ----------------------------------------------------------------------------- */

void report_collect_errors(void);
/* For errors that did not end the deployment, or that others explain better. */
void report_forget_errors(void);
bool report_mentions(const char *text);
void report_add_compose_errors(const struct compose_project *p);
void report_set_missing_variables(const struct strv *names);
void report_write_details(struct report *r, Orlop__SourceBuild **builds, size_t n_builds);

/* --- in the worker --------------------------------------------------------------------------- */

/* Validates and redacts the details, and sets them in RUN, with memory from A. VARIABLES may be NULL. */
void report_read_details(const struct report *r, const Orlop__AppVariables *variables,
                         Orlop__SourceRun *run, struct arena *a);

#endif
