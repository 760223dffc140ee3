// SPDX-License-Identifier: Apache-2.0
#include "unprivileged_job.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "builder_job.h"
#include "cli/operations/build/file_tree.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/helper.h"
#include "proto/platform/sys.h"
#include "shown_images.h"

/* FD (borrowed) may be -1, and RET_DIGEST NULL. Returns an exit code. */
static int call(enum unprivileged_request_kind kind, const char *text, int fd, char *ret_digest) {
    struct unprivileged_request request = {.kind = kind};
    struct unprivileged_response response;
    int none;
    snprintf(request.text, sizeof request.text, "%s", text);
    if (helper_send(HELPER_CONTROL, &request, sizeof request, fd) < 0 ||
        helper_recv(HELPER_CONTROL, &response, sizeof response, &none) <= 0)
        return EXIT_FAILED;

    if (ret_digest) memcpy(ret_digest, response.digest, sizeof response.digest);
    return response.exit_code;
}

static void report_error(const char *text) {
    (void) call(UNPRIVILEGED_ERROR, text, -1, NULL);
}

static void report_no_space(void *) {
    (void) call(UNPRIVILEGED_NO_SPACE, "", -1, NULL);
}

static int request_objects(void *, const uint8_t *hashes, size_t n) {
    auto_fd int file = sys_memfd_create("hashes", MFD_CLOEXEC);
    const int r = file < 0 ? file : fd_write_all(file, hashes, n * FILE_TREE_HASH);
    return r == 0 && call(UNPRIVILEGED_WANT, "", file, NULL) ? -EPIPE : r;
}

/* --- images ---------------------------------------------------------------------------------- */

struct job {
    struct builder_job builder;
    const struct paths *paths;
};

/* The build reads the layers from the store. */
static Orlop__ImageInfo *new_image_info(const char *digest, struct arena *a) {
    Orlop__ImageInfo *m = need(pb_new(a, image_info));
    m->digest = need(arena_strdup(a, digest));
    return m;
}

static int fetch_image(void *, const char *name, struct arena *a, const Orlop__ImageInfo **ret) {
    char digest[IMPORT_DIGEST_MAX];
    const int r = call(UNPRIVILEGED_BASE_IMAGE, name, -1, digest);
    if (!r) *ret = new_image_info(digest, a);
    return r;
}

static int list_images(void *ctx, struct arena *a, Orlop__ImageListAnswer **ret) {
    const struct job *j = ctx;
    char path[PATHS_FULL_MAX];
    auto_free char *text = NULL;
    size_t len;
    const int r = fd_read_file(AT_FDCWD, paths_state(j->paths, "images/" SHOWN_IMAGES_LIST, path),
                               FILES_DOCUMENT_MAX, &text, &len);
    if (r < 0) return cli_fail(EXIT_FAILED, "cannot read %s: %s", path, err_text(r));

    Orlop__ImageListAnswer *list = *ret = need(arena_alloc(a, sizeof *list));
    orlop__image_list_answer__init(list);
    list->images = need(arena_alloc(a, (len / IMPORT_DIGEST_MAX + 1) * sizeof(void *)));
    for (char *rest = text, *line; (line = strsep(&rest, "\n")) && *line;)
        list->images[list->n_images++] = new_image_info(line, a);
    return 0;
}

static int import_under_name(char *layout, const char *name, char *ret_digest) {
    pid_t tar;
    int archive = image_import_pack_directory(layout, &tar);
    if (archive < 0) return cli_fail(EXIT_FAILED, "cannot start tar: %s", err_text(archive));

    const int r = call(UNPRIVILEGED_IMPORT, name, archive, ret_digest);
    fd_close(&archive);
    (void) program_wait(tar); /* the import has verified each blob */
    return r;
}

/* The names in an archive are not trusted, so each takes its own import. */
static int import_image(void *ctx, char *layout, char *ret_digest) {
    const Orlop__BuildSpec *spec = ((const struct job *) ctx)->builder.spec;
    int r = import_under_name(layout, spec->image, ret_digest);
    for (size_t i = 0; !r && i < spec->n_tags; i++)
        r = import_under_name(layout, spec->tags[i], NULL);
    return r;
}

/* --- the process ----------------------------------------------------------------------------- */

static int check_options(const struct compose_build *what) {
    const bool wants_host = what->network && str_eq(what->network, "host");
    if (!wants_host && !what->privileged) return 0;
    return cli_fail(EXIT_MANIFEST, "%s: a build without root cannot have %s", what->image,
                    wants_host ? "`network: host`" : "`privileged`");
}

int unprivileged_job_main(struct cli *cli, const char *directory) {
    static struct job j = {.builder = {.request_objects = request_objects,
                                       .peer = {.fetch_image = fetch_image,
                                                .list_images = list_images,
                                                .import_image = import_image,
                                                .report_no_space = report_no_space,
                                                .ctx = &j}}};
    j.paths = &cli->paths;
    snprintf(cli->paths.state, sizeof cli->paths.state, "%s", directory);
    snprintf(cli->paths.run, sizeof cli->paths.run, "%s/run", directory);

    auto_fd int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    j.builder.channel = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
    if (j.builder.channel < 0 || dup2(null, STDIN_FILENO) < 0 ||
        fcntl(HELPER_CONTROL, F_SETFD, FD_CLOEXEC) < 0)
        return cli_fail(EXIT_FAILED, "cannot set up the builder: %s", err_text(errno));
    cli_observe_errors(report_error);

    int r = builder_job_receive(&j.builder, &cli->paths);
    if (!r) r = check_options(&j.builder.what);
    j.builder.what.tags = NULL; /* see import_image */
    if (!r) r = builder_job_run(&j.builder, cli, NULL);
    builder_job_fini(&j.builder);
    return r;
}
