// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/pack.h"

#include <errno.h>
#include <fcntl.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/chunks.h"
#include "runtime/snapshot/loose.h"
#include "runtime/snapshot/pack_delta.h"

static int read_fd(void *ctx, void *data, size_t n, struct err *err) {
    ssize_t got = fd_read_full(*(int *) ctx, data, n);
    if (got < 0) return err_set(err, (int) got, "cannot read the snapshot");
    return (size_t) got < n ? err_say(err, -ENODATA, "the snapshot is truncated") : 0;
}

static int write_fd(void *ctx, const void *data, size_t n, struct err *err) {
    int r = fd_write_all(*(int *) ctx, data, n);
    return r < 0 ? err_set(err, r, "cannot send the snapshot") : 0;
}

struct snapstore_pipe snapstore_pipe_of(int *fd) {
    return (struct snapstore_pipe){.read = read_fd, .write = write_fd, .ctx = fd};
}

struct packer {
    const struct snapstore_pack *pack;
    const struct snapstore_pipe *pipe;
    struct snapdir dir;
    struct chunks *chunks;
    struct chunk_io io;
    uint64_t lacking_bytes;
    struct err *err;
};

static int packer_init(struct packer *p, const struct snapstore *s, const struct snapstore_pack *k,
                       enum shelf_use use, struct err *err) {
    *p = (struct packer){
        .pack = k, .pipe = &k->pipe, .dir = SNAPDIR_CLOSED, .io.fd = -1, .err = err};
    int r = snapdir_open(&p->dir, s, use, err);
    if (r < 0 || k->bases) return r;

    r = chunks_open(&p->dir, &p->chunks, err);
    if (r == 0 && chunk_io_init(&p->io, &p->dir) < 0)
        r = err_set(err, -ENOMEM, "cannot open the snapshot store");
    return r;
}

static void packer_fini(struct packer *p) {
    chunk_io_fini(&p->io);
    chunks_free(p->chunks);
    snapdir_close(&p->dir);
}

/* Each tree is self-contained, so that packs can be concatenated. */
static void forget_earlier_trees(struct packer *p) {
    for (uint32_t i = 0; i < p->chunks->n; i++) p->chunks->all[i].used = false;
}

static struct pack_delta delta_of_tree(const struct packer *p, size_t i) {
    return (struct pack_delta){&p->dir, p->pipe, &p->pack->trees[i], &p->pack->bases[i], p->err};
}

/* The receiver's response to a listing has one bit for each of its chunks. */
static size_t pack_bitmap_bytes(const struct listing *l) {
    return l->pieces / 8 + 1;
}

static bool pack_has_bit(const uint8_t *bits, size_t i) {
    return bits[i / 8] >> i % 8 & 1;
}

static void pack_set_bit(uint8_t *bits, size_t i) {
    bits[i / 8] |= (uint8_t) (1 << i % 8);
}

/* ---- send ---- */

static int send_loaded_chunk(struct packer *p, const struct listing_cursor *k) {
    return p->pipe->write(p->pipe->ctx, p->io.data, k->len, p->err);
}

static int send_chunk_from_loose_file(struct packer *p, int loose, const struct listing *l,
                                      const struct listing_cursor *k) {
    const struct listing_head *h = l->entries[k->entry].head;
    char name[LOOSE_NAME_MAX];
    auto_fd int fd = openat(loose, loose_name(k->entry, name), O_RDONLY | O_CLOEXEC);
    int r = fd < 0 ? -errno : snapdir_read_file_chunk(fd, h, listing_chunk_at(l, k), p->io.data);
    if (r < 0) return err_set(p->err, r, "cannot read a downloaded file");
    return send_loaded_chunk(p, k);
}

/* WANTED is the receiver's bitmap of missing file chunks, or NULL for a one-way stream. */
static int send_chunks(struct packer *p, const struct snapstore_id *id, const struct listing *l,
                       const uint8_t *wanted) {
    auto_fd int loose = wanted ? loose_lock(&p->dir, id) : -1;
    size_t i = 0;
    for (struct listing_cursor k = {0}; listing_next_chunk(l, &k); i++) {
        uint32_t number = chunks_find(p->chunks, k.id, k.len);
        if (wanted ? !pack_has_bit(wanted, i) : number != CHUNK_NONE && p->chunks->all[number].used)
            continue;
        int r = snapdir_check_cancel(&p->dir, p->err);
        if (r == 0 && number == CHUNK_NONE && loose >= 0) {
            if ((r = send_chunk_from_loose_file(p, loose, l, &k)) < 0) return r;
            continue;
        }
        if (r == 0) r = chunks_read(p->chunks, &p->io, number, p->err);
        if (r == 0) r = send_loaded_chunk(p, &k);
        if (r < 0) return r;
        p->chunks->all[number].used = true;
    }
    return 0;
}

