// SPDX-License-Identifier: Apache-2.0
/* The protocol between the agent and orlop-fetch (same build), over SOCK_SEQPACKET on descriptor 3. The agent sends
 * a fetch_image with a file for the manifest and receives FOUND. It then sends a fetch_blob with a partial file for
 * each blob, and receives BYTES updates and LOADED. FAILED or a disconnect ends the session. Credentials travel only
 * over this socket. */
#ifndef ORLOP_IMAGE_FETCH_PROTOCOL_H
#define ORLOP_IMAGE_FETCH_PROTOCOL_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/image_name.h"

enum {
    FETCH_AT_ONCE = 3,           /* concurrent blob transfers, as in Docker */
    FETCH_PROGRESS_MS = 200,     /* minimum interval of BYTES per blob */
    FETCH_SILENT_MS = 420000,    /* maximum interval between messages */
    FETCH_DOCUMENTS_MAX = 6,     /* nested indexes plus the manifest */
    FETCH_PARTS_MAX = 10000,     /* of an object in a bucket */
    FETCH_SECRET_MAX = 16 << 10, /* a login's user, password or token, with its NUL */
};

struct fetch_login { /* "": none */
    char user[FETCH_SECRET_MAX], password[FETCH_SECRET_MAX], token[FETCH_SECRET_MAX];
};

enum fetch_mode {
    FETCH_PULL,
    FETCH_PUSH, /* uploads; LOADED has 0 bytes for an existing blob, and the registry's digest for the manifest */
    FETCH_LOGIN, /* only checks the credentials; FOUND means accepted */
    FETCH_BUCKET, /* multipart upload to `url`; FOUND means started. Blobs are sequential parts; an empty one
                   * completes it */
};

struct fetch_image {
    enum fetch_mode mode;
    char registry[256], repository[256]; /* "docker.io", "library/nginx" */
    char tag[132];
    char hex[IMAGE_HEX_MAX];   /* wins over the tag; "": none */
    char known[IMAGE_HEX_MAX]; /* the tag's previous digest; if unchanged, FOUND has no documents */
    char platform[64];         /* "linux/arm64/v8"; "": this machine's */
    char from
        [256]; /* of a push: a repository of the same registry that has some of the blobs; "": none */
    char url[1024], region[64]; /* of FETCH_BUCKET; `registry` is its host */
    struct fetch_login login;
    bool foreign; /* tenant request: refuse addresses that only this node can reach */
};

struct fetch_blob {
    char hex[IMAGE_HEX_MAX];
    char type[128]; /* media type of a manifest or index, pushed after its references; "": a blob */
    uint64_t size;
    bool below; /* the manifest is referenced by an index, not by the tag */
};

enum fetch_kind {
    FETCH_FOUND =
        1, /* sizes of the indexes and manifest, concatenated in the file; none if the tag is unchanged */
    FETCH_BYTES,   /* hex, bytes: progress */
    FETCH_LOADED,  /* hex */
    FETCH_WAITING, /* err: the reason; "" when resumed */
    FETCH_FAILED,  /* err; hex: a corrupt blob to discard, or "" */
};

struct fetch_reply {
    enum fetch_kind kind;
    char hex[IMAGE_HEX_MAX];
    uint64_t bytes, sizes[FETCH_DOCUMENTS_MAX];
    struct err err;
};

#endif
