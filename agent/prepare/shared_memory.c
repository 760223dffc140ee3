// SPDX-License-Identifier: Apache-2.0
/* Each VM's descriptor has a shared lock, so an exclusive one succeeds only if the image is unused. */
#include "agent/prepare/shared_memory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/vm/sparse_copy.h"

struct image {
    int fd;
    uint64_t bytes; /* its holes fill as guests touch them, so they count */
};

void shared_memory_init(struct shared_memory *all, uint64_t most_bytes) {
    *all = (struct shared_memory){.mutex = PTHREAD_MUTEX_INITIALIZER, .most_bytes = most_bytes};
}

static void drop_images(struct shared_memory *all, bool only_unused) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&all->images, &i, &key, &value);) {
        struct image *m = value;
        if (only_unused && flock(m->fd, LOCK_EX | LOCK_NB) < 0) continue;
        all->bytes -= m->bytes;
        fd_close(&m->fd);
        mem_free(map_del(&all->images, key));
    }
}

void shared_memory_fini(struct shared_memory *all) {
    drop_images(all, false);
    map_fini(&all->images);
    pthread_mutex_destroy(&all->mutex);
}

void shared_memory_drop_unused(struct shared_memory *all) {
    pthread_mutex_lock(&all->mutex);
    drop_images(all, true);
    pthread_mutex_unlock(&all->mutex);
}

static int make_sealed_copy(int file, uint64_t bytes) {
    const int seals = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE | F_SEAL_SEAL;
    struct stat st;
    if (fstat(file, &st) < 0 || (uint64_t) st.st_size != bytes) return -EINVAL;
    auto_fd int fd = memfd_create("shared-guest", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (fd < 0) return -errno;
    const int r = sparse_copy_file(file, fd, st.st_size);
    if (r < 0) return r;
    return fcntl(fd, F_ADD_SEALS, seals) < 0 ? -errno : steal_fd(&fd);
}

static int find_or_add_image(struct shared_memory *all, const char *key, int file, uint64_t bytes) {
    const struct image *known = map_get(&all->images, key);
    if (known) return known->bytes == bytes ? known->fd : -EINVAL;
    if (bytes > all->most_bytes - all->bytes) drop_images(all, true);
    if (bytes > all->most_bytes - all->bytes) return -ENOSPC;

    auto_fd int fd = make_sealed_copy(file, bytes);
    if (fd < 0) return fd;
    auto_free struct image *m = mem_alloc(sizeof *m);
    if (!m || map_set(&all->images, key, m) < 0) return -ENOMEM;
    *m = (struct image){steal_fd(&fd), bytes};
    all->bytes += bytes;
    return steal_ptr(&m)->fd;
}

/* A duplicate would share the lock of the original. */
static int reopen_with_lock(int image) {
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", image);
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd < 0 || flock(fd, LOCK_SH | LOCK_NB) < 0 ? -errno : steal_fd(&fd);
}

int shared_memory_open(struct shared_memory *all, const char *tenant, const char *tree, int file,
                       uint64_t bytes) {
    auto_free char *key = mem_printf("%s@%s", tenant, tree);
    if (!key) return -ENOMEM;
    pthread_mutex_lock(&all->mutex);
    const int image = find_or_add_image(all, key, file, bytes);
    const int fd = image < 0 ? image : reopen_with_lock(image);
    pthread_mutex_unlock(&all->mutex);
    return fd;
}