static int send_listing_len(const struct packer *p, uint64_t len) {
    return p->pipe->write(p->pipe->ctx, &len, sizeof len, p->err);
}

static int send_differences(const struct packer *p, size_t i) {
    const struct pack_delta d = delta_of_tree(p, i);
    struct base_tree tree;
    base_tree_init(&tree, &p->dir);
    int r = tree_file_open(&tree.file, &p->dir, d.tree, p->err);
    if (r == 0) r = send_listing_len(p, tree.file.len);
    if (r == 0) r = pack_delta_send_listing(&d, &tree.file);
    if (r == 0) r = pack_delta_send_patch(&d, &tree);
    base_tree_fini(&tree);
    return r;
}

static int send_tree(struct packer *p, size_t i) {
    const struct snapstore_id *id = &p->pack->trees[i];
    auto_listing struct listing l = {0};
    int r = snapdir_read_tree(&p->dir, id, &l, p->err);
    if (r == 0) r = send_listing_len(p, l.len);
    if (r < 0) return r;

    forget_earlier_trees(p);
    r = p->pipe->write(p->pipe->ctx, l.data, l.len, p->err);
    if (r < 0) return r;
    if (!p->pack->dialogue) return send_chunks(p, id, &l, NULL);
    auto_free uint8_t *wanted = mem_alloc(pack_bitmap_bytes(&l));
    if (!wanted) return err_set(p->err, -ENOMEM, "cannot send the snapshot");
    r = p->pipe->read(p->pipe->ctx, wanted, pack_bitmap_bytes(&l), p->err);
    return r < 0 ? r : send_chunks(p, id, &l, wanted);
}

int snapstore_send(const struct snapstore *s, const struct snapstore_pack *p, struct err *err) {
    struct packer packer;
    int r = packer_init(&packer, s, p, SNAPDIR_READ, err);
    for (size_t i = 0; r == 0 && i < p->n_trees; i++)
        r = p->bases ? send_differences(&packer, i) : send_tree(&packer, i);
    packer_fini(&packer);
    return r;
}

/* ---- receive ---- */

static int damage_error(const struct packer *p) {
    return err_say(p->err, -EBADMSG, "the snapshot was changed or damaged in transit");
}

static int check_digest(const struct packer *p, const void *data, size_t len,
                        const struct snapstore_id *id) {
    struct snapstore_id found;
    int r = snapstore__digest(data, len, &found);
    if (r < 0) return err_set(p->err, r, "cannot check the snapshot");
    return snapstore_id_eq(&found, id) ? 0 : damage_error(p);
}

static int check_file_digest(const struct packer *p, int fd, const struct snapstore_id *id) {
    struct snapstore_id found;
    int r = snapstore__digest_file(fd, &found);
    if (r < 0) return err_set(p->err, r, "cannot check the snapshot");
    return snapstore_id_eq(&found, id) ? 0 : damage_error(p);
}

static int check_tree_size(const struct packer *p, size_t i, uint64_t bytes) {
    if (!p->pack->most_bytes || bytes <= p->pack->most_bytes[i]) return 0;
    return err_say(p->err, -EBADMSG, "the snapshot is larger than its recorded size");
}

static int receive_listing_len(const struct packer *p, uint64_t *ret) {
    const uint64_t most = p->pack->most_listing_bytes;
    const int r = p->pipe->read(p->pipe->ctx, ret, sizeof *ret, p->err);
    if (r < 0) return r;
    return !*ret || *ret > LISTING_MAX || (most && *ret > most) ? damage_error(p) : 0;
}

/* Allocates as data arrives, because the announced length is untrusted. */
static int read_plain_listing(struct packer *p, size_t len, char **ret) {
    struct buf b;
    int r = 0;
    buf_init(&b, LISTING_MAX);
    while (r == 0 && b.len < len) {
        uint32_t n = listing_chunk_len(len - b.len, 0);
        r = p->pipe->read(p->pipe->ctx, p->io.data, n, p->err);
        if (r == 0 && buf_add(&b, p->io.data, n) < 0)
            r = err_set(p->err, buf_error(&b), "cannot receive the snapshot");
    }
    if (r == 0) *ret = buf_take(&b);
    buf_fini(&b);
    return r;
}

static int receive_listing(struct packer *p, const struct snapstore_id *id, struct listing *ret) {
    auto_free char *data = NULL;
    uint64_t len = 0;
    int r = receive_listing_len(p, &len);
    if (r == 0) r = read_plain_listing(p, len, &data);
    if (r == 0) r = check_digest(p, data, len, id);
    return r < 0 ? r : listing_parse(steal_ptr(&data), len, ret, p->err);
}

