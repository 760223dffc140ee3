// SPDX-License-Identifier: Apache-2.0
/* Tests KVM by running a tiny guest, in a few milliseconds. With nested virtualization, /dev/kvm can exist yet fail
 * on instructions that every kernel uses. */
#ifndef ORLOP_VM_KVM_H
#define ORLOP_VM_KVM_H

#include "proto/base/err.h"

/* Loads this processor's KVM module, unless it is blacklisted. At boot, udev may not have done so yet. */
void vm_load_kvm_module(void);

/* 0: it can. -ENOENT, -EACCES, -ENOTSUP: ERR says why not. */
must_use int vm_check_kvm_works(struct err *err);

#endif
