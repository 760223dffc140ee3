// SPDX-License-Identifier: Apache-2.0
/* The scheduler rejects a tenant's app for its first problem. This lists the others, so that one edit is enough. */
#ifndef ORLOP_CLI_OPERATIONS_UP_TENANT_PROBLEMS_H
#define ORLOP_CLI_OPERATIONS_UP_TENANT_PROBLEMS_H

#include "app_images.h"

/* Call after APP has failed to deploy. Prints nothing unless the caller acts for a tenant, and there are several. */
void tenant_problems_print(const struct app_images *how, const Orlop__App *app);

#endif