static int receive_chunk(struct packer *p, const struct listing_cursor *k) {
    const int r = p->pipe->read(p->pipe->ctx, p->io.data, k->len, p->err);
    return r < 0 ? r : check_digest(p, p->io.data, k->len, k->id);
}

/* Sets a bit in COMING for each file chunk in L that the sender will transmit, and reserves the missing chunks. */
static int mark_chunks_to_receive(struct packer *p, const struct listing *l, uint8_t *coming) {
    uint64_t lacking = 0;
    size_t i = 0;
    for (struct listing_cursor k = {0}; listing_next_chunk(l, &k); i++) {
        uint32_t number = chunks_find(p->chunks, k.id, k.len);
        bool lacks = number == CHUNK_NONE;
        int r = lacks ? chunks_reserve_incoming(p->chunks, k.id, k.len, &number, p->err) : 0;
        if (r < 0) return r;
        if (lacks) lacking += k.len;
        if (p->pack->dialogue ? lacks : !p->chunks->all[number].used) pack_set_bit(coming, i);
        p->chunks->all[number].used = true;
    }
    p->lacking_bytes += lacking;
    return snapdir_check_free_space(&p->dir, p->dir.top, lacking + l->len, p->err);
}

static int receive_chunks(struct packer *p, const struct listing *l) {
    forget_earlier_trees(p);
    auto_free uint8_t *coming = mem_zalloc(pack_bitmap_bytes(l));
    int r = coming ? mark_chunks_to_receive(p, l, coming)
                   : err_set(p->err, -ENOMEM, "cannot receive the snapshot");
    if (r == 0 && p->pack->dialogue)
        r = p->pipe->write(p->pipe->ctx, coming, pack_bitmap_bytes(l), p->err);
    size_t i = 0;
    for (struct listing_cursor k = {0}; r == 0 && listing_next_chunk(l, &k); i++) {
        if (!pack_has_bit(coming, i)) continue;
        uint32_t number = chunks_find(p->chunks, k.id, k.len);
        r = snapdir_check_cancel(&p->dir, p->err);
        if (r == 0) r = receive_chunk(p, &k);
        if (r == 0 && number >= p->chunks->first_new)
            r = chunks_write_reserved(p->chunks, &p->io, number, p->err);
    }
    return r < 0 ? r : chunks_commit(p->chunks, p->err);
}

/* Commits each tree separately, so that only one listing is in memory and a retry can skip the
 * chunks already received. */
static int receive_tree(struct packer *p, size_t i) {
    const struct snapstore_id *id = &p->pack->trees[i];
    auto_listing struct listing l = {0};
    int r = receive_listing(p, id, &l);
    if (r == 0) r = check_tree_size(p, i, l.bytes);
    if (r == 0) r = receive_chunks(p, &l);
    return r < 0 ? r : snapdir_put_tree(&p->dir, id, l.data, l.len, p->err);
}

static int receive_differences(struct packer *p, size_t i) {
    const struct pack_delta d = delta_of_tree(p, i);
    auto_draft struct snapdir_draft listing = SNAPDIR_NO_DRAFT;
    auto_tree_file struct tree_file tree = TREE_FILE_CLOSED;
    uint64_t len = 0;
    int r = snapdir_draft_begin(&p->dir, &listing);
    if (r < 0) return err_set(p->err, r, "cannot write to the snapshot store");

    r = receive_listing_len(p, &len);
    if (r == 0) r = snapdir_check_free_space(&p->dir, p->dir.top, len, p->err);
    if (r == 0) r = pack_delta_receive_listing(&d, len, listing.fd);
    if (r == 0) r = check_file_digest(p, listing.fd, d.tree);
    if (r == 0) r = tree_file_load(&tree, listing.fd, p->err);
    if (r == 0) r = check_tree_size(p, i, tree.bytes);
    if (r == 0) r = pack_delta_receive_patch(&d, &tree, &p->lacking_bytes);
    return r < 0 ? r : snapdir_put_tree_draft(&p->dir, d.tree, &listing, p->err);
}

int snapstore_receive(const struct snapstore *s, const struct snapstore_pack *p,
                      uint64_t *ret_bytes, struct err *err) {
    struct packer packer;
    int r = packer_init(&packer, s, p, SNAPDIR_WRITE, err);
    for (size_t i = 0; r == 0 && i < p->n_trees; i++)
        r = p->bases ? receive_differences(&packer, i) : receive_tree(&packer, i);
    if (r == 0) *ret_bytes = packer.lacking_bytes;
    packer_fini(&packer);
    return r;
}
