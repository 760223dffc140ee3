// SPDX-License-Identifier: Apache-2.0
/* tests/lib/made.h - a state with nodes and apps, made by entries and without a trace. */
#ifndef ORLOP_TEST_MADE_H
#define ORLOP_TEST_MADE_H

#include "scheduler/state/state.h"

enum { MADE_ENTRIES_MAX = 1024 };

/* BODY: the entry's message. Aborts when it is refused. */
void made_apply(struct state *s, Orlop__Entry__WhatCase what, void *body);
/* -errno of the first that was refused, and why. */
must_use int made_apply_all(struct state *s, Orlop__Entry **entries, size_t n, struct err *why);
Orlop__RequestId *made_request(void); /* another one each time */

/* INV reports N GPUs, at most 8. */
void made_gpus(Orlop__Inventory *inv, size_t n);
/* Up. LABELS: "key=value", N of them. */
void made_node(struct state *s, const char *name, const Orlop__Inventory *inv,
               const char *const *labels, size_t n);
void made_labels(struct state *s, const char *node, const char *const *labels, size_t n);
/* PERCENT: of processors and memory that may be reserved; 0: as it is. */
void made_placing(struct state *s, bool pack, uint32_t percent);
/* LINES: manifest_text.h */
void made_app(struct state *s, const char *name, const char *const *lines, size_t n);

#endif
