// SPDX-License-Identifier: Apache-2.0
#include "checkpoint.h"

#include <cpuid.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "template.h"

enum { FACT_MAX = 96, FACTS_MAX = 8 + VM_DEVICES_MAX, IMAGE_SEAL_BYTES = 4096 };

struct facts {
    size_t n;
    struct {
        const char *otherwise; /* the error message if it differs */
        char line[FACT_MAX];
    } v[FACTS_MAX];
};

static printf_like(3, 4) void add_compatibility_fact(struct facts *f, const char *otherwise,
                                                     const char *fmt, ...) {
    va_list args;
    ensure(f->n < FACTS_MAX);
    va_start(args, fmt);
    vsnprintf(f->v[f->n].line, FACT_MAX, fmt, args);
    va_end(args);
    f->v[f->n++].otherwise = otherwise;
}

/* Hashes the CPU's model, features and register state layout. The brand string stands in for the
 * TSC frequency. */
static uint64_t hash_processor(void) {
    static const unsigned leaves[] = {1, 7, 0xd, 0x80000001, 0x80000002, 0x80000003, 0x80000004};
    unsigned r[array_len(leaves)][4] = {{0}};
    for (size_t i = 0; i < array_len(leaves); i++)
        (void) __get_cpuid_count(leaves[i], 0, &r[i][0], &r[i][1], &r[i][2], &r[i][3]);
    r[0][1] = 0; /* identifies the current core */
    return str_hash(r, sizeof r);
}

/* The guest caches disk contents in memory, and would corrupt a disk that has changed. An image
 * disk is identified by its digest trailer, and other disks by their mtime, which snapshots
 * preserve. */
static int add_disk_identity_fact(struct facts *f, const Orlop__VmDisk *d) {
    char seal[IMAGE_SEAL_BYTES];
    struct stat st;
    if (fstat(d->fd, &st) < 0) return -errno;
    if (!d->read_only) {
        add_compatibility_fact(f, "a disk has changed since the snapshot", "disk %jd %jd.%09ld",
                               (intmax_t) st.st_size, (intmax_t) st.st_mtim.tv_sec,
                               st.st_mtim.tv_nsec);
        return 0;
    }
    if (pread(d->fd, seal, sizeof seal, st.st_size - IMAGE_SEAL_BYTES) != sizeof seal) return -EIO;
    add_compatibility_fact(f, "the image disk has changed since the snapshot", "image %016jx",
                           (uintmax_t) str_hash(seal, sizeof seal));
    return 0;
}

static int collect_compatibility_facts(const struct saved_machine *m, struct facts *f,
                                       struct err *err) {
    const Orlop__VmOrder *o = m->order;
    int r = 0;
    f->n = 0;
    add_compatibility_fact(f, "its memory was saved with another kernel or Orlop release",
                           "boot %s", o->boot_key);
    add_compatibility_fact(f, "its memory was saved with another version of QEMU", "monitor %s",
                           m->monitor->version);
    add_compatibility_fact(f, "its memory was saved on another CPU type", "processor %d %016jx",
                           o->emulated, (uintmax_t) hash_processor());
    add_compatibility_fact(f, "its memory was saved from a micro-VM of another size", "size %u %ju",
                           o->cpus, (uintmax_t) o->memory_bytes);
    add_compatibility_fact(f, "its memory was saved with other disks, networks or secrets",
                           "devices %zu %zu %zu", o->n_disks, o->n_taps, o->start->n_files);
    for (size_t i = 0; r == 0 && i < o->n_disks; i++) r = add_disk_identity_fact(f, o->disks[i]);
    return r < 0 ? err_set(err, r, "cannot inspect the disks") : 0;
}

static int write_compatibility_facts(const struct saved_machine *m, int fd, struct err *err) {
    struct facts f;
    int r = collect_compatibility_facts(m, &f, err);
    for (size_t i = 0; r == 0 && i < f.n; i++)
        if (dprintf(fd, "%s\n", f.v[i].line) < 0)
            r = err_set(err, -errno, "cannot write the micro-VM's memory checkpoint");
    return r;
}

static int check_checkpoint_compatible(const struct saved_machine *m, struct err *err) {
    struct facts f;
    off_t at = 0;
    int r = collect_compatibility_facts(m, &f, err);
    for (size_t i = 0; r == 0 && i < f.n; i++) {
        char saved[FACT_MAX];
        size_t n = strlen(f.v[i].line);
        if (pread(m->order->saved->fd_facts, saved, n + 1, at) != (ssize_t) n + 1 ||
            saved[n] != '\n' || memcmp(saved, f.v[i].line, n) != 0)
            r = err_say(err, -ESTALE, "%s", f.v[i].otherwise);
        at += (off_t) n + 1;
    }
    return r;
}

int vm_checkpoint_write(const struct saved_machine *m, const int files[static VM_SAVED__COUNT],
                        int asker, struct err *err) {
    uint64_t bytes = m->order->memory_bytes;
    const bool is_private = vm_maps_shared_memory(m->order);
    const struct vmm_save how = {files[VM_SAVED_STATE], vm_checkpoint_state_max(m), asker,
                                 files[VM_SAVED_MEMORY], is_private ? bytes : 0};
    int r = m->vmm->save(m->monitor, &how, err);
    if (r < 0) return r;
    if (m->memory >= 0 && !is_private)
        r = sparse_copy_file(m->memory, files[VM_SAVED_MEMORY], (off_t) bytes);
    return r < 0 ? err_set(err, r, "cannot write the micro-VM's memory checkpoint")
                 : write_compatibility_facts(m, files[VM_SAVED_FACTS], err);
}

int vm_checkpoint_load(const struct saved_machine *m, struct err *err) {
    const Orlop__VmSaved *s = m->order->saved;
    int r = m->vmm->await(m->monitor, err);
    if (r == 0) r = check_checkpoint_compatible(m, err);
    if (r < 0) return r;
    if (m->memory >= 0 && !s->is_shared)
        r = sparse_copy_file(s->fd_memory, m->memory, (off_t) m->order->memory_bytes);
    if (r < 0) return err_set(err, r, "cannot read the micro-VM's memory checkpoint");
    r = m->vmm->load(m->monitor, s->fd_state, err);
    return r < 0 ? r : m->vmm->go_on(m->monitor, err);
}
