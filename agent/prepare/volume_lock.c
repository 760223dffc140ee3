// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/volume_lock.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <time.h>

#include "proto/base/str.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t freed = PTHREAD_COND_INITIALIZER;
static struct volume_lock *held;

static bool is_held(const char *dir) {
    const struct volume_lock *l = held;
    while (l && !str_eq(l->dir, dir)) l = l->next;
    return l != NULL;
}

int volume_lock(struct volume_lock *l, const char *dir, struct err *err) {
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_nsec += VOLUME_LOCK_MS * 1000000L;
    until.tv_sec += until.tv_nsec / 1000000000;
    until.tv_nsec %= 1000000000;
    pthread_mutex_lock(&mutex);
    int r = 0;
    while (r == 0 && is_held(dir))
        r = pthread_cond_clockwait(&freed, &mutex, CLOCK_MONOTONIC, &until);
    bool free = !is_held(dir);
    if (free) {
        *l = (struct volume_lock){.dir = dir, .next = held};
        held = l;
    }
    pthread_mutex_unlock(&mutex);
    const char *name = strrchr(dir, '/');
    return free ? 0
                : err_say(err, -EBUSY, "waiting for volume %s to be populated or removed",
                          name ? name + 1 : dir);
}

void volume_unlock(struct volume_lock *l) {
    pthread_mutex_lock(&mutex);
    struct volume_lock **at = &held;
    while (*at != l) at = &(*at)->next;
    *at = l->next;
    pthread_cond_broadcast(&freed);
    pthread_mutex_unlock(&mutex);
}
