// SPDX-License-Identifier: Apache-2.0
#include "renew.h"

#include <errno.h>
#include <sys/random.h>

#include "proto/base/clock.h"
#include "proto/base/str.h"
#include "runtime/linux/machine_id.h"

enum { ENTROPY = 64 };

int renew_set_time_entropy_and_id(Orlop__GuestRenew *r, struct err *err) {
    static uint8_t entropy[ENTROPY];
    static char id[MACHINE_ID_DIGITS + 1];
    if (getrandom(entropy, sizeof entropy, 0) != sizeof entropy)
        return err_set(err, -EIO, "cannot generate random bytes for the guest");
    r->unix_ns = clock_unix_ns();
    r->entropy = (ProtobufCBinaryData){ENTROPY, entropy};
    if (!str_empty(r->machine_id)) return 0;
    if (machine_id_make(id) < 0)
        return err_set(err, -EIO, "cannot generate random bytes for the guest");
    r->machine_id = id;
    return 0;
}
