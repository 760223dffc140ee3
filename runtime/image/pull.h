// SPDX-License-Identifier: Apache-2.0
/* The state of one pull, shared by pull.c and pull_blob.c. Used only on the caller's thread. */
#ifndef ORLOP_IMAGE_PULL_H
#define ORLOP_IMAGE_PULL_H

#include "runtime/image/fetcher.h"
#include "runtime/image/partial.h"
#include "runtime/image/platform.h"
#include "runtime/image/process.h"

enum pull_kind {
    PULL_CONFIG,
    PULL_LAYER,
    PULL_DOCUMENT, /* an index or manifest of another platform */
    PULL_KEPT,     /* a blob of another platform, stored unopened */
};

struct pull_blob {
    enum pull_kind kind;
    char hex[IMAGE_HEX_MAX], diff[IMAGE_HEX_MAX]; /* diff "": no layer, or not known yet */
    uint64_t size;
    char type[128]; /* of a document */
    enum image_layer_state state;
    bool new;              /* downloaded, not yet verified */
    int part;              /* the partial download's descriptor, while LOADING */
    struct helper process; /* while UNPACKING */
};

struct pull {
    struct image_store *store;
    const struct image_pull_request *request;
    struct image_stage stage;
    struct helper fetcher;
    char source[IMAGE_SOURCE_MAX];
    struct pull_blob *blobs;
    size_t n, cap;
    bool configured; /* the config is parsed, so the diff IDs are known */
    struct image_manifest manifest;
    struct image_platform platform;
    unsigned processes_max;
    struct strv own_layers; /* layers that the tenant may reuse */
    uint64_t room;          /* bytes of tenant quota left for this image; 0: unlimited */
    int64_t heard_ms;       /* time of the fetcher's last message */
};

/* Adds D to the pull unless present. -EFBIG if a limit is exceeded. */
must_use int pull__add_blob(struct pull *p, const struct image_descriptor *d, enum pull_kind kind,
                            struct err *err);
/* True if the pull may reuse the store's layer DIFF, or blob B if DIFF is "". */
bool pull__may_reuse_stored_blob(const struct pull *p, const struct pull_blob *b, const char *diff);
/* Checks that the remaining blobs fit on the disk. */
must_use int pull__check_space(const struct pull *p, struct err *err);

/* Charges BYTES to the tenant's quota. -EDQUOT. */
must_use int pull__charge_tenant_quota(struct pull *p, uint64_t bytes, struct err *err);

/* Advances B as far as possible without blocking. */
must_use int pull__advance_blob(struct pull *p, struct pull_blob *b, struct err *err);
/* Handles a message from B's unpacker. */
must_use int pull__finish_unpack(struct pull *p, struct pull_blob *b, struct err *err);
/* Handles the end of B's download. */
must_use int pull__finish_download(struct pull *p, struct pull_blob *b, struct err *err);
/* Cancels B. KEEP preserves its partial download. */
void pull__abort_blob(struct pull *p, struct pull_blob *b, bool keep);
struct image_part pull__partial_download_key(const struct pull *p, const struct pull_blob *b);
void pull__report_layer_progress(const struct pull *p, const struct pull_blob *b, uint64_t bytes);

#endif
