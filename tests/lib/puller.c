// SPDX-License-Identifier: Apache-2.0
/* puller STORE IMAGE [LOGIN]: an image into a store of its own, as the agent pulls it. LOGIN is a file with
 * user and password, a line each. Prints what happens; its end is the code. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/image/image.h"

static void say(void *, const struct image_pull_event *n) {
    static const char *const states[] = {
        [IMAGE_LAYER_WAITING] = "waiting", [IMAGE_LAYER_LOADING] = "loading",
        [IMAGE_LAYER_LOADED] = "loaded",   [IMAGE_LAYER_UNPACKING] = "unpacking",
        [IMAGE_LAYER_DONE] = "done",       [IMAGE_LAYER_WAS_HERE] = "was here",
    };
    if (*n->digest) printf("found %s\n", n->digest);
    if (*n->waiting) printf("waiting %s\n", n->waiting);
    if (*n->layer.id)
        printf("layer %s %s %llu/%llu\n", n->layer.id, states[n->layer.state],
               (unsigned long long) n->layer.bytes, (unsigned long long) n->layer.total);
    (void) fflush(stdout);
}

/* Its two lines, in place. */
static void read_login(char *text, struct image_pull_request *q) {
    char *end = strchr(text, '\n');
    if (!end) return;
    *end = 0;
    q->user = text;
    q->password = end + 1;
    end[1 + strcspn(end + 1, "\n")] = 0;
}

int main(int argc, char *argv[]) {
    struct err err = {0};
    struct image_store *s = NULL;
    struct image_info info = {0};
    auto_free char *login = NULL;
    size_t n = 0;
    struct image_pull_request q = {.say = say};
    if (argc < 3) return 2;
    q.name = argv[2];
    if (argc > 3 && fd_read_file(AT_FDCWD, argv[3], 4096, &login, &n) == 0) read_login(login, &q);
    int r = image_store_open(argv[1], &s, &err);
    if (r == 0) r = image_pull(s, &q, &info, &err);
    if (r == 0)
        printf("image %s %s\n", info.digest, info.names.n ? info.names.v[0] : "-");
    else
        printf("failed %d %s\n", -r, err.text);
    image_info_fini(&info);
    image_store_free(s);
    return r < 0;
}
