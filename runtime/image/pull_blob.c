// SPDX-License-Identifier: Apache-2.0
/* The states of a blob during a pull:
 *
 *   WAITING --> LOADING --> LOADED --> UNPACKING --> DONE
 *      |                      ^ |
 *      +-- the store has it --+ +-- and it is unpacked --> WAS_HERE
 *
 * The config goes directly from LOADED to DONE, which provides the layers' diff IDs. So do the
 * blobs of other platforms; a manifest among them queues the blobs that it lists. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/image/json.h"
#include "runtime/image/platform.h"
#include "runtime/image/pull.h"

void pull__report_layer_progress(const struct pull *p, const struct pull_blob *b, uint64_t bytes) {
    struct image_pull_event n = {.layer = {.state = b->state, .bytes = bytes, .total = b->size}};
    bool shown = b->kind == PULL_LAYER || b->kind == PULL_KEPT; /* progress shows only layers */
    if (!shown || !p->request->say) return;
    (void) snprintf(n.layer.id, sizeof n.layer.id, "%.12s", b->hex);
    p->request->say(p->request->ctx, &n);
}

struct image_part pull__partial_download_key(const struct pull *p, const struct pull_blob *b) {
    return (struct image_part){.hex = b->hex, .source = p->source};
}

static void set_state(struct pull *p, struct pull_blob *b, enum image_layer_state state) {
    b->state = state;
    pull__report_layer_progress(p, b, state == IMAGE_LAYER_LOADING ? 0 : b->size);
}

static unsigned count_in_state(const struct pull *p, enum image_layer_state state) {
    unsigned n = 0;
    for (size_t i = 0; i < p->n; i++) n += p->blobs[i].state == state;
    return n;
}

/* --- loading --------------------------------------------------------------------------------- */

/* Checks only JSON blobs. Layers are verified when they are unpacked. */
static bool stored_json_blob_is_damaged(const struct pull *p, const struct pull_blob *b) {
    auto_free char *text = NULL;
    size_t n;
    bool read = b->kind == PULL_CONFIG || b->kind == PULL_DOCUMENT;
    return read && image__store_read(p->store, b->hex, &text, &n, NULL) < 0;
}

/* Knowing a digest must not grant access: a tenant reuses only its own layers, and downloads the
 * rest from its registry. Other pulls may run on a tenant's behalf, so they reuse no private
 * blobs. */
bool pull__may_reuse_stored_blob(const struct pull *p, const struct pull_blob *b,
                                 const char *diff) {
    char pair[2 * IMAGE_HEX_MAX];
    (void) snprintf(pair, sizeof pair, "%s/%s", b->hex, diff);
    for (size_t i = 0; i < p->own_layers.n; i++)
        if (str_starts(p->own_layers.v[i], pair)) return true;
    if (p->request->share.tenant) return false;
    return *diff ? !image__is_private(p->store->layers, diff)
                 : !image__is_private(p->store->blobs, b->hex);
}

