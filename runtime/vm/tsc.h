// SPDX-License-Identifier: Apache-2.0
/* Measures the frequency of the host's time stamp counter. */
#ifndef ORLOP_VM_TSC_H
#define ORLOP_VM_TSC_H

/* Takes 20 ms. */
unsigned tsc_khz(void);

#endif
