// SPDX-License-Identifier: Apache-2.0
/* runtime/image/fetch_protocol.h - what the agent and its orlop-fetch say to each other.
 *
 * Way      descriptor 3 is a SOCK_SEQPACKET socket. The agent sends one fetch_image, with the descriptor of
 *          a file for the manifest, and gets FOUND; then a fetch_blob for each blob that it wants, with the
 *          descriptor of what is there of it, and gets BYTES now and then and LOADED at last. FAILED ends
 *          all of it. The agent hangs up when it has what it wants. Both are of one build.
 * Secrets  the login goes this way alone: no argument, no environment.
 */
#ifndef ORLOP_IMAGE_FETCH_PROTOCOL_H
#define ORLOP_IMAGE_FETCH_PROTOCOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "runtime/base/err.h"
#include "runtime/base/image_name.h"

enum {
    FETCH_CONTROL = 3,
    FETCH_AT_ONCE = 3,           /* blobs; as many as Docker takes */
    FETCH_SAYS_MS = 200,         /* BYTES of a blob come at most this often ... */
    FETCH_SILENT_MS = 420000,    /* ... and something comes at least this often */
    FETCH_DOCUMENTS_MAX = 6,     /* an index in an index ..., and a manifest */
    FETCH_PARTS_MAX = 10000,     /* of an object in a bucket */
    FETCH_SECRET_MAX = 16 << 10, /* a login's user, password or token, with its NUL */
};

struct fetch_login { /* "": none */
    char user[FETCH_SECRET_MAX], password[FETCH_SECRET_MAX], token[FETCH_SECRET_MAX];
};

enum fetch_mode {
    FETCH_PULL,
    FETCH_PUSH, /* the manifest and the blobs are read: each LOADED is there now, with 0 bytes if it was before;
                   the manifest's has the digest that it got there */
    FETCH_LOGIN,  /* FOUND: the registry takes the login. That is all */
    FETCH_BUCKET, /* an object goes to `url`. FOUND: it has begun. Blobs are its parts, one after the other; one of no size completes it */
};

struct fetch_image {
    enum fetch_mode mode;
    char registry[256], repository[256]; /* "docker.io", "library/nginx" */
    char tag[132];
    char hex[IMAGE_HEX_MAX]; /* wins over the tag; "": none */
    char known
        [IMAGE_HEX_MAX]; /* what the tag meant last time: if it still does, FOUND says just that */
    char platform[64];   /* "linux/arm64/v8"; "": this machine's */
    char from
        [256]; /* of a push: a repository of the same registry that has some of the blobs; "": none */
    char url[1024], region[64]; /* of FETCH_BUCKET; `registry` is its host */
    struct fetch_login login;
    bool foreign; /* for a tenant: not by what only this machine reaches, whoever is named */
};

struct fetch_blob {
    char hex[IMAGE_HEX_MAX];
    char type[128]; /* of a manifest or index, which is pushed behind what it names; "": a blob */
    uint64_t size;
    bool below; /* of such a one: an index names it, not the tag */
};

enum fetch_kind {
    FETCH_FOUND =
        1, /* the documents on the way to the manifest, one behind the other in its file: sizes.
                        None: the tag means what was known */
    FETCH_BYTES,   /* hex, bytes: so many are there */
    FETCH_LOADED,  /* hex */
    FETCH_WAITING, /* err: why, a sentence; "": it goes on */
    FETCH_FAILED,  /* err; hex: "", or the blob that is not as it should be and has to go */
};

struct fetch_answer {
    enum fetch_kind kind;
    char hex[IMAGE_HEX_MAX];
    uint64_t bytes, sizes[FETCH_DOCUMENTS_MAX];
    struct err err;
};

/* One message with a descriptor, FD -1: without. Waits for room. */
must_use int fetch_send(int control, const void *m, size_t n, int fd);
/* A message of exactly N bytes; *ret_fd is -1 when none came with it. 0: the other one has hung up. */
must_use int fetch_receive(int control, void *m, size_t n, int *ret_fd);

#endif
