// SPDX-License-Identifier: Apache-2.0
#include "step_order.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/core/duration.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"

enum { WRITER_ID_BYTES = 64, LIST_MAX = 256 << 20 };

struct step {
    json_t *image;
    int64_t created_ns;
};

static int compare_steps(const void *a, const void *b) {
    const struct step *x = a, *y = b;
    return (x->created_ns < y->created_ns) - (x->created_ns > y->created_ns);
}

static int sort_images_json(int dir) {
    auto_free char *old = NULL;
    int r = fd_read_file(dir, "images.json", LIST_MAX, &old, NULL);
    if (r < 0) return r;
    json_auto_t *images = json_loads(old, 0, NULL), *sorted = need(json_array());
    if (!images) return -EBADMSG;
    const size_t n = json_array_size(images);
    auto_free struct step *steps = need(mem_array(n + 1, sizeof *steps));
    for (size_t i = 0; i < n; i++) {
        steps[i].image = json_array_get(images, i);
        const char *created = json_string_value(json_object_get(steps[i].image, "created"));
        if (!created || duration_parse_time(created, 0, &steps[i].created_ns) < 0)
            steps[i].created_ns = 0;
    }
    qsort(steps, n, sizeof *steps, compare_steps);
    for (size_t i = 0; i < n; i++) ensure(json_array_append(sorted, steps[i].image) == 0);
    auto_free char *text = need(json_dumps(sorted, JSON_COMPACT));
    return n ? fd_replace_file(dir, "images.json", text, strlen(text), 0600) : 0;
}

/* In containers/storage, a writer holds a POSIX lock, and changes the lock file's content so that other processes reload. */
static int lock_and_sort_images(int dir) {
    char writer[WRITER_ID_BYTES];
    auto_fd int lock = openat(dir, "images.lock", O_RDWR | O_NOFOLLOW | O_CLOEXEC);
    if (lock < 0 || lockf(lock, F_LOCK, 0) < 0) return -errno;
    int r = os_random(writer, sizeof writer);
    if (r == 0) r = fd_write_all(lock, writer, sizeof writer);
    return r < 0 ? r : sort_images_json(dir);
}

int step_order_newest_first(const char *cache, struct err *err) {
    auto_free char *path = need(mem_printf("%s/overlay-images", cache));
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int r = dir < 0 ? -errno : lock_and_sort_images(dir);
    return r < 0 && r != -ENOENT ? err_set(err, r, "cannot update the build cache %s", path) : 0;
}
