// SPDX-License-Identifier: Apache-2.0
/* A state with tenants, and updates that fail. */
#ifndef TEST_CRAFTED_RIG_H
#define TEST_CRAFTED_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tenancy.h"

int setup(void **state);
/* As the API does it. */
struct err ask(struct fixture *f, Orlop__Entry__WhatCase what, void *request);
/* The update of acme's web to what S says has failed, and is paused. */
void fail_update(struct fixture *f, struct shop *s, const char *why);
void publish_8080(struct shop *s, bool host);

#endif
