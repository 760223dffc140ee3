// SPDX-License-Identifier: Apache-2.0
/* A client for the QEMU Machine Protocol (docs/interop/qmp-spec.rst). QEMU is untrusted: lines are limited in size
 * before parsing, and affect only that VM. */
#ifndef ORLOP_VM_QMP_H
#define ORLOP_VM_QMP_H

#include "vmm.h"

/* These implement struct vmm_ops. */
int qmp_receive(struct vmm_monitor *m, struct err *err);
int qmp_wait_for_greeting(struct vmm_monitor *m, struct err *err);
int qmp_save(struct vmm_monitor *m, const struct vmm_save *how, struct err *err);
int qmp_load(struct vmm_monitor *m, int in, struct err *err); /* SIGPIPE must be blocked */
int qmp_resume(struct vmm_monitor *m, struct err *err);

/* One line, without its end. 0; -EPROTO. */
must_use int qmp_handle_line(struct vmm_monitor *m, const char *line, size_t n, struct err *err);

#endif
