// SPDX-License-Identifier: Apache-2.0
/* Admission of the certificates that users supply. Never call it from apply: the result depends on the clock and on the
 * version of OpenSSL. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_STATE_GIVEN_CERTIFICATE_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_STATE_GIVEN_CERTIFICATE_H

#include "scheduler/state/state.h"

/* Checks the certificates of the new revision P. An unreadable one is always refused. An expired or
 * incomplete one is refused only if it would replace a working one, so that it blocks no other change or restore. */
must_use int given_certificate_admit(const struct state *s, const struct spec *p, struct err *why);

#endif
