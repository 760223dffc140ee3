// SPDX-License-Identifier: Apache-2.0
/* A blob of a pull, on its way:
 *
 *   WAITING --> LOADING --> LOADED --> UNPACKING --> DONE
 *      |                      ^ |
 *      +-- the store has it --+ +-- and it is unpacked --> WAS_HERE
 *
 * The config ends with LOADED -> DONE: then the layers' diff ids are known. So does what is for other machines; a manifest
 * among that brings what it names. */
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

void pull__report(const struct pull *p, const struct pull_blob *b, uint64_t bytes) {
    struct image_pull_event n = {.layer = {.state = b->state, .bytes = bytes, .total = b->size}};
    bool shown =
        b->kind == PULL_LAYER || b->kind == PULL_KEPT; /* the others are nothing to people */
    if (!shown || !p->request->say) return;
    (void) snprintf(n.layer.id, sizeof n.layer.id, "%.12s", b->hex);
    p->request->say(p->request->ctx, &n);
}

struct image_part pull__part(const struct pull *p, const struct pull_blob *b) {
    return (struct image_part){.hex = b->hex, .source = p->source};
}

static void become(struct pull *p, struct pull_blob *b, enum image_layer_state state) {
    b->state = state;
    pull__report(p, b, state == IMAGE_LAYER_LOADING ? 0 : b->size);
}

static unsigned count(const struct pull *p, enum image_layer_state state) {
    unsigned n = 0;
    for (size_t i = 0; i < p->n; i++) n += p->blobs[i].state == state;
    return n;
}

/* --- loading --------------------------------------------------------------------------------- */

/* Of layers, whoever unpacks them finds out. */
static bool is_damaged(const struct pull *p, const struct pull_blob *b) {
    auto_free char *text = NULL;
    size_t n;
    bool read = b->kind == PULL_CONFIG || b->kind == PULL_DOCUMENT;
    return read && image__store_read(p->store, b->hex, &text, &n, NULL) < 0;
}

/* A digest is no secret: what the store has by others' logins, a tenant gets from its own registry or not at all. Others
 * may pull for a tenant, so they get nothing private. */
bool pull__may_skip(const struct pull *p, const struct pull_blob *b, const char *diff) {
    char pair[2 * IMAGE_HEX_MAX];
    (void) snprintf(pair, sizeof pair, "%s/%s", b->hex, diff);
    for (size_t i = 0; i < p->own_layers.n; i++)
        if (str_starts(p->own_layers.v[i], pair)) return true;
    if (p->request->share.tenant) return false;
    return *diff ? !image__is_private(p->store->layers, diff)
                 : !image__is_private(p->store->blobs, b->hex);
}

