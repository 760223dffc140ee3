// SPDX-License-Identifier: Apache-2.0
/* runtime/criu/texts.h - what is read off mount tables and CRIU's log. Pure.
 *
 * Thread   [any].
 */
#ifndef ORLOP_CRIU_TEXTS_H
#define ORLOP_CRIU_TEXTS_H

#include "runtime/base/err.h"
#include "runtime/base/str.h"

/* The targets of those mounts of a CONTAINER that come from outside, but for its root: all that are not the kernel's view of it,
 * or a tmpfs which the HOST has not. Both are /proc/PID/mountinfo; the first is cut into pieces. */
must_use int texts_outside(char *container, const char *host, struct strv *ret, struct err *err);

/* The first error in LOG that CRIU does not get over, printable; "": none. The later ones only say that it gives up. LOG is cut into
 * pieces. */
void texts_cause(char *log, char *ret, size_t size);

#endif
