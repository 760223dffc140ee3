// SPDX-License-Identifier: Apache-2.0
/* A fixed tag does not tell which commit its image is of. The image's revision label does. Without one, an image is known
 * to be old if an earlier commit has run it, and its build context has changed since. */
#include "ci_images.h"

#include "cli/core/cli.h"
#include "cli/operations/build/spec.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include <sys/param.h>

#define REVISION_LABEL "org.opencontainers.image.revision"

enum { SHORT_ID_LEN = 7 };

/* NULL: it has no such label. */
static const char *revision_of(const Orlop__ImageInfo *image) {
    for (size_t i = 0; i < image->n_labels; i++)
        if (str_starts(image->labels[i], REVISION_LABEL "="))
            return image->labels[i] + strlen(REVISION_LABEL "=");
    return NULL;
}

/* *RET is the label of S's pinned image, in A, or NULL. Returns an exit code. */
static int read_revision(struct client *c, const Orlop__Service *s, struct arena *a,
                         const char **ret) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    Orlop__ImageInfo *image;
    auto_free char *pinned =
        need(mem_printf("%.*s@%s", (int) strcspn(s->image, "@"), s->image, s->image_digest));
    q.name = pinned;
    const int r = client_call(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, a, &image);
    *ret = r ? NULL : revision_of(image);
    return r;
}

static bool names_commit(const char *revision, const char *commit) {
    return strlen(revision) >= SHORT_ID_LEN && str_starts(commit, revision);
}

/* The record of S's image for this commit. NULL: its context cannot be read, so nothing is known about it. */
static Orlop__SourceBuild *record_inputs(const struct ci_images *x, const Orlop__Service *s) {
    const struct compose_build *build;
    struct file_tree files;
    Orlop__BuildSpec spec;
    if (compose_build_of(x->project, s->name, &build) < 0 || compose_is_git_url(build->context))
        return NULL;

    file_tree_init(&files);
    const int r = build_spec_from_compose(build, &files, &spec, &(struct err){0});
    Orlop__SourceBuild *m = r < 0 ? NULL : build_reuse_begin(x->records, build, &spec);
    file_tree_fini(&files);
    if (m) build_reuse_finish(x->records, m, s->image_digest);
    return m;
}

enum context { CONTEXT_UNKNOWN, CONTEXT_SAME, CONTEXT_CHANGED };

/* Compares the image's build context with that of the last commit that has run the same image. */
static enum context compare_context(const struct ci_images *x, const Orlop__Service *s) {
    const Orlop__SourceBuild *m = record_inputs(x, s);
    enum context result = CONTEXT_UNKNOWN;
    for (size_t i = 0; m && i < x->records->n_earlier; i++) {
        const Orlop__SourceBuild *earlier = x->records->earlier[i];
        if (!str_eq(earlier->digest, m->digest)) continue;
        if (str_eq(earlier->inputs, m->inputs)) return CONTEXT_SAME;
        result = CONTEXT_CHANGED;
    }
    return result;
}

static bool is_tagged_with_commit(const char *image, const char *commit) {
    return memmem(image, strlen(image), commit, MIN(strlen(commit), (size_t) SHORT_ID_LEN));
}

static int check_service(const struct ci_images *x, const Orlop__Service *s, bool *ret_awaited) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const char *revision;
    const int r = read_revision(x->client, s, &a, &revision);
    if (r) return r;
    if (revision && !*revision) revision = NULL;

    const enum context context = x->needs_label ? CONTEXT_UNKNOWN : compare_context(x, s);
    if (revision && names_commit(revision, x->commit)) return 0;
    if (!x->needs_label && (context == CONTEXT_SAME || is_tagged_with_commit(s->image, x->commit)))
        return 0;
    if (!x->needs_label && !revision && context == CONTEXT_UNKNOWN) return 0;

    *ret_awaited = true;
    if (revision)
        return cli_fail(EXIT_MANIFEST, "%s is the image of commit %.7s, not of %.7s", s->image,
                        render_printable(revision), x->commit);
    if (x->needs_label)
        return cli_fail(EXIT_MANIFEST, "%s has no label " REVISION_LABEL ", which CI must set",
                        s->image);
    return cli_fail(
        EXIT_MANIFEST,
        "%s is still the image of an earlier commit, although its build context has changed; if CI "
        "builds the same image again, let it set the label " REVISION_LABEL,
        s->image);
}

int ci_images_check(const struct ci_images *x, const Orlop__App *app, bool *ret_awaited) {
    int r = 0;
    for (size_t i = 0; !r && i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        if (!compose_pull_of(x->project, s->name).built) continue;
        if (*s->image_digest) {
            r = check_service(x, s, ret_awaited);
        } else {
            *ret_awaited = true;
            r = EXIT_MANIFEST; /* the pull has printed why */
        }
    }
    return r;
}

bool ci_images_warn_if_stale(const struct ci_images *x, const Orlop__App *app) {
    const char *commit = x->commit;
    bool has_warned = false;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        const char *revision = NULL;
        if (compose_pull_of(x->project, s->name).built && *s->image_digest)
            (void) read_revision(x->client, s, &a, &revision); /* no label, no warning */
        if (!revision || !*revision || names_commit(revision, commit)) continue;

        render_message("orlop: warning: %s is the image of commit %.7s, not of %.7s", s->image,
                       render_printable(revision), commit);
        has_warned = true;
    }
    return has_warned;
}
