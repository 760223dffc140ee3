// SPDX-License-Identifier: Apache-2.0
#include "unprivileged_serve.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <poll.h>
#include <stdio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "builder_channel.h"
#include "builder_images.h"
#include "cli/images/files.h"
#include "cli/operations/build/channel.h"
#include "cli/operations/build/file_tree.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/built_image.h"
#include "proto/platform/os.h"
#include "runtime/confine/builder.h"
#include "unprivileged_job.h"

enum { REMEMBERED_IMAGES = 64, DISK_POLL_MS = 20 };

/* --- which images the build may read ----------------------------------------------------------- */

static bool is_allowed(const struct unprivileged_build *b, const char *digest) {
    return strv_has(
        &(struct strv){.v = b->request->allowed_images, .n = b->request->n_allowed_images}, digest);
}

static bool is_denied(const struct unprivileged_build *b, const char *digest) {
    return !is_allowed(b, digest) && strv_has(&(struct strv){.v = b->request->denied_images,
                                                             .n = b->request->n_denied_images},
                                              digest);
}

static int refuse_base_image(const struct unprivileged_build *b, const char *name) {
    return cli_fail(
        EXIT_FAILED,
        "the base image %s was built or imported, not pulled; to let %s use it, give its source or "
        "deploy token --base-image %s",
        name, b->request->app, name);
}

int unprivileged_show_earlier_images(struct unprivileged_build *b, struct err *err) {
    auto_free char *path = need(mem_printf("%s/images", b->cache)), *text = NULL;
    if (fd_read_file(AT_FDCWD, path, FILES_DOCUMENT_MAX, &text, NULL) < 0) return 0;

    for (char *rest = text, *digest; (digest = strsep(&rest, "\n")) != NULL;) {
        if (!build_base_is_digest(digest) || is_denied(b, digest)) continue;
        const int r = shown_images_add(&b->images, digest, err);
        if (r < 0 && r != -ENOENT) return r;
    }
    return 0;
}

void unprivileged_remember_images(const struct unprivileged_build *b) {
    const struct strv *all = &b->images.digests;
    struct buf text;
    buf_init(&text, FILES_DOCUMENT_MAX);
    for (size_t i = all->n > REMEMBERED_IMAGES ? all->n - REMEMBERED_IMAGES : 0; i < all->n; i++)
        buf_printf(&text, "%s\n", all->v[i]);
    (void) files_write_in_dir(b->cache, buf_str(&text), text.len, NULL,
                              "images"); /* only a cache */
    buf_fini(&text);
}

/* --- requests; each returns an exit code ------------------------------------------------------- */

static bool is_on_file_system(int fd, unsigned long magic) {
    struct statfs fs;
    return fstatfs(fd, &fs) == 0 && (unsigned long) fs.f_type == magic;
}

static int forward_wanted_hashes(int file) {
    auto_free uint8_t *hashes = need(mem_alloc(BUILD_FRAME_MAX));
    const ssize_t n =
        is_on_file_system(file, TMPFS_MAGIC) ? pread(file, hashes, BUILD_FRAME_MAX, 0) : -1;
    return n < 0 || builder_channel_request_objects(NULL, hashes, (size_t) n / FILE_TREE_HASH) < 0
               ? EXIT_FAILED
               : 0;
}

/* The client, which resolves the name, is as untrusted as the build. */
static int show_base_image(struct unprivileged_build *b, const char *name, char *ret_digest) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__ImageInfo *image;
    struct err err = {0};
    const char *digest = NULL;
    int r = builder_images_resolve(name, &a, &digest);
    if (r) return r;
    if (is_denied(b, digest)) return refuse_base_image(b, name);

    r = builder_images_fetch(b->agent, name, digest, &a, &image);
    if (r) return r;
    if (image->origin != ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY && !is_allowed(b, digest))
        return refuse_base_image(b, name);

    if (shown_images_add(&b->images, digest, &err) < 0)
        return cli_fail(EXIT_FAILED, "cannot use the base image %s: %s", name, err.text);
    snprintf(ret_digest, IMPORT_DIGEST_MAX, "%s", digest);
    return 0;
}

static int import_result(struct unprivileged_build *b, const char *name, int archive,
                         char *ret_digest) {
    auto_free char *stored = built_image_stored_name(b->request->app, name);
    if (!stored) return cli_fail(EXIT_MANIFEST, "the image name %s is invalid or too long", name);
    /* The import opens the descriptor again, as root. */
    if (!is_on_file_system(archive, PIPEFS_MAGIC))
        return cli_fail(EXIT_FAILED, "the build has sent no archive");

    auto_free char *path = need(mem_printf(OS_FD_PATH, archive));
    bool no_space = false;
    const int r = image_import_built_result(b->agent, path, stored, ret_digest, &no_space);
    if (no_space) b->stop = UNPRIVILEGED_STOP_NODE_FULL;
    if (r) return r;

    snprintf(b->digest, sizeof b->digest, "%s", ret_digest);
    (void) shown_images_add(&b->images, b->digest,
                            NULL); /* only for the next build's result cache */
    return 0;
}

static int handle_request(struct unprivileged_build *b, const struct unprivileged_request *q,
                          int fd, char *ret_digest) {
    switch (q->kind) {
    case UNPRIVILEGED_WANT:
        return forward_wanted_hashes(fd);
    case UNPRIVILEGED_BASE_IMAGE:
        return show_base_image(b, q->text, ret_digest);
    case UNPRIVILEGED_IMPORT:
        return import_result(b, q->text, fd, ret_digest);
    case UNPRIVILEGED_ERROR:
        cli_note_error(q->text);
        return 0;
    case UNPRIVILEGED_NO_SPACE:
        b->stop = UNPRIVILEGED_STOP_DISK_LIMIT;
        return 0;
    default:
        return EXIT_FAILED;
    }
}

/* False: the build has ended. */
static bool serve_one(struct unprivileged_build *b, int control) {
    struct unprivileged_request request;
    struct unprivileged_response response = {0};
    auto_fd int fd = -1;
    const int n = helper_recv(control, &request, sizeof request, &fd);
    if (n <= 0) return false;

    request.text[sizeof request.text - 1] = '\0';
    str_make_printable(request.text, "");
    response.exit_code = handle_request(b, &request, fd, response.digest);
    return helper_send(control, &response, sizeof response, -1) == 0;
}

void unprivileged_serve(struct unprivileged_build *b, int control) {
    struct pollfd fds[] = {{.fd = control, .events = POLLIN},
                           {.fd = BUILDER_CHANNEL, .events = POLLRDHUP}};
    for (;;) {
        if (poll(fds, array_len(fds), DISK_POLL_MS) < 0) continue;
        if (fds[0].revents && !serve_one(b, control)) return;

        if (fds[1].revents) fds[1].fd = -1;
        if (!b->stop && fds[1].fd < 0) b->stop = UNPRIVILEGED_STOP_HANGUP;
        if (!b->stop && app_disk_endangers_node(&b->disk)) b->stop = UNPRIVILEGED_STOP_NODE_FULL;
        /* Repeated, because the sandbox may not have joined its cgroup yet. */
        if (b->stop) confine_builder_kill(b->node->cgroup, b->cgroup);
    }
}
