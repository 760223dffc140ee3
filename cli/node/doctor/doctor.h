// SPDX-License-Identifier: Apache-2.0
/* Read-only checks of a host's prerequisites, each with a suggested fix. */
#ifndef ORLOP_CLI_NODE_DOCTOR_DOCTOR_H
#define ORLOP_CLI_NODE_DOCTOR_DOCTOR_H

#include <stdint.h>

#include "proto/base/disk.h"
#include "proto/model/pools.h"

enum doctor_severity {
    DOCTOR_OK,
    DOCTOR_NOTE,  /* Orlop runs, but an optional feature does not */
    DOCTOR_ERROR, /* containers cannot run, or not for long */
};

struct doctor_host {
    const char *root;    /* "" for this host; tests pass a directory with mock files */
    const char *release; /* kernel release: "6.1.0-30-amd64" */
    bool (*has_syscall)(long number);
    bool orlop_runs;   /* Orlop itself may be using the cluster ports */
    bool clock_is_set; /* synchronized, for example by NTP */
    const char *state; /* the state directory; `disk` describes its file system */
    struct disk_space disk;
    bool state_on_overlay;
    const struct host_subnets
        *reaches;              /* address ranges that the host can reach; NULL if unknown */
    const struct pools *pools; /* the cluster's address pools; NULL if there are none yet */
};

/* Receives one result. MEND is the suggested fix, or "". */
typedef void (*doctor_report_fn)(void *ctx, enum doctor_severity grade, const char *what,
                                 const char *text, const char *mend);

/* Probes the running kernel. Only for the calls that doctor_check asks about. */
bool doctor_has_syscall(long number);

void doctor_check(const struct doctor_host *m, doctor_report_fn say, void *ctx);

#endif