/* Also links the blob into the stage, which protects it from garbage collection. */
static bool link_stored_blob_into_stage(struct pull *p, const struct pull_blob *b) {
    if (!pull__may_reuse_stored_blob(p, b, "")) return false;
    auto_fd int fd = openat(p->store->blobs, b->hex, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;
    return fd >= 0 && fstat(fd, &st) == 0 && (uint64_t) st.st_size == b->size &&
           !stored_json_blob_is_damaged(p, b) && image__stage_link(&p->stage, fd, b->hex) == 0;
}

/* The file is hard-linked into a stage or the store, so it must never be written again. It is
 * discarded if its size is wrong. */
static int reuse_linked_file(struct pull *p, struct pull_blob *b, uint64_t size, struct err *err) {
    if (size == b->size) return pull__finish_download(p, b, err);
    image__partial_release(p->store, pull__partial_download_key(p, b), &b->part, false);
    return 0;
}

static int start_download(struct pull *p, struct pull_blob *b, struct err *err) {
    if (count_in_state(p, IMAGE_LAYER_LOADING) >= FETCH_AT_ONCE) return 0;
    int r = image__partial_acquire(p->store, pull__partial_download_key(p, b), &b->part, err);
    if (r == -EBUSY) return 0; /* another pull is downloading it */
    if (r < 0) return r;
    if (link_stored_blob_into_stage(p, b)) { /* another pull has just stored it */
        image__partial_release(p->store, pull__partial_download_key(p, b), &b->part, false);
        set_state(p, b, IMAGE_LAYER_LOADED);
        return 0;
    }
    struct stat st;
    b->new = true;
    if (fstat(b->part, &st) < 0) return err_set(err, -errno, "cannot stat a layer");
    if (st.st_nlink > 1) return reuse_linked_file(p, b, (uint64_t) st.st_size, err);
    if (count_in_state(p, IMAGE_LAYER_LOADING) == 0)
        p->heard_ms = clock_mono_ms(); /* the fetcher was idle until now */
    set_state(p, b, IMAGE_LAYER_LOADING);
    struct fetch_blob order = {.size = b->size};
    memcpy(order.hex, b->hex, sizeof order.hex);
    memcpy(order.type, b->type, sizeof order.type);
    return image__fetcher_request_transfer(&p->fetcher, &order, b->part, err);
}

int pull__finish_download(struct pull *p, struct pull_blob *b, struct err *err) {
    struct stat st;
    if (fstat(b->part, &st) < 0) return err_set(err, -errno, "cannot stat a layer");
    if ((uint64_t) st.st_size != b->size)
        return err_say(err, -EBADMSG, "layer sha256:%.12s does not match its declared size",
                       b->hex);
    int r = image__stage_link(&p->stage, b->part, b->hex);
    if (r < 0) return err_set(err, r, "cannot store a layer");
    image__partial_release(p->store, pull__partial_download_key(p, b), &b->part, true);
    set_state(p, b, IMAGE_LAYER_LOADED);
    return 0;
}

/* --- the config ------------------------------------------------------------------------------ */

static int check_config(const struct pull *p, const struct image_config_doc *c, struct err *err) {
    int r = image__platform_check(&p->platform, c->os, c->arch, -ENOEXEC, err);
    if (r < 0) return r;
    if (c->diff_ids.n != p->manifest.n_layers)
        return err_set(err, -EINVAL, "the manifest has %zu layers, the config %zu",
                       p->manifest.n_layers, c->diff_ids.n);
    return 0;
}

/* A blob that is listed twice must have the same diff ID both times. An unverified diff ID would
 * give the image access to any layer in the store. */
static int assign_layer_diff_ids(struct pull *p, const struct image_config_doc *c,
                                 struct err *err) {
    for (size_t i = 0; i < p->manifest.n_layers; i++) {
        const char *diff = c->diff_ids.v[i] + sizeof "sha256:" - 1;
        struct pull_blob *b = p->blobs;
        while (!str_eq(b->hex, p->manifest.layers[i].hex)) b++; /* list_blobs has added all */
        if (b->kind != PULL_LAYER || (*b->diff && !str_eq(b->diff, diff)))
            return err_say(err, -EBADMSG, "blob sha256:%.12s has conflicting descriptors", b->hex);
        (void) snprintf(b->diff, sizeof b->diff, "%s", diff);
    }
    p->configured = true;
    return 0;
}

/* The caller frees *RET. */
static int read_verified(struct pull *p, const struct pull_blob *b, const char *what, char **ret,
                         struct err *err) {
    auto_free char *text = mem_alloc(b->size + 1);
    char hex[IMAGE_HEX_MAX];
    auto_fd int fd = image__stage_blob(&p->stage, b->hex);
    if (!text || fd < 0) return err_set(err, fd < 0 ? fd : -ENOMEM, "cannot read the %s", what);
    ssize_t n = fd_read_full(fd, text, (size_t) b->size);
    int r = n < 0 ? (int) n : image__hash_bytes(text, (size_t) n, hex);
    if (r < 0) return err_set(err, r, "cannot read the %s", what);
    if (!str_eq(hex, b->hex))
        return err_say(err, -EBADMSG, "the %s does not match its digest", what);
    *ret = steal_ptr(&text);
    return 0;
}

static int read_config(struct pull *p, struct pull_blob *b, struct err *err) {
    auto_free char *text = NULL;
    struct image_config_doc c = {0};
    int r = read_verified(p, b, "image's config", &text, err);
    if (r < 0) return r;
    if (p->request->share.tenant) r = image__json_admit(text, b->size, "config", err);
    if (r == 0) r = image__config_parse(text, b->size, "image config", &c, err);
    if (r == 0) r = check_config(p, &c, err);
    if (r == 0) r = assign_layer_diff_ids(p, &c, err);
    if (r == 0) set_state(p, b, IMAGE_LAYER_DONE);
    image__config_doc_fini(&c);
    return r;
}

/* --- other platforms ------------------------------------------------------------------------- */

/* Invalidates B, because pull__add_blob() may move the array. */
static int queue_blobs_of_document(struct pull *p, struct pull_blob *b, struct err *err) {
    auto_free char *text = NULL;
    struct image_document d = {0};
    int r = read_verified(p, b, "manifest for another platform", &text, err);
    if (r == 0) r = image__document_parse(text, b->size, "manifest", &d, err);
    if (r < 0) return r;
    set_state(p, b, IMAGE_LAYER_DONE);
    enum pull_kind kind = d.is_index ? PULL_DOCUMENT : PULL_KEPT;
    for (size_t i = 0; r == 0 && i < d.n; i++) r = pull__add_blob(p, &d.v[i], kind, err);
    image__document_fini(&d);
    return r < 0 ? r : pull__check_space(p, err);
}

/* This blob is never unpacked, so its digest is verified here. */
static int verify_other_platform_blob(struct pull *p, struct pull_blob *b, struct err *err) {
    int r = b->new ? image__stage_check(&p->stage, b->hex) : 0;
    if (r < 0) return err_set(err, r, "layer sha256:%.12s", b->hex);
    set_state(p, b, b->new ? IMAGE_LAYER_DONE : IMAGE_LAYER_WAS_HERE);
    return 0;
}

/* --- unpacking ------------------------------------------------------------------------------- */

static bool is_unpacking(const struct pull *p, const char *diff) {
    for (size_t i = 0; i < p->n; i++)
        if (p->blobs[i].state == IMAGE_LAYER_UNPACKING && str_eq(p->blobs[i].diff, diff))
            return true;
    return false;
}

static int begin_unpack(struct pull *p, struct pull_blob *b, struct err *err) {
    char what[2 * IMAGE_HEX_MAX];
    if (!p->configured || is_unpacking(p, b->diff)) return 0;
    if (!b->new &&pull__may_reuse_stored_blob(p, b, b->diff) &&
        image__stage_has_layer(&p->stage, b->diff)) {
        set_state(p, b, IMAGE_LAYER_WAS_HERE);
        return 0;
    }
    if (count_in_state(p, IMAGE_LAYER_UNPACKING) >= p->processes_max) return 0;
    (void) snprintf(what, sizeof what, "%s/%s", b->hex, b->diff);
    int r = image__import_helper_start(&p->stage, "layer", what, STDIN_FILENO, &b->process, err);
    if (r == 0) set_state(p, b, IMAGE_LAYER_UNPACKING);
    return r;
}

/* A layer that another user pulled is charged too. The tenant's own layers are already charged. */
static uint64_t chargeable_layer_bytes(struct pull *p, const char *diff) {
    uint64_t staged = image__stage_layer_bytes(&p->stage, diff);
    if (staged) return staged;
    for (size_t i = 0; i < p->own_layers.n; i++)
        if (str_ends(p->own_layers.v[i], diff)) return 0;
    int fd = openat(p->store->layers, diff, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? 0 : image__tree_bytes(fd, IMAGE_ENTRY_BYTES);
}

int pull__finish_unpack(struct pull *p, struct pull_blob *b, struct err *err) {
    struct image_worker_message m;
    bool done = image__import_helper_recv(&b->process, &m) > 0;
    int r = done && m.err.code < 0 ? err_say(err, m.err.code, "%s", m.err.text) : 0;
    b->state = IMAGE_LAYER_LOADED; /* there is no process to stop any more */
    r = image__import_helper_stop(&b->process, r, done, err);
    if (p->room && r == -EDQUOT) r = pull__charge_tenant_quota(p, UINT64_MAX, err);
    if (p->room && r == 0)
        r = pull__charge_tenant_quota(p, chargeable_layer_bytes(p, b->diff), err);
    if (r < 0) return r;
    b->new = false;
    set_state(p, b, IMAGE_LAYER_DONE);
    return 0;
}

/* --------------------------------------------------------------------------------------------- */

static int process_downloaded(struct pull *p, struct pull_blob *b, struct err *err) {
    switch (b->kind) {
    case PULL_CONFIG:
        return read_config(p, b, err);
    case PULL_LAYER:
        return begin_unpack(p, b, err);
    case PULL_DOCUMENT:
        return queue_blobs_of_document(p, b, err);
    case PULL_KEPT:
        break;
    }
    return verify_other_platform_blob(p, b, err);
}

int pull__advance_blob(struct pull *p, struct pull_blob *b, struct err *err) {
    switch (b->state) {
    case IMAGE_LAYER_WAITING:
        if (!link_stored_blob_into_stage(p, b)) return start_download(p, b, err);
        b->state = IMAGE_LAYER_LOADED;
        return pull__advance_blob(p, b, err);
    case IMAGE_LAYER_LOADED:
        return process_downloaded(p, b, err);
    case IMAGE_LAYER_LOADING:
    case IMAGE_LAYER_UNPACKING:
    case IMAGE_LAYER_DONE:
    case IMAGE_LAYER_WAS_HERE:
        break;
    }
    return 0;
}

void pull__abort_blob(struct pull *p, struct pull_blob *b, bool keep) {
    if (b->part >= 0)
        image__partial_release(p->store, pull__partial_download_key(p, b), &b->part, keep);
    if (b->state == IMAGE_LAYER_UNPACKING)
        (void) image__import_helper_stop(&b->process, -ECANCELED, false, NULL);
    b->state = IMAGE_LAYER_WAITING;
}
