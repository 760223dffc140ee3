// SPDX-License-Identifier: Apache-2.0
#include "app_images.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/dry_run.h"
#include "cli/compose/pre_start.h"
#include "cli/images/image_pull.h"
#include "cli/operations/build/build_service.h"
#include "client_binds.h"
#include "image_volumes.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "route_ports.h"

struct provider {
    const struct app_images *how;
    Orlop__App *app;
    struct arena *arena;
    struct registry_auths auths;
    struct strv built;
    struct strv asked; /* registries whose login was looked for */
    int missing;       /* the exit code then */
};

static void say_place(const struct provider *p, const char *path) {
    const char *file;
    unsigned line, column;
    if (compose_locate(p->how->project, path, &file, &line, &column))
        fprintf(stderr, "%s:%u:%u: ", file, line, column);
}

/* It names one itself. */
static bool is_of_a_registry(const char *image) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    return image_name_parse(image, &full, hex, NULL) == 0 && !str_starts(full, "docker.io/");
}

/* PATH: of the key that names it. LOST_ON: the machine that had it; "": none had. */
static int say_missing(const struct provider *p, const char *path, char *image,
                       const char *lost_on) {
    say_place(p, path);
    str_make_printable(image, "");
    if (*lost_on)
        fprintf(stderr, "%s: image '%s' was only on %s, which is unreachable", path, image,
                lost_on);
    else
        fprintf(stderr, "%s: no such image '%s'", path, image);
    if (is_of_a_registry(image)) /* whose answer stands above */
        fputs(", and it was not pulled\n", stderr);
    else
        fprintf(stderr, ": import it with 'orlop image import FILE %s'\n", image);
    return EXIT_MANIFEST;
}

/* ---- logins ---- */

/* Nodes pull for themselves when a container comes to them. */
static void add_login(struct provider *p, const char *image) {
    Orlop__App *app = p->app;
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    if (image_name_parse(image, &full, hex, NULL) < 0) return; /* said elsewhere */
    full[strcspn(full, "/")] = 0;
    if (strv_has(&p->asked, full)) return; /* a helper may ask a person */
    ensure(strv_add(&p->asked, full) == 0);
    Orlop__RegistryLogin *l = image_login(&p->auths, image, p->arena);
    if (!l) return;
    Orlop__RegistryLogin **all = need(arena_alloc(p->arena, (app->n_logins + 1) * sizeof(void *)));
    if (app->n_logins) memcpy(all, app->logins, app->n_logins * sizeof(void *));
    all[app->n_logins++] = l;
    app->logins = all;
}

/* ---- one image ---- */

static struct compose_pull policy_of(const struct provider *p, const Orlop__Service *s) {
    struct compose_pull pull = pre_start_pull_of(p->how->project, p->app, s);
    const char *all = p->how->pull;
    if (all && str_eq(all, "always")) pull.when = COMPOSE_PULL_ALWAYS;
    if (all && str_eq(all, "never")) pull.when = COMPOSE_PULL_NEVER;
    if (all && str_eq(all, "missing")) pull.when = COMPOSE_PULL_MISSING;
    return pull;
}

struct found {
    char *digest;        /* NULL: it has to be pulled */
    const char *lost_on; /* the machine that had it, and is away; "": none had */
};

/* What the name means here, or, when that is too old, in its registry. */
static int resolve(struct provider *p, const char *image, const struct compose_pull *pull,
                   struct found *ret, struct err *err) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    void *answer;
    q.name = need(arena_strdup(p->arena, image));
    q.known = true;
    if (pull->when == COMPOSE_PULL_STALE) {
        q.ask = ORLOP__IMAGE_REF__ASK__STALE;
        q.stale_ms = pull->stale_ms;
        q.login = image_login(&p->auths, image, p->arena);
    }
    int r = client_try(p->how->client, ORLOP__METHOD__IMAGE_RESOLVE, &q.base,
                       &orlop__image_info__descriptor, p->arena, &answer, err);
    const Orlop__ImageInfo *m = answer;
    if (r < 0) return r;
    /* By this digest its registry gives it to the nodes that need it, whatever the tag means now. */
    bool is_given = *m->lost_on && m->origin == ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY &&
                    pull->when != COMPOSE_PULL_NEVER;
    if (!m->remote || is_given) ret->digest = m->digest;
    ret->lost_on = m->lost_on;
    return 0;
}

