// SPDX-License-Identifier: Apache-2.0
#include "feature.h"

#include "request_limit.h"
#include "state/tenants.h"

static int admit_images(const struct sched *s, const Orlop__App *app, char *const *only,
                        size_t n_only, struct err *why) {
    (void) s;
    return tenants_pin(app, only, n_only, why);
}

static void view_task(const struct task *t, Orlop__TaskSpec *out) {
    const Orlop__Tenant *tenant = tenants_find(t->service->app->state, t->spec->app->tenant);
    if (!tenant) return;
    out->device_bytes = tenant->device_bytes;
    out->disk_bytes = tenant->disk_bytes;
    out->cpuset = tenant->cpuset;
}

static const struct method_binding methods[] = {
    {ORLOP__METHOD__TENANT_SET, .entry = ORLOP__ENTRY__WHAT_TENANT_SET},
    {ORLOP__METHOD__TENANT_REMOVE, .entry = ORLOP__ENTRY__WHAT_TENANT_REMOVE},
    {ORLOP__METHOD__TENANT_LIST, .handler = api__tenant_list},
    {0},
};

const struct feature tenants_feature = {
    .methods = methods,
    .fini = request_limit_fini,
    .admit_request = request_limit_admit,
    .admit_images = admit_images,
    .prepare_app = tenants_isolate,
    .view_task = view_task,
};
