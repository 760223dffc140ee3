// SPDX-License-Identifier: Apache-2.0
/* `orlop doctor --microvm`: runs orlop-vm-check (runtime/vm/check), and reports its findings. Blocks while guests boot. */
#ifndef ORLOP_CLI_NODE_DOCTOR_MICROVM_H
#define ORLOP_CLI_NODE_DOCTOR_MICROVM_H

#include "doctor.h"

void doctor_check_microvm(doctor_report_fn say, void *ctx);

#endif
