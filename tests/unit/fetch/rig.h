// SPDX-License-Identifier: Apache-2.0
/* A line to a registry that server.h plays by a script. */
#ifndef TEST_RIG_H
#define TEST_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "runtime/fetch/registry.h"
#include "server.h"

#define JSON "200 OK\r\nContent-Type: application/json\r\n"
#define OK "200 OK\r\nContent-Type: application/octet-stream\r\n"
#define HEX64 "0123456789012345678901234567890123456789012345678901234567890123"
#define CONFIG                                                                                     \
    "{\"mediaType\":\"application/vnd.oci.image.config.v1+json\",\"digest\":\"sha256:" HEX64       \
    "\",\"size\":2}"
#define LAYER                                                                                      \
    "{\"mediaType\":\"application/vnd.oci.image.layer.v1.tar\",\"digest\":\"sha256:" HEX64         \
    "\",\"size\":3}"
#define MANIFEST "{\"schemaVersion\":2,\"config\":" CONFIG ",\"layers\":[" LAYER "]}"
#define CHALLENGE                                                                                  \
    "401 Unauthorized\r\nWww-Authenticate: Negotiate\r\nWww-Authenticate: BASIC realm=\"x\", "     \
    "bearer realm=\"http://@/token\",service=\"a b\",scope=\"*\"\r\n"

struct rig {
    struct server server;
    struct fetch_image image;
    struct registry registry;
    struct registry_conn line;
    struct err err;
    int fd; /* what is written */
};

void rig_start(struct rig *r, const struct reply *script);
void rig_end(struct rig *r);

#endif