/* A link in our stage keeps it from the garbage. */
static bool is_in_store(struct pull *p, const struct pull_blob *b) {
    if (!pull__may_skip(p, b, "")) return false;
    auto_fd int fd = openat(p->store->blobs, b->hex, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;
    return fd >= 0 && fstat(fd, &st) == 0 && (uint64_t) st.st_size == b->size &&
           !is_damaged(p, b) && image__stage_link(&p->stage, fd, b->hex) == 0;
}

/* A stage or the store has this very file, and counts on it: it is never written again. One of another size is let go. */
static int take_linked(struct pull *p, struct pull_blob *b, uint64_t size, struct err *err) {
    if (size == b->size) return pull__loaded(p, b, err);
    image__part_give(p->store, pull__part(p, b), &b->part, false);
    return 0;
}

static int begin_load(struct pull *p, struct pull_blob *b, struct err *err) {
    if (count(p, IMAGE_LAYER_LOADING) >= FETCH_AT_ONCE) return 0;
    int r = image__part_take(p->store, pull__part(p, b), &b->part, err);
    if (r == -EBUSY) return 0; /* another pull brings it */
    if (r < 0) return r;
    if (is_in_store(p, b)) { /* just now */
        image__part_give(p->store, pull__part(p, b), &b->part, false);
        become(p, b, IMAGE_LAYER_LOADED);
        return 0;
    }
    struct stat st;
    b->new = true;
    if (fstat(b->part, &st) < 0) return err_set(err, -errno, "cannot stat a layer");
    if (st.st_nlink > 1) return take_linked(p, b, (uint64_t) st.st_size, err);
    if (count(p, IMAGE_LAYER_LOADING) == 0)
        p->heard_ms = clock_mono_ms(); /* it had nothing to say */
    become(p, b, IMAGE_LAYER_LOADING);
    struct fetch_blob order = {.size = b->size};
    memcpy(order.hex, b->hex, sizeof order.hex);
    memcpy(order.type, b->type, sizeof order.type);
    return image__fetcher_load(&p->fetcher, &order, b->part, err);
}

int pull__loaded(struct pull *p, struct pull_blob *b, struct err *err) {
    struct stat st;
    if (fstat(b->part, &st) < 0) return err_set(err, -errno, "cannot stat a layer");
    if ((uint64_t) st.st_size != b->size)
        return err_say(err, -EBADMSG, "layer sha256:%.12s does not match its declared size",
                       b->hex);
    int r = image__stage_link(&p->stage, b->part, b->hex);
    if (r < 0) return err_set(err, r, "cannot store a layer");
    image__part_give(p->store, pull__part(p, b), &b->part, true);
    become(p, b, IMAGE_LAYER_LOADED);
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

/* The same blob may be there twice: it is loaded once, and unpacks to the same. A diff id that no blob is checked against
 * would give the image any layer of the store. */
static int set_diffs(struct pull *p, const struct image_config_doc *c, struct err *err) {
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

/* mem_free. */
static int read_text(struct pull *p, const struct pull_blob *b, const char *what, char **ret,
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
    int r = read_text(p, b, "image's config", &text, err);
    if (r < 0) return r;
    if (p->request->share.tenant) r = image__json_admit(text, b->size, "config", err);
    if (r == 0) r = image__config_parse(text, b->size, "image config", &c, err);
    if (r == 0) r = check_config(p, &c, err);
    if (r == 0) r = set_diffs(p, &c, err);
    if (r == 0) become(p, b, IMAGE_LAYER_DONE);
    image__config_doc_fini(&c);
    return r;
}

/* --- what is for other machines --------------------------------------------------------------- */

/* B is no more where it was. */
static int read_document(struct pull *p, struct pull_blob *b, struct err *err) {
    auto_free char *text = NULL;
    struct image_document d = {0};
    int r = read_text(p, b, "manifest for another platform", &text, err);
    if (r == 0) r = image__document_parse(text, b->size, "manifest", &d, err);
    if (r < 0) return r;
    become(p, b, IMAGE_LAYER_DONE);
    enum pull_kind kind = d.is_index ? PULL_DOCUMENT : PULL_KEPT;
    for (size_t i = 0; r == 0 && i < d.n; i++) r = pull__add(p, &d.v[i], kind, err);
    image__document_fini(&d);
    return r < 0 ? r : pull__check_space(p, err);
}

/* Nobody unpacks it, so its digest is seen here. */
static int keep(struct pull *p, struct pull_blob *b, struct err *err) {
    int r = b->new ? image__stage_check(&p->stage, b->hex) : 0;
    if (r < 0) return err_set(err, r, "layer sha256:%.12s", b->hex);
    become(p, b, b->new ? IMAGE_LAYER_DONE : IMAGE_LAYER_WAS_HERE);
    return 0;
}

/* --- unpacking ------------------------------------------------------------------------------- */

static bool is_under_way(const struct pull *p, const char *diff) {
    for (size_t i = 0; i < p->n; i++)
        if (p->blobs[i].state == IMAGE_LAYER_UNPACKING && str_eq(p->blobs[i].diff, diff))
            return true;
    return false;
}

static int begin_unpack(struct pull *p, struct pull_blob *b, struct err *err) {
    char what[2 * IMAGE_HEX_MAX];
    if (!p->configured || is_under_way(p, b->diff)) return 0;
    if (!b->new &&pull__may_skip(p, b, b->diff) && image__stage_has_layer(&p->stage, b->diff)) {
        become(p, b, IMAGE_LAYER_WAS_HERE);
        return 0;
    }
    if (count(p, IMAGE_LAYER_UNPACKING) >= p->processes_max) return 0;
    (void) snprintf(what, sizeof what, "%s/%s", b->hex, b->diff);
    int r = image__process_start(&p->stage, "layer", what, STDIN_FILENO, &b->process, err);
    if (r == 0) become(p, b, IMAGE_LAYER_UNPACKING);
    return r;
}

/* One that others have brought counts as well. The tenant's own were charged when they came. */
static uint64_t layer_bytes(struct pull *p, const char *diff) {
    uint64_t staged = image__stage_layer_bytes(&p->stage, diff);
    if (staged) return staged;
    for (size_t i = 0; i < p->own_layers.n; i++)
        if (str_ends(p->own_layers.v[i], diff)) return 0;
    int fd = openat(p->store->layers, diff, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? 0 : image__tree_bytes(fd, IMAGE_ENTRY_BYTES);
}

int pull__unpacked(struct pull *p, struct pull_blob *b, struct err *err) {
    struct image_worker_message m;
    bool done = image__process_recv(&b->process, &m) > 0;
    int r = done && m.err.code < 0 ? err_say(err, m.err.code, "%s", m.err.text) : 0;
    b->state = IMAGE_LAYER_LOADED; /* there is no process to stop any more */
    r = image__process_end(&b->process, r, done, err);
    if (p->room && r == -EDQUOT) r = pull__charge(p, UINT64_MAX, err);
    if (p->room && r == 0) r = pull__charge(p, layer_bytes(p, b->diff), err);
    if (r < 0) return r;
    b->new = false;
    become(p, b, IMAGE_LAYER_DONE);
    return 0;
}

/* --------------------------------------------------------------------------------------------- */

static int take(struct pull *p, struct pull_blob *b, struct err *err) {
    switch (b->kind) {
    case PULL_CONFIG:
        return read_config(p, b, err);
    case PULL_LAYER:
        return begin_unpack(p, b, err);
    case PULL_DOCUMENT:
        return read_document(p, b, err);
    case PULL_KEPT:
        break;
    }
    return keep(p, b, err);
}

int pull__advance(struct pull *p, struct pull_blob *b, struct err *err) {
    switch (b->state) {
    case IMAGE_LAYER_WAITING:
        if (!is_in_store(p, b)) return begin_load(p, b, err);
        b->state = IMAGE_LAYER_LOADED;
        return pull__advance(p, b, err);
    case IMAGE_LAYER_LOADED:
        return take(p, b, err);
    case IMAGE_LAYER_LOADING:
    case IMAGE_LAYER_UNPACKING:
    case IMAGE_LAYER_DONE:
    case IMAGE_LAYER_WAS_HERE:
        break;
    }
    return 0;
}

void pull__stop(struct pull *p, struct pull_blob *b, bool keep) {
    if (b->part >= 0) image__part_give(p->store, pull__part(p, b), &b->part, keep);
    if (b->state == IMAGE_LAYER_UNPACKING)
        (void) image__process_end(&b->process, -ECANCELED, false, NULL);
    b->state = IMAGE_LAYER_WAITING;
}
