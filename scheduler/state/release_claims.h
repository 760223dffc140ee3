// SPDX-License-Identifier: Apache-2.0
/* The manifests whose ports, routes, volumes, secrets, images and quota an app holds, because it runs them or may run
 * them after the decision on its candidate. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_CLAIMS_H
#define ORLOP_SCHEDULER_STATE_RELEASE_CLAIMS_H

#include "state.h"

/* Index 0 is app.spec. NULL: there are no more. */
static inline const struct spec *release_claim(const struct app *a, size_t index) {
    const struct releases *r = &a->release;
    if (index == 0) return a->spec;
    if (r->candidate && index == 1) return r->accepted;
    if (r->candidate && index == 2 && r->newest != a->spec) return r->newest;
    return NULL;
}

#endif
