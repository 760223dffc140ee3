// SPDX-License-Identifier: Apache-2.0
#include "app_images.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/dry_run.h"
#include "cli/images/image_pull.h"
#include "cli/operations/build/build_service.h"
#include "cli/output/render.h"
#include "client_binds.h"
#include "pipeline.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"

struct provider {
    const struct app_images *how;
    Orlop__App *app;
    struct arena *arena;
    struct registry_auths auths;
    struct strv built;
    struct strv asked; /* registries whose credentials were already looked up */
    int missing;       /* exit code for a missing image */
};

static void print_compose_file_location(const struct provider *p, const char *path) {
    const char *file;
    unsigned line, column;
    if (!p->how->origin && compose_locate(p->how->project, path, &file, &line, &column))
        fprintf(stderr, "%s:%u:%u: ", file, line, column);
}

/* Whether the name specifies a registry other than Docker Hub. */
static bool names_non_hub_registry(const char *image) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    return image_name_parse(image, &full, hex, NULL) == 0 && !str_starts(full, "docker.io/");
}

/* PATH is the Compose key that names IMAGE. LOST_ON is the node that had it, or "". */
static int report_missing(const struct provider *p, const char *path, const char *image,
                          const char *lost_on) {
    if (p->how->origin) path = p->how->origin;
    print_compose_file_location(p, path);
    str_make_printable(str_writable(image), "");
    auto_free char *fact = need(
        *lost_on ? mem_printf("image '%s' was only on %s, which is unreachable", image, lost_on)
                 : mem_printf("no such image '%s'", image));
    /* The error of another registry than Docker Hub is already printed. */
    auto_free char *text = need(
        names_non_hub_registry(image)
            ? mem_printf("%s: %s, and it was not pulled", path, fact)
            : mem_printf("%s: %s: import it with 'orlop image import FILE %s'", path, fact, image));
    fprintf(stderr, "%s\n", text);
    cli_note_error(text);
    return EXIT_MANIFEST;
}

/* ---- logins ---- */

/* The app carries the credentials, because each node pulls when it gets a container. */
static void add_registry_login(struct provider *p, const char *image) {
    Orlop__App *app = p->app;
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    if (image_name_parse(image, &full, hex, NULL) < 0) return; /* reported elsewhere */
    full[strcspn(full, "/")] = 0;
    if (strv_has(&p->asked, full)) return; /* a credential helper may prompt */
    ensure(strv_add(&p->asked, full) == 0);
    Orlop__RegistryLogin *l = image_find_registry_login(&p->auths, image, p->arena);
    if (!l) return;
    Orlop__RegistryLogin **all = need(arena_alloc(p->arena, (app->n_logins + 1) * sizeof(void *)));
    if (app->n_logins) memcpy(all, app->logins, app->n_logins * sizeof(void *));
    all[app->n_logins++] = l;
    app->logins = all;
}

/* ---- the pipeline's steps ---- */

static void send_request(struct provider *p, struct pipeline *line) {
    void *response;
    if (line->ref.ask)
        line->ref.login = image_find_registry_login(&p->auths, line->image, p->arena);
    line->error.code = client_try_untyped(p->how->client, line->method, line->request, p->arena,
                                          &response, &line->error);
    if (line->error.code >= 0) line->response = response;
}

static int pull(struct provider *p, struct pipeline *line) {
    const struct image_pull what = {.name = line->image,
                                    .platform = line->policy.platform,
                                    .for_app = p->app->name,
                                    .quiet = p->how->quiet};
    const Orlop__ImageInfo *m;
    bool fresh;
    int r = image_pull_run(p->how->client, &what, p->arena, &m, &fresh);
    if (!r) line->response = m;
    return r == EXIT_NOT_RUNNING || r == EXIT_INTERRUPTED ? r : 0;
}

static int build(struct provider *p, const struct pipeline *line) {
    const struct app_images *how = p->how;
    const struct build_options o = {.quiet = how->quiet, .done = &p->built};
    if (line->pull_failed) render_message("%s: not pulled; building it instead", line->image);
    const int r = build_service(how->cli, how->client, how->project, line->service->name, &o);
    if (r == EXIT_NOT_PERMITTED && line->pull_failed)
        render_message("If %s is already in its registry, fix the pull error above instead.",
                       line->image);
    return r;
}

static int perform_pipeline_step(struct provider *p, struct pipeline *line,
                                 enum pipeline_step step) {
    const struct err *err = &line->error;
    if (line->image) add_registry_login(p, line->image);
    switch (step) {
    case PIPELINE_DONE:
        break;
    case PIPELINE_REQUEST:
        send_request(p, line);
        break;
    case PIPELINE_PULL:
        return pull(p, line);
    case PIPELINE_BUILD:
        return build(p, line);
    case PIPELINE_WOULD_PULL:
        dry_run_print("Image", line->image, "Pulled");
        break;
    case PIPELINE_WOULD_BUILD:
        dry_run_print("Image", line->image, "Built");
        break;
    case PIPELINE_UNCHECKED:
        dry_run_print("Image", line->image, "Not checked: it would be pulled again");
        break;
    case PIPELINE_MISSING:
        p->missing = report_missing(p, line->path, line->image, line->lost_on);
        break;
    case PIPELINE_WARNING:
        if (err->code == -EEXIST && p->how->origin) break; /* it is about a key of a Compose file */
        render_message("orlop: %s: %s", line->service->name, err->text);
        break;
    case PIPELINE_VOLUMES_UNKNOWN:
        return cli_fail(cli_exit_of(err->code), "%s", err->text);
    case PIPELINE_FAILED:
        if (!line->image) return cli_fail(EXIT_MANIFEST, "%s", err->text);
        return cli_fail(cli_exit_of(err->code), "image '%s': %s", line->image, err->text);
    }
    return 0;
}

int app_images_pull_or_build(const struct app_images *how, Orlop__App *app, struct arena *a) {
    client_set_deployed_app(app->name);
    struct provider p = {.how = how, .app = app, .arena = a};
    struct err err = {0};
    int r = 0;
    if (registry_auths_open(&p.auths, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    struct pipeline line = {.project = how->project,
                            .app = app,
                            .arena = a,
                            .only = how->only,
                            .flags = {.pull = how->pull,
                                      .build = how->build,
                                      .no_build = how->no_build,
                                      .pull_built = how->pull_built},
                            .keep_pinned = how->keep_pinned,
                            .dry_run = how->dry_run};
    for (enum pipeline_step step; !r && (step = pipeline_next(&line)) != PIPELINE_DONE;)
        r = perform_pipeline_step(&p, &line, step);
    if (how->uncertain) pipeline_list_uncertain_services(&line, how->uncertain);
    registry_auths_close(&p.auths);
    strv_fini(&p.built);
    strv_fini(&p.asked);
    if (!r) r = p.missing;
    return r ? r : client_binds_upload_as_images(how, app, a);
}
