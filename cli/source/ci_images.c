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
static char *revision_of(const Orlop__ImageInfo *image) {
    for (size_t i = 0; i < image->n_labels; i++)
        if (str_starts(image->labels[i], REVISION_LABEL "="))
            return image->labels[i] + strlen(REVISION_LABEL "=");
    return NULL;
}

static int check_service(struct client *c, const Orlop__Service *s, const char *commit,
                         bool *ret_awaited) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    Orlop__ImageInfo *image;
    auto_free char *pinned =
        need(mem_printf("%.*s@%s", (int) strcspn(s->image, "@"), s->image, s->image_digest));
    q.name = pinned;
    const int r = client_call(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &a, &image);
    if (r) return r;

    char *revision = revision_of(image);
    if (revision && strlen(revision) >= SHORT_ID_LEN && str_starts(commit, revision)) return 0;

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
