// SPDX-License-Identifier: Apache-2.0
/* A directory as the kernel shows it, and as the disk has it. At a power cut each sector that was written since its file
 * was synced is there or not, the file has its old size or its new one, and each change of a name since the directory
 * was synced has happened or not: all of it in any order. */
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/linux/torn.h"
#include "world.h"

enum { BLOCK = 4096, CHANGES_MAX = 64 };

struct inode {
    uint8_t *shown, *stored; /* CAP bytes each, and zeros behind them */
    size_t cap;
    size_t dirty_from, dirty_to; /* where the two may differ */
    uint64_t size, stored_size, blocks;
    unsigned links;
};

struct change {
    struct disk_file gone, made; /* either may have no name */
};

static struct disk {
    struct disk_names shown, stored;
    struct change changes[CHANGES_MAX];
    unsigned n_changes;
    uint64_t free;
    struct inode *damaged;
    size_t damaged_at;
    uint8_t good_byte;
    bool was_damaged;
} disks[SIM_MACHINES];
#define this_disk (&disks[sim.machine])

void disk_reset(void) {
    struct disk *d = this_disk;
    d->shown.n = d->stored.n = d->n_changes = 0;
    d->damaged = NULL;
    d->was_damaged = false;
    d->free = 1 << 30;
}

uint64_t disk_free(void) {
    return this_disk->free;
}

void disk_set_free(uint64_t bytes) {
    this_disk->free = bytes;
}

/* --- names ----------------------------------------------------------------------------------- */

static struct disk_file *find(struct disk_names *names, const char *name) {
    for (unsigned i = 0; i < names->n; i++)
        if (strcmp(names->v[i].name, name) == 0) return &names->v[i];
    return NULL;
}

static void take_out(struct disk_names *names, const char *name) {
    struct disk_file *f = *name ? find(names, name) : NULL;
    if (f) *f = names->v[--names->n];
}

static void carry_out(struct disk_names *names, const struct change *c) {
    take_out(names, c->gone.name);
    take_out(names, c->made.name);
    ensure(names->n < DISK_FILES);
    if (c->made.inode) names->v[names->n++] = c->made;
}

const struct disk_names *disk_names(void) {
    return &this_disk->shown;
}

struct inode *disk_find(const char *name) {
    struct disk_file *f = find(&this_disk->shown, name);
    return f ? f->inode : NULL;
}

static void lose_link(const char *name) {
    struct inode *f = name ? disk_find(name) : NULL;
    if (f && f->links && --f->links == 0) this_disk->free += f->blocks * BLOCK;
}

static void change_names(const char *gone, const char *made, struct inode *f) {
    struct disk *d = this_disk;
    if (d->n_changes == CHANGES_MAX) disk_sync(NULL); /* the journal does it by itself, some time */
    struct change *c = &d->changes[d->n_changes++];
    *c = (struct change){.made.inode = made ? f : NULL};
    if (gone) memcpy(c->gone.name, gone, strnlen(gone, sizeof c->gone.name - 1));
    if (made) memcpy(c->made.name, made, strnlen(made, sizeof c->made.name - 1));
    if (made) f->links++;
    lose_link(gone);
    lose_link(made);
    carry_out(&d->shown, c);
}

struct inode *disk_create(const char *name) {
    struct inode *f = world_alloc(sizeof *f);
    change_names(NULL, name, f);
    return f;
}

void disk_link(const char *from, const char *to, bool move) {
    change_names(move ? from : NULL, to, disk_find(from));
}

/* --- bytes ----------------------------------------------------------------------------------- */

uint64_t disk_size(const struct inode *f) {
    return f->size;
}

size_t disk_read(const struct inode *f, void *to, size_t n, uint64_t at) {
    if (at >= f->size) return 0;
    if (n > f->size - at) n = f->size - at;
    size_t there = at >= f->cap ? 0 : f->cap - at < n ? f->cap - at : n;
    if (there) memcpy(to, f->shown + at, there);
    memset((char *) to + there, 0, n - there);
    return n;
}

static void make_dirty(struct inode *f, size_t from, size_t to) {
    if (to > f->cap) {
        size_t cap = (to * 2 / TORN_SECTOR + 1) * TORN_SECTOR;
        uint8_t *both = world_alloc(2 * cap);
        if (f->cap) memcpy(both, f->shown, f->cap);
        if (f->cap) memcpy(both + cap, f->stored, f->cap);
        mem_free(f->shown);
        f->shown = both;
        f->stored = both + cap;
        f->cap = cap;
    }
    if (f->dirty_from == f->dirty_to || from < f->dirty_from) f->dirty_from = from;
    if (to > f->dirty_to) f->dirty_to = to;
}