static int pull(struct provider *p, const char *path, char *image, const char *platform,
                const char *lost_on, char **ret_digest) {
    const struct image_pull what = {.name = image, .platform = platform, .quiet = p->how->quiet};
    const Orlop__ImageInfo *m;
    bool fresh;
    int r = image_pull_run(p->how->client, &what, p->arena, &m, &fresh);
    if (!r) {
        *ret_digest = m->digest;
        return 0;
    }
    if (r == EXIT_NOT_RUNNING || r == EXIT_INTERRUPTED) return r;
    p->missing = say_missing(p, path, image, lost_on);
    return 0;
}

static int pin(struct provider *p, const char *path, char *image, const struct compose_pull *policy,
               char **ret_digest) {
    struct err err = {0};
    struct found found = {.lost_on = ""};
    add_login(p, image);
    bool ask = policy->when != COMPOSE_PULL_ALWAYS || p->how->dry_run;
    int r = ask ? resolve(p, image, policy, &found, &err) : 0;
    if (r < 0 && r != -ENOENT) return cli_fail(cli_exit_of(r), "image '%s': %s", image, err.text);
    if (found.digest) {
        *ret_digest = found.digest;
        return 0;
    }
    if (p->how->dry_run) {
        dry_run_print("Image", image, policy->built ? "Built" : "Pulled");
        return 0;
    }
    if (policy->when != COMPOSE_PULL_NEVER && policy->when != COMPOSE_PULL_BUILD)
        return pull(p, path, image, policy->platform, found.lost_on, ret_digest);
    p->missing = say_missing(p, path, image, found.lost_on);
    return 0;
}

/* ---- services ---- */

static bool is_there(struct provider *p, const char *image) {
    const struct compose_pull here = {.when = COMPOSE_PULL_NEVER};
    struct found found = {0};
    struct err err = {0};
    return resolve(p, image, &here, &found, &err) == 0 && found.digest;
}

static int build(struct provider *p, const Orlop__Service *s, const struct compose_pull *policy) {
    const struct app_images *how = p->how;
    const struct build_options o = {.quiet = how->quiet, .done = &p->built};
    if (!policy->built || how->no_build || how->dry_run) return 0;
    if (!how->build && policy->when != COMPOSE_PULL_BUILD && is_there(p, s->image)) return 0;
    return build_service(how->cli, how->client, how->project, s->name, &o);
}

/* What the image of S is, when a service before it has the same and is as content with what is here. */
static char *digest_before(const struct provider *p, const Orlop__Service *s,
                           const struct compose_pull *policy) {
    for (size_t i = 0; i < p->app->n_services && p->app->services[i] != s; i++) {
        const Orlop__Service *o = p->app->services[i];
        struct compose_pull other = policy_of(p, o);
        if (!str_empty(o->image_digest) && str_eq(o->image, s->image) && !policy->built &&
            !other.built && other.when == policy->when && str_eq(other.platform, policy->platform))
            return o->image_digest;
    }
    return NULL;
}

/* Mounts are in the order of `volumes`; behind them are those of other services. */
static int provide_service(struct provider *p, Orlop__Service *s) {
    char path[256];
    const Orlop__Service *owner = pre_start_image_owner(p->app, s);
    struct compose_pull policy = policy_of(p, s);
    int r = owner ? 0 : build(p, s, &policy);
    if (r) return r;
    if (policy.built) policy.when = COMPOSE_PULL_NEVER; /* no registry has it */
    snprintf(path, sizeof path, "services.%s.%s", s->name, policy.built ? "build" : "image");
    char *known = owner ? owner->image_digest : digest_before(p, s, &policy);
    if (known)
        s->image_digest = known;
    else
        r = pin(p, path, s->image, &policy, &s->image_digest);
    if (!r) route_ports_resolve(p->how->client, s, p->arena);
    for (size_t i = 0; !r && i < s->n_mounts; i++) {
        Orlop__Mount *m = s->mounts[i];
        snprintf(path, sizeof path, "services.%s.volumes[%zu].source", s->name, i);
        if (m->kind == ORLOP__MOUNT__KIND__IMAGE)
            r = pin(p, path, m->source, &policy, &m->image_digest);
    }
    return r;
}

int app_images_provide(const struct app_images *how, Orlop__App *app, struct arena *a) {
    struct provider p = {.how = how, .app = app, .arena = a};
    struct err err = {0};
    int r = 0;
    if (registry_auths_open(&p.auths, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    for (size_t i = 0; !r && i < app->n_services; i++)
        if (!how->only->n || strv_has(how->only, app->services[i]->name))
            r = provide_service(&p, app->services[i]);
    registry_auths_close(&p.auths);
    strv_fini(&p.built);
    strv_fini(&p.asked);
    if (!r) r = p.missing;
    if (!r) r = image_volumes_share(how, app, a);
    return r ? r : client_binds_send(how, app, a);
}
