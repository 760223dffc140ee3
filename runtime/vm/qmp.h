// SPDX-License-Identifier: Apache-2.0
/* runtime/vm/qmp.h - what QEMU says on its monitor: JSON, a line each.
 *
 * Role     QEMU may have been taken over by its guest: a line is bounded before it is parsed, and what it
 *          says decides nothing beyond its own machine.
 * See      docs/interop/qmp-spec.rst of QEMU
 */
#ifndef ORLOP_VM_QMP_H
#define ORLOP_VM_QMP_H

#include "vmm.h"

/* Of struct vmm_ops. */
int qmp_hear(struct vmm_monitor *m, struct err *err);
int qmp_await(struct vmm_monitor *m, struct err *err);
int qmp_save(struct vmm_monitor *m, const struct vmm_save *how, struct err *err);
int qmp_load(struct vmm_monitor *m, int in, struct err *err);
int qmp_go_on(struct vmm_monitor *m, struct err *err);

/* One line, without its end. 0; -EPROTO. */
must_use int qmp_take_line(struct vmm_monitor *m, const char *line, size_t n, struct err *err);

#endif
