// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/base_tree.h"

void base_tree_init(struct base_tree *b, const struct snapdir *s) {
    *b = (struct base_tree){
        .file = TREE_FILE_CLOSED, .by_tag.store = s, .lock = PTHREAD_MUTEX_INITIALIZER};
}

void base_tree_fini(struct base_tree *b) {
    tree_file_close(&b->file);
    tag_table_fini(&b->by_tag);
}

static int index_chunk(void *table, uint32_t entry, const struct listing_chunk *chunk,
                       uint32_t len) {
    const struct chunk_location where = {chunk->place * CHUNK_BYTES, entry, len};
    return tag_table_add(table, keyed_id_tag(&chunk->id), where);
}

static int ensure_index(struct base_tree *b) {
    pthread_mutex_lock(&b->lock);
    if (!b->index_status) {
        b->by_tag.expected = b->file.pieces;
        const int r = tree_file_each_chunk(&b->file, index_chunk, &b->by_tag);
        b->index_status = r < 0 ? r : 1;
    }
    const int status = b->index_status;
    pthread_mutex_unlock(&b->lock);
    return status;
}

int base_tree_find(struct base_tree *b, const struct chunk_fingerprint *tag,
                   struct chunk_location *ret) {
    const int r = ensure_index(b);
    return r < 0 ? r : tag_table_find(&b->by_tag, tag, ret);
}
