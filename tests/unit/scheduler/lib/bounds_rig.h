// SPDX-License-Identifier: Apache-2.0
/* One state, entries for it, and an app that is as large as a test wants. */
#ifndef TEST_BOUNDS_RIG_H
#define TEST_BOUNDS_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "scheduler/state/state.h"

extern struct state state;

enum { CONFIGS = 2, NETWORKS = 32, LINKS = 1000 };

/* One service, whose each task has 1,000 KiB of configs, and which has so many links in each network. */
struct large {
    Orlop__App app;
    Orlop__Service web, *services;
    Orlop__Content configs[CONFIGS], *list[CONFIGS];
    Orlop__ContentUse uses[CONFIGS], *use_list[CONFIGS];
    Orlop__KeyValue links[LINKS], *link_list[LINKS];
    Orlop__Network networks[NETWORKS], *network_list[NETWORKS];
    Orlop__ServiceNetwork joined[NETWORKS], *joined_list[NETWORKS];
    char names[NETWORKS][32];
};

int setup(void **unused);
int teardown(void **unused);
/* What becomes of it; the scheduler goes on in any case. */
struct err apply_one(Orlop__Entry__WhatCase what, void *body);
Orlop__RequestId request(void);
void make_large(struct large *l, const char *name, uint32_t replicas, size_t configs);
void add_links(struct large *l, size_t networks, const char *target);
int admit(const struct large *l, struct err *why);
void take_in(struct large *l);
void make_tenant(const char *name);

#endif
