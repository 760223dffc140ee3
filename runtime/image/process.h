// SPDX-License-Identifier: Apache-2.0
/* The agent's handle on an orlop-import process (worker.h), which dies with the thread that started it. */
#ifndef ORLOP_IMAGE_PROCESS_H
#define ORLOP_IMAGE_PROCESS_H

#include "runtime/image/stage.h"
#include "runtime/image/worker.h"

/* IN: its standard input. */
must_use int image__import_helper_start(struct image_stage *g, const char *verb, const char *what,
                                        int in, struct helper *ret, struct err *err);
/* 1: a message. 0: it has hung up, and image__import_helper_stop says how it ended. */
must_use int image__import_helper_recv(const struct helper *p, struct image_worker_message *ret);
/* Ends the process. A negative R overrides its status; DONE means that R is its reported result. */
int image__import_helper_stop(struct helper *p, int r, bool done, struct err *err);

#endif
