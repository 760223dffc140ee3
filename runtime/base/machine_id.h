// SPDX-License-Identifier: Apache-2.0
/* runtime/base/machine_id.h - the id by which systemd and D-Bus tell machines apart, in a root file system.
 *
 * Thread   [any]; blocks. Nobody else uses ROOT meanwhile.
 * See      machine-id(5); tests/unit/agent/test_fill.c
 */
#ifndef ORLOP_RUNTIME_BASE_MACHINE_ID_H
#define ORLOP_RUNTIME_BASE_MACHINE_ID_H

#include "runtime/base/err.h"

enum { MACHINE_ID_DIGITS = 32 };

must_use int machine_id_make(char ret[static MACHINE_ID_DIGITS + 1]);
/* ID takes the place of the one in /etc/machine-id and in /var/lib/dbus/machine-id, durably. Where there is none, nothing is written. */
must_use int machine_id_replace(int root, const char *id, struct err *err);

#endif
