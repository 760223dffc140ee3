// SPDX-License-Identifier: Apache-2.0
/* The releases of an app. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_RELEASE_H
#define ORLOP_SCHEDULER_STATE_RELEASE_RELEASE_H

#include "scheduler/state/state.h"

/* The accepted release, to be run, saved or copied. Call spec_unpin(). NULL: out of memory. */
struct spec *release_pin_accepted(const struct app *a);

/* The manifests whose ports, routes, volumes, secrets and images A holds, because it runs them or may run them after the
 * decision on its candidate. Index 0 is app.spec. NULL: there are no more. */
const struct spec *release_claim(const struct app *a, size_t index);

/* Whether SVC has data if it runs DEF: it writes to a volume or host path, or has data in its containers. */
bool release_is_stateful(const struct service *svc, const Orlop__Service *def);

#endif
