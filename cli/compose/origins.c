// SPDX-License-Identifier: Apache-2.0
/* Tells the scheduler which settings of each service came from variables and env files, so that a rollback can keep them. */
#include <errno.h>
#include <openssl/evp.h>

#include "api.pb-c.h"
#include "manifest.h"
#include "proto/base/hex.h"
#include "proto/model/origin.h"

enum { DIGEST_BYTES = 8 };

struct origins {
    struct cf_manifest m;
    struct cf_node *of_release; /* the variables that select an image */
    Orlop__ServiceOrigin **list;
    size_t n;
};

static const char *short_digest(struct cf_manifest *m, const char *text) {
    unsigned char sum[EVP_MAX_MD_SIZE];
    char *hex = cf_m_alloc(m, 2 * DIGEST_BYTES + 1);
    if (EVP_Digest(text, strlen(text), sum, NULL, EVP_sha256(), NULL) != 1) cf_no_memory(m->c);
    hex_encode(sum, DIGEST_BYTES, hex);
    return hex;
}

#define NEW(m, name)                                                                               \
    ({                                                                                             \
        auto new_ = pb_new((m)->a, name);                                                          \
        if (!new_) cf_no_memory((m)->c);                                                           \
        new_;                                                                                      \
    })

/* --- one setting ----------------------------------------------------------------------------- */

/* A tag or a commit is part of the release, and goes back with it. A source's environment has only its commit. */
static bool is_of_release(const struct origins *x, const char *name) {
    const struct compose_project *c = x->m.c;
    return cf_get(x->of_release, name) || (c->is_commit && cf_get(c->environ, name));
}

static void add_text(struct compose_project *c, struct cf_text *text, const char *s) {
    cf_text_add(c, text, s, strlen(s));
    cf_text_putc(c, text, '\n');
}

static void add_node(struct origins *x, const struct cf_node *n, struct cf_text *text,
                     Orlop__Interpolation *to) {
    struct compose_project *c = x->m.c;
    const struct cf_node *origin = cf_origin_of(c, n);
    if (!origin) {
        if (cf_is(n, CF_STR)) add_text(c, text, n->s);
        for (uint32_t i = 0; cf_is(n, CF_SEQ) && i < n->n; i++) add_node(x, n->items[i], text, to);
        return;
    }

    const struct cf_node *variables = cf_get(origin, "variables");
    add_text(c, text, cf_get_str(origin, "text"));
    for (uint32_t i = 0; i < variables->n; i++) {
        const char *name = variables->entries[i].key, *value = cf_get_str(variables, name);
        if (is_of_release(x, name)) {
            add_text(c, text, value ? value : "");
            continue;
        }
        Orlop__KeyValue *v = NEW(&x->m, key_value);
        v->key = cf_m_text(&x->m, name);
        if (value) v->value = short_digest(&x->m, value);
        CF_M_ADD(&x->m, to->variables, to->n_variables, v);
    }
}

static void add_setting(struct origins *x, Orlop__Origin *to, const char *prefix, const char *name,
                        const struct cf_node *n) {
    struct cf_manifest *m = &x->m;
    struct cf_text text = {0};
    Orlop__Interpolation found = ORLOP__INTERPOLATION__INIT;
    if (!n || (!n->has_origin && !cf_is(n, CF_SEQ))) return;
    add_node(x, n, &text, &found);
    if (!found.n_variables) return;

    Orlop__Interpolation *copy = NEW(m, interpolation);
    *copy = found;
    copy->setting = cf_m_text(m, cf_printf(m->c, "%s%s", prefix, name));
    copy->text_digest = short_digest(m, cf_text_str(m->c, &text));
    CF_M_ADD(m, to->interpolations, to->n_interpolations, copy);
}

/* --- one service ----------------------------------------------------------------------------- */

