// SPDX-License-Identifier: Apache-2.0
/* A builder's socket to its client (build.proto). One thread reads frames; a second one sends the output. */
#ifndef ORLOP_CLI_BUILD_BUILDER_CHANNEL_H
#define ORLOP_CLI_BUILD_BUILDER_CHANNEL_H

#include "build.pb-c.h"
#include "proto/codec/arena.h"
#include "proto/platform/helper.h"

enum { BUILDER_CHANNEL = HELPER_CONTROL };

/* From now on, the standard output and error go to the client. With EXIT_AT_HANGUP, the process ends with the connection. */
must_use int builder_channel_open(bool exit_at_hangup);
/* Sends the rest of the output, and then the result. DIGEST is ignored after a failure. */
void builder_channel_close(int exit_code, char *digest);
/* Makes TEXT the result's error. Otherwise that is the first that cli_fail has printed. */
void builder_channel_set_error(const char *text);

must_use int builder_channel_send(const Orlop__BuildFrame *f);
/* Reads from FD. Returns NULL if the next frame is missing, malformed or not of the EXPECTED kind. */
const Orlop__BuildFrame *builder_channel_receive(int fd, struct arena *a,
                                                 Orlop__BuildFrame__WhatCase expected);
/* As mirror_source.request. */
must_use int builder_channel_request_objects(void *ctx, const uint8_t *hashes, size_t n);

#endif
