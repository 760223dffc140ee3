// SPDX-License-Identifier: Apache-2.0
/* Generates and replaces the machine-id(5) of a root file system. Blocks; the caller needs exclusive use of ROOT. */
#ifndef ORLOP_RUNTIME_LINUX_MACHINE_ID_H
#define ORLOP_RUNTIME_LINUX_MACHINE_ID_H

#include "proto/base/err.h"

enum { MACHINE_ID_DIGITS = 32 };

must_use int machine_id_make(char ret[static MACHINE_ID_DIGITS + 1]);
/* Durably replaces the ID in /etc/machine-id and /var/lib/dbus/machine-id, where one exists. */
must_use int machine_id_replace(int root, const char *id, struct err *err);

#endif
