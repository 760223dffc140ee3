// SPDX-License-Identifier: Apache-2.0
/* Tracks an incoming image so that other nodes can read its spool file while it downloads, which pipelines
 * distribution through the cluster.
 * Event loop only, except incoming_set_staging_dir. Holds a descriptor of the staging area until the last reader is done. */
#ifndef ORLOP_AGENT_IMAGES_INCOMING_H
#define ORLOP_AGENT_IMAGES_INCOMING_H

#include <stdatomic.h>

#include "agent/images/omissions.h"
#include "proto/base/list.h"
#include "runtime/image/image.h"

struct arrival {
    struct list link;
    char digest[IMAGE_DIGEST_MAX];
    atomic_int stage; /* descriptor of the staging directory; -1: not created yet */
    uint64_t bytes;   /* received so far */
    bool whole;       /* all bytes were received */
    bool over;        /* the import succeeded or failed */
    unsigned refs;
    bool is_planned;                 /* the next two are final; no data arrives before that */
    struct image_export_blobs blobs; /* as its source has listed them; may be empty */
    struct omissions omitted;        /* what the spool file lacks */
};

/* The import releases it with incoming_end_download. Returns NULL when out of memory. */
must_use struct arrival *incoming_new(struct list *all, const char *digest);
void incoming_set_staging_dir(struct arrival *v, int stage); /* [import thread] */
void incoming_end_download(struct arrival *v);

struct arrival *incoming_find(struct list *all, const char *digest); /* NULL if not downloading */
void incoming_unref(struct arrival *v);                              /* NULL allowed */
/* Returns a descriptor of the spool file. -EAGAIN: no data yet. */
must_use int incoming_open_spool_file(struct arrival *v);
/* Explains an EOF after AT bytes of the spool file. 1: complete; 0: more data will follow; -EPIPE: the download failed. */
must_use int incoming_is_complete_at(const struct arrival *v, uint64_t at);

#endif
