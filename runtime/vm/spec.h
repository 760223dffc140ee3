// SPDX-License-Identifier: Apache-2.0
/* Reads the agent's micro-VM spec (VmOrder) and writes the status report. Single-threaded. */
#ifndef ORLOP_RUNTIME_VM_SPEC_H
#define ORLOP_RUNTIME_VM_SPEC_H

#include "guest.pb-c.h"
#include "proto/base/err.h"

struct arena;

/* Decodes and validates FD into A. *RET is also set for a decodable but invalid spec, so that the error can be
 * reported. */
must_use int vm_spec_read(int fd, struct arena *a, const Orlop__VmOrder **ret, struct err *err);

/* Overwrites the report file FD, ignoring errors. */
void vm_spec_write_report(int fd, const Orlop__VmReport *report);
/* Reports a failure and returns the exit code. */
int vm_spec_report_failure(int fd, const Orlop__VmReport *report, int error, const char *phase,
                           const char *text);

#endif
