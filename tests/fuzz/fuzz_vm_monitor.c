// SPDX-License-Identifier: Apache-2.0
/* What QEMU, which its guest may have taken over, says to orlop-vm: on its monitor, and on the console. */
#include <fcntl.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/str.h"
#include "runtime/vm/qmp.h"
#include "runtime/vm/tail.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n) {
    static int null = -1;
    const char *text = (const char *) data;
    if (null < 0) null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    struct vmm_monitor m = {.fd = null};
    if (qmp_handle_line(&m, text, n, NULL) == 0) ensure(strlen(m.text) < sizeof m.text);

    struct tail t = {.n = 0};
    char line[ERR_TEXT_MAX];
    tail_add(&t, text, n / 2);
    tail_add(&t, text + n / 2, n - n / 2);
    ensure(t.n == (n < TAIL_BYTES ? n : TAIL_BYTES));
    tail_panic_or_last_line(&t, line);
    ensure(str_is_utf8(line, strlen(line)));
    return 0;
}
