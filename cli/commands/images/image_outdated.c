// SPDX-License-Identifier: Apache-2.0
/* Compares each service's deployed digest with its registry's, since a pull may already have moved the local tag. */
#include <errno.h>
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/images/image_pull.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "image outdated [OPTIONS] [APP...]",
    .summary = "List the services whose tag names another image in its registry by now. It\n"
               "downloads no layers and changes nothing; 'orlop up --pull always' updates an app.\n"
               "If a registry cannot be asked, the state is unknown and the exit code is 1.",
    .max = -1};

struct check {
    struct client *client;
    struct registry_auths auths;
    struct arena arena;
    struct map lookups; /* "NAME PLATFORM" -> struct lookup */
    json_t *rows;
    bool all, any_unknown;
};

struct lookup {
    const Orlop__ImageInfo *image; /* NULL: see ERROR */
    struct err error;
};

static struct lookup request_image(struct check *k, uint32_t method, const Orlop__ImageRef *q) {
    struct lookup l = {0};
    void *response;
    if (client_try_untyped(k->client, method, &q->base, &k->arena, &response, &l.error) == 0)
        l.image = response;
    return l;
}

/* Each name is requested once, because registries have rate limits. */
static const struct lookup *resolve_in_registry_cached(struct check *k, const char *name,
                                                       const char *platform) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    auto_free char *key = need(mem_printf("%s %s", name, platform));
    struct lookup *l = map_get(&k->lookups, key);
    if (l) return l;
    q.name = name;
    q.platform = platform;
    q.ask = ORLOP__IMAGE_REF__ASK__ALWAYS;
    q.keep_name = true;
    q.login = image_find_registry_login(&k->auths, name, &k->arena);
    l = need(arena_alloc(&k->arena, sizeof *l));
    *l = request_image(k, ORLOP__METHOD__IMAGE_RESOLVE, &q);
    ensure(map_set(&k->lookups, key, l) == 0);
    return l;
}

/* Whether the name is that of a built or imported image, which no registry has. */
static bool is_built_or_imported_image(struct check *k, const char *name) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = name;
    q.known = true;
    const struct lookup l = request_image(k, ORLOP__METHOD__IMAGE_RESOLVE, &q);
    return l.image && l.image->origin == ORLOP__IMAGE_ORIGIN__IMAGE_FILE;
}

/* The registry resolves a tag for the platform of the requesting node, which may not be the service's. */
static const struct lookup *latest_image_for_service(struct check *k, const Orlop__Service *s) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    const struct lookup *l = resolve_in_registry_cached(k, s->image, "");
    if (l->image && str_eq(l->image->digest, s->image_digest)) return l;
    q.name = s->image_digest;
    const Orlop__ImageInfo *deployed = request_image(k, ORLOP__METHOD__IMAGE_INSPECT, &q).image;
    if (!deployed || !*deployed->arch || (!l->image && l->error.code != -ENOEXEC)) return l;
    auto_free char *platform = need(mem_printf("linux/%s", deployed->arch));
    return resolve_in_registry_cached(k, s->image, platform);
}

static void check_service(struct check *k, const char *app, const Orlop__Service *s) {
    const bool pinned = strchr(s->image, '@') || str_starts(s->image, "sha256:");
    const struct lookup *l = pinned || s->never_pull || is_built_or_imported_image(k, s->image)
                                 ? NULL
                                 : latest_image_for_service(k, s);
    const bool unknown = l && !l->image;
    const bool outdated = l && l->image && !str_eq(l->image->digest, s->image_digest);
    const char *state = outdated  ? "outdated"
                        : unknown ? "unknown"
                        : l       ? "current"
                        : pinned  ? "pinned"
                                  : "local";
    k->any_unknown |= unknown;
    if (!k->all && !unknown && !outdated) return;
    ensure(
        json_array_append_new(k->rows, json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s}", "app", app,
                                                 "service", s->name, "image", s->image, "state",
                                                 state, "deployed", s->image_digest, "available",
                                                 l && l->image ? l->image->digest : "", "error",
                                                 unknown ? l->error.text : "")) == 0);
}

static int check_app(struct check *k, const char *app) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    Orlop__AppSpecAnswer *response;
    q.app = app;
    q.as_accepted = true;
    const int r = client_call(k->client, ORLOP__METHOD__APP_OUTLINE, &q, &k->arena, &response);
    const Orlop__App *m = r ? NULL : response->app;
    for (size_t i = 0; m && i < m->n_services; i++) check_service(k, app, m->services[i]);
    return r;
}

static int check_apps(struct check *k, const struct args *named) {
    const Orlop__AppListRequest q = ORLOP__APP_LIST_REQUEST__INIT;
    Orlop__AppListAnswer *response = NULL;
    int r =
        named->n ? 0 : client_call(k->client, ORLOP__METHOD__APP_LIST, &q, &k->arena, &response);
    const Orlop__AppListAnswer *list = r ? NULL : response;
    for (size_t i = 0; list && !r && i < list->n_apps; i++) r = check_app(k, list->apps[i]->name);
    for (int i = 0; !r && i < named->n; i++) r = check_app(k, named->operands[i]);
    return r;
}

static json_t *short_digest(json_t *value, const struct field_of *) {
    const char *colon = strchr(json_string_value(value), ':');
    return need(json_sprintf("%.12s", colon ? colon + 1 : "-"));
}

static const struct field fields[] = {{"App", "app", NULL, COLUMN, NULL},
                                      {"Service", "service", NULL, COLUMN, NULL},
                                      {"Image", "image", NULL, COLUMN, NULL},
                                      {"State", "state", NULL, COLUMN, NULL},
                                      {"Deployed", "deployed", short_digest, COLUMN, NULL},
                                      {"Available", "available", short_digest, COLUMN, NULL},
                                      {"Error", "error", NULL, COLUMN_OF_SEVERAL, NULL},
                                      {0}};

int cmd_image_outdated(struct cli *cli, int argc, char **argv) {
    struct check k = {0};
    struct rows rows = {.usage = &usage, .fields = fields};
    const struct opt opts[] = {
        {'a', "all", NULL, OPT_FLAG, &k.all, "also list current, pinned and local images"},
        ROWS_FORMAT(&rows.format),
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    struct err err = {0};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    r = rows_check_format(&usage, rows.format);
    if (!r) r = client_open(cli, &c);
    if (!r && registry_auths_open(&k.auths, &err) < 0) r = cli_fail(EXIT_FAILED, "%s", err.text);
    if (r) return r;
    json_auto_t *list = k.rows = need(json_array());
    k.client = c;
    arena_init(&k.arena, CLIENT_ARENA_MAX);
    r = check_apps(&k, &args);
    rows.several = k.any_unknown;
    if (!r) r = rows_print(&rows, json_incref(list));
    registry_auths_close(&k.auths);
    map_fini(&k.lookups);
    arena_fini(&k.arena);
    return r ? r : k.any_unknown ? EXIT_FAILED : EXIT_OK;
}
