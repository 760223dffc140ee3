// SPDX-License-Identifier: Apache-2.0
/* Trees that refer to their source directory for the chunks that the store lacks (snapstore.references).
 *
 * references/NAME replaces trees/ and known/. It has the last capture's listings and stat caches, and for each
 * listing a symlink HEX.source. Its trees keep no chunks from a sweep. */
#ifndef ORLOP_RUNTIME_SNAPSHOT_REFERENCES_H
#define ORLOP_RUNTIME_SNAPSHOT_REFERENCES_H

#include "runtime/snapshot/store.h"

#define REFERENCES_DIR "references"

/* Deletes the last capture, so that the next one reads all files. */
must_use int references_clear(const struct snapdir *s);
must_use int references_set_source(const struct snapdir *s, const struct snapstore_id *tree,
                                   int dir);
/* Opens the file that is now at the path of ENTRY in L, the listing of TREE. -ETXTBSY: there is none. */
must_use int references_open_source_file(const struct snapdir *s, const struct snapstore_id *tree,
                                         const struct listing *l, uint32_t entry);
/* The same below DIR. */
must_use int references_open_file_in(int dir, const struct listing *l, uint32_t entry);
/* As snapdir_read_file_chunk. -ETXTBSY: the file has changed since the capture. */
must_use int references_read_file_chunk(const struct snapdir *s, int fd,
                                        const struct listing_head *h, const struct listing_chunk *p,
                                        uint8_t *data);
/* Deletes the captures whose sources are all gone. */
must_use int references_sweep(const struct snapdir *s);

#endif
