// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/doctor.h - what a machine lacks for Orlop, and the command that mends it. Reads, and changes nothing.
 *
 * Thread   one.
 * See      tests/unit/cli/test_cli_doctor.c: machines made of a few files
 */
#ifndef ORLOP_CLI_DOCTOR_H
#define ORLOP_CLI_DOCTOR_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/pools.h"
#include "runtime/base/disk.h"

enum doctor_grade {
    DOCTOR_FINE,
    DOCTOR_NOTE,  /* Orlop runs; something that people may want does not */
    DOCTOR_LACKS, /* containers cannot run, or not for long */
};

struct doctor_machine {
    const char *root;    /* "" = this one's; a folder with its files, for tests */
    const char *release; /* of the kernel: "6.1.0-30-amd64" */
    bool orlop_runs;     /* the ports of a cluster may be its own */
    bool clock_is_set;   /* by somebody who asks others for the time */
    const char *state;   /* STATE, and what is left there */
    struct disk_space disk;
    bool state_on_overlay;
    const struct reaches *reaches; /* whom it reaches; NULL: not known */
    const struct pools *pools;     /* of the cluster that it is in; NULL: of none yet */
};

/* TEXT: a sentence. MEND: a command, "" = there is none. */
typedef void (*doctor_says)(void *ctx, enum doctor_grade grade, const char *what, const char *text,
                            const char *mend);

void doctor_look(const struct doctor_machine *m, doctor_says say, void *ctx);

#endif