static void add_environment(struct origins *x, Orlop__Origin *to, const struct cf_node *map) {
    for (uint32_t i = 0; map && i < map->n; i++) {
        const struct cf_entry *e = &map->entries[i];
        if (e->value->of_env_file)
            CF_M_ADD(&x->m, to->from_env_files, to->n_from_env_files, cf_m_text(&x->m, e->key));
        else
            add_setting(x, to, ORIGIN_ENVIRONMENT, e->key, e->value);
    }
}

static void add_configs(struct origins *x, Orlop__Origin *to, const Orlop__Service *def) {
    struct compose_project *c = x->m.c;
    for (size_t i = 0; i < def->n_configs; i++) {
        const char *name = def->configs[i]->source;
        const struct cf_node *config = cf_get(cf_get(c->model, "configs"), name);
        const struct cf_node *content = cf_get(config, "content"),
                             *env = cf_get(config, "environment");
        if (cf_is(env, CF_STR)) content = cf_pass_variable(c, env->s, env);
        add_setting(x, to, ORIGIN_CONFIGS, name, content);
    }
}

static void add_service(struct origins *x, const Orlop__Service *def, const struct cf_node *n) {
    Orlop__ServiceOrigin *m = NEW(&x->m, service_origin);
    Orlop__Origin *o = m->origin = NEW(&x->m, origin);
    if (def->origin) *o = *def->origin; /* `up --no-recreate` has kept all but the count */
    const struct cf_node *count = cf_get(cf_get(n, "deploy"), "replicas");
    if (!count) count = cf_get(n, "scale");

    m->service = def->name;
    m->keep_replicas = !count;
    o->has_replicas = count != NULL;
    o->replicas = count ? (uint32_t) count->u : 0;
    CF_M_ADD(&x->m, x->list, x->n, m);
    if (def->origin) return;

    o->built = cf_get(n, "build") != NULL;
    add_environment(x, o, cf_get(n, "environment"));
    add_setting(x, o, "", "command", cf_get(n, "command"));
    add_setting(x, o, "", "entrypoint", cf_get(n, "entrypoint"));
    add_setting(x, o, "", "healthcheck", cf_get(cf_get(n, "healthcheck"), "test"));
    add_configs(x, o, def);
}

/* A worker often runs the image that another service builds. */
static void mark_users_of_built_images(const struct origins *x, const Orlop__Service *const *defs) {
    struct cf_node *built = cf_new(x->m.c, CF_MAP, NULL);
    for (size_t i = 0; i < x->n; i++)
        if (x->list[i]->origin->built) cf_put(x->m.c, built, defs[i]->image, built);
    for (size_t i = 0; i < x->n; i++)
        x->list[i]->origin->built = cf_get(built, defs[i]->image) != NULL;
}

static void list_origins(struct compose_project *c, void *arg) {
    struct origins *x = arg;
    const Orlop__App *app = x->m.app;
    const struct cf_node *services = cf_get(c->model, "services");
    const Orlop__Service **defs = cf_alloc(c, (app->n_services + 1) * sizeof *defs);

    x->of_release = cf_new(c, CF_MAP, NULL);
    for (uint32_t i = 0; services && i < services->n; i++) {
        const struct cf_node *origin = cf_origin_of(c, cf_get(services->entries[i].value, "image"));
        const struct cf_node *variables = cf_get(origin, "variables");
        for (uint32_t k = 0; variables && k < variables->n; k++)
            cf_put(c, x->of_release, variables->entries[k].key, variables->entries[k].value);
    }

    for (size_t i = 0; i < app->n_services; i++) {
        const struct cf_node *n = cf_get(services, app->services[i]->name);
        if (!n) continue;
        defs[x->n] = app->services[i];
        add_service(x, app->services[i], n);
    }
    mark_users_of_built_images(x, defs);
}

int compose_origins(struct compose_project *c, struct arena *a, Orlop__AppApplyRequest *to) {
    struct origins x = {.m = {.c = c, .a = a, .model = c->model, .app = to->app}};
    const int r = cf_guard(c, list_origins, &x);
    to->origins = x.list;
    to->n_origins = x.n;
    return r;
}
