// SPDX-License-Identifier: Apache-2.0
/* Makes a validated manifest the one that an app runs: its networks, services and virtual IPs. What that means for the
 * updates of its services is up to the caller. */
#ifndef ORLOP_SCHEDULER_STATE_APPLY_INSTALL_H
#define ORLOP_SCHEDULER_STATE_APPLY_INSTALL_H

#include "scheduler/state/state.h"

struct service_change {
    struct service *svc;
    struct spec *old;               /* the manifest that ran before; NULL for a new app */
    const struct spec_service *def; /* NULL: it is removed */
    bool fresh;                     /* it is added */
    bool edited;                    /* DEF needs other containers than OLD */
    bool forced;                    /* the request recreates it */
};

struct install {
    const Orlop__AppApplyRequest *request; /* may be NULL */
    bool keeps_stopped;  /* a new replica count does not start a stopped service */
    bool keeps_networks; /* the manifest's networks were not checked, so none is created */
    /* Optional; called when app.spec has replaced OLD. */
    int (*replaced)(struct app *a, struct spec *old);
    /* Called for each service. 1: its containers start again, with those that depend on it by `restart: true`. */
    int (*switch_service)(const struct install *how, const struct service_change *change);
    const void *ctx;
};

/* For a new app, P is app.spec already. -ENOMEM. */
must_use int install_manifest(struct app *a, struct spec *p, const struct install *how);

#endif
