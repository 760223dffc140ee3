// SPDX-License-Identifier: Apache-2.0
/* Exit code 0: KVM runs a kernel here. A /dev/kvm that can be opened does not say so, and a guest on a useless one never boots. */
#include <stdio.h>

#include "runtime/vm/kvm.h"

int main(void) {
    struct err err = {0};
    if (vm_check_kvm_works(&err) == 0) return 0;
    puts(err.text);
    return 1;
}