bool disk_allocate(struct inode *f, uint64_t size) {
    uint64_t blocks = (size + BLOCK - 1) / BLOCK;
    if (blocks <= f->blocks) return true;
    if ((blocks - f->blocks) * BLOCK > this_disk->free) return false;
    this_disk->free -= (blocks - f->blocks) * BLOCK;
    f->blocks = blocks;
    return true;
}

size_t disk_write(struct inode *f, const void *data, size_t n, uint64_t at) {
    if (!disk_allocate(f, at + n)) {
        ensure(disk_allocate(f, (f->blocks + this_disk->free / BLOCK) * BLOCK));
        n = f->blocks * BLOCK > at ? f->blocks * BLOCK - at : 0;
    }
    if (n && at + n > f->size) f->size = at + n;
    size_t kept = !torn_is_zero(data, n) ? n : at >= f->cap ? 0 : f->cap - at < n ? f->cap - at : n;
    if (!kept) return n;
    make_dirty(f, at, at + kept);
    memcpy(f->shown + at, data, kept);
    return n;
}

void disk_resize(struct inode *f, uint64_t size) {
    if (size < f->size && size < f->cap) {
        make_dirty(f, size, f->cap);
        memset(f->shown + size, 0, f->cap - size);
    }
    f->size = size;
}

void disk_sync(struct inode *f) {
    struct disk *d = this_disk;
    if (!f) {
        for (unsigned i = 0; i < d->n_changes; i++) carry_out(&d->stored, &d->changes[i]);
        d->n_changes = 0;
        return;
    }
    if (f->dirty_to > f->dirty_from)
        memcpy(f->stored + f->dirty_from, f->shown + f->dirty_from, f->dirty_to - f->dirty_from);
    f->dirty_from = f->dirty_to = 0;
    f->stored_size = f->size;
}

/* --- mishaps --------------------------------------------------------------------------------- */

static void lose_unsynced(struct inode *f) {
    for (size_t at = f->dirty_from / TORN_SECTOR * TORN_SECTOR; at < f->dirty_to; at += TORN_SECTOR)
        if (sim_below(2)) memcpy(f->shown + at, f->stored + at, TORN_SECTOR);
    if (f->size != f->stored_size && sim_below(2)) disk_resize(f, f->stored_size);
    disk_sync(f);
}

void disk_power_cut(void) {
    struct disk *d = this_disk;
    for (unsigned i = 0; i < d->n_changes; i++)
        if (sim_below(2)) carry_out(&d->stored, &d->changes[i]);
    d->n_changes = 0;
    d->shown = d->stored;
    for (unsigned i = 0; i < d->shown.n; i++) {
        d->shown.v[i].inode->links = 1;
        lose_unsynced(d->shown.v[i].inode);
    }
}

/* A last record that lacks a sector counts as torn, whatever else is wrong with it (base/torn.h): also one whose last
 * sector has nothing but the zeros that it ends with. Such a file is left alone. */
static bool may_look_torn(size_t used) {
    enum { ZEROS_MAX = 16 };
    return (used - 1) / TORN_SECTOR != (used + ZEROS_MAX) / TORN_SECTOR;
}

void disk_damage(void) {
    struct disk *d = this_disk;
    if (d->damaged || !d->shown.n) return;
    const struct disk_file *file = &d->shown.v[sim_below(d->shown.n)];
    struct inode *f = file->inode;
    size_t used = f->cap;
    while (used && !f->shown[used - 1]) used--;
    if (!used || str_starts(file->name, "orlop-log") || may_look_torn(used)) return;
    size_t at = sim_below(2) ? sim_below((uint32_t) used) : used - 1;
    uint8_t bad = (uint8_t) (f->shown[at] ^ 1U << sim_below(8));
    if (!bad) return;
    sim_trace("byte %zu of %s is damaged", at, file->name);
    d->damaged = f;
    d->was_damaged = true;
    d->damaged_at = at;
    d->good_byte = f->shown[at];
    f->shown[at] = f->stored[at] = bad;
}

bool disk_was_damaged(void) {
    return this_disk->was_damaged;
}

bool disk_repair(void) {
    struct disk *d = this_disk;
    struct inode *f = d->damaged;
    if (f) f->shown[d->damaged_at] = f->stored[d->damaged_at] = d->good_byte;
    d->damaged = NULL;
    return f != NULL;
}
