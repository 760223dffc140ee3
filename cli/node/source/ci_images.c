// SPDX-License-Identifier: Apache-2.0
/* A fixed tag does not tell which commit its image is of, and neither does a change of its digest: CI may still be
 * pushing the previous commit. Only the image's revision label does. */
#include "ci_images.h"

#include "cli/core/cli.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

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

static int check_service(struct client *c, const Orlop__Service *s, const char *commit,
                         bool *ret_awaited) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const char *revision;
    const int r = read_revision(c, s, &a, &revision);
    if (r || (revision && names_commit(revision, commit))) return r;

    *ret_awaited = true;
    if (!revision)
        return cli_fail(EXIT_MANIFEST, "%s has no label " REVISION_LABEL ", which CI must set",
                        s->image);
    return cli_fail(EXIT_MANIFEST, "%s is the image of commit %.7s, not of %.7s", s->image,
                    render_printable(revision), commit);
}

int ci_images_check(struct client *c, struct compose_project *p, const Orlop__App *app,
                    const char *commit, bool *ret_awaited) {
    int r = 0;
    for (size_t i = 0; !r && i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        if (!compose_pull_of(p, s->name).built) continue;
        if (*s->image_digest) {
            r = check_service(c, s, commit, ret_awaited);
        } else {
            *ret_awaited = true;
            r = EXIT_MANIFEST; /* the pull has printed why */
        }
    }
    return r;
}

bool ci_images_warn_if_stale(struct client *c, struct compose_project *p, const Orlop__App *app,
                             const char *commit) {
    bool has_warned = false;
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *s = app->services[i];
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        const char *revision = NULL;
        if (compose_pull_of(p, s->name).built && *s->image_digest)
            (void) read_revision(c, s, &a, &revision); /* no label, no warning */
        if (!revision || !*revision || names_commit(revision, commit)) continue;

        render_message("orlop: warning: %s is the image of commit %.7s, not of %.7s", s->image,
                       render_printable(revision), commit);
        has_warned = true;
    }
    return has_warned;
}
