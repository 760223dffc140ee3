// SPDX-License-Identifier: Apache-2.0
/* A file may have been changed since `docker compose up`, and its variables may have other values now: under sudo, mostly
 * none. */
#include "cli/docker/inspect.h"
#include "describe.h"
#include "proto/template.h"
#include "runtime/base/image_name.h"

struct compared {
    const Orlop__App *app;
    const Orlop__Service *s;
    const json_t *container, *config, *image;
    struct strv *ret;
};

static void differs(const struct compared *x, const char *what, const char *which) {
    found_say(x->ret, "%s: %s%s%s", x->s->name, what, *which ? " " : "", which);
}

static bool is_same_image(const char *a, const char *b) {
    auto_free char *x = NULL, *y = NULL;
    char hex[IMAGE_HEX_MAX];
    return image_name_parse(a, &x, hex, NULL) == 0 && image_name_parse(b, &y, hex, NULL) == 0 &&
           x && y && str_eq(x, y);
}

/* HAS false: the file leaves it to the image. */
static void compare_words(const struct compared *x, const char *member, const char *what, bool has,
                          char **words, size_t n) {
    json_t *runs = json_object_get(x->config, member), *said = docker_texts(words, n);
    const json_t *wanted = has && n ? said : json_object_get(x->image, member);
    if (create_is_default(runs) ? has && n : !json_equal(runs, wanted)) differs(x, what, "");
    json_decref(said);
}

static void compare_environment(const struct compared *x) {
    json_t *said = need(json_array()), *runs = json_object_get(x->config, "Env"), *each;
    size_t i;
    for (i = 0; i < x->s->n_environment; i++) {
        const Orlop__KeyValue *v = x->s->environment[i];
        auto_free char *pair = need(mem_printf("%s=%s", v->key, v->value));
        if (!found_has(runs, pair)) differs(x, "the variable", v->key);
        found_add(said, pair);
    }
    json_array_foreach(runs, i, each) {
        const char *pair = json_string_value(each);
        if (!pair || !strchr(pair, '=') || found_has(said, pair) ||
            found_has(json_object_get(x->image, "Env"), pair))
            continue;
        auto_free char *name = need(mem_strndup(pair, strcspn(pair, "=")));
        differs(x, "the variable", name);
    }
    json_decref(said);
}

/* Docker Compose mounts secrets and configs from their files. */
static bool is_content(const Orlop__Service *s, const char *target) {
    for (size_t i = 0; i < s->n_secrets; i++)
        if (str_eq(s->secrets[i]->target, target)) return true;
    for (size_t i = 0; i < s->n_configs; i++)
        if (str_eq(s->configs[i]->target, target)) return true;
    return false;
}

static bool is_same_mount(const struct compared *x, const json_t *runs, const Orlop__Mount *m) {
    char name[TEMPLATE_VOLUME_MAX];
    const char *target = shape_text(runs, "Destination"), *volume = shape_text(runs, "Name");
    if (str_eq(shape_text(runs, "Type"), "bind"))
        return m ? m->kind == ORLOP__MOUNT__KIND__BIND &&
                       str_eq(m->source, shape_text(runs, "Source"))
                 : is_content(x->s, target);
    if (!str_eq(shape_text(runs, "Type"), "volume")) return true;
    if (m && m->kind != ORLOP__MOUNT__KIND__VOLUME) return false;
    if (!m && !json_object_get(json_object_get(x->image, "Volumes"), target)) return false;
    const Orlop__Volume *v = m ? found_volume_in(x->app, m->source) : NULL;
    uint32_t slot = (uint32_t) shape_integer(x->container, "Slot");
    return v ? str_eq(template_volume(v->name, x->s->name, slot, name), volume)
             : found_is_anonymous(volume);
}

static void compare_mounts(const struct compared *x) {
    json_t *seen = need(json_array()), *each;
    size_t i;
    json_array_foreach(json_object_get(x->container, "Mounts"), i, each) {
        const char *target = shape_text(each, "Destination");
        const Orlop__Mount *m = found_mount_in(x->s, target);
        if (m) found_add(seen, m->target);
        if (!is_same_mount(x, each, m)) differs(x, "what is mounted at", target);
    }
    for (i = 0; i < x->s->n_mounts; i++) {
        const Orlop__Mount *m = x->s->mounts[i];
        if (m->kind != ORLOP__MOUNT__KIND__TMPFS && !found_has(seen, m->target))
            differs(x, "what is mounted at", m->target);
    }
    json_decref(seen);
}

/* What one of two lists of texts has alone. Both are taken. */
static void compare_lists(const struct compared *x, const char *what, json_t *a, json_t *b) {
    json_t *each;
    size_t i;
    json_array_foreach(a, i, each) {
        if (!found_has(b, json_string_value(each))) differs(x, what, json_string_value(each));
    }
    json_array_foreach(b, i, each) {
        if (!found_has(a, json_string_value(each))) differs(x, what, json_string_value(each));
    }
    json_decref(a);
    json_decref(b);
}

static json_t *port_text(const char *address, uint32_t published, const char *target) {
    bool any = !*address || str_eq(address, "0.0.0.0");
    return json_sprintf("%s%s%u:%s", any ? "" : address, any ? "" : ":", published, target);
}

/* Those that are named: not those that are chosen, of all or of a range. */
static void compare_ports(const struct compared *x) {
    json_t *runs = need(json_array()), *said = need(json_array()), *list, *each;
    const char *target;
    size_t i;
    uint32_t published;
    json_object_foreach(swarm_get(x->container, "HostConfig.PortBindings"), target, list) {
        json_array_foreach(list, i, each) {
            if (str_to_u32(shape_text(each, "HostPort"), UINT16_MAX, &published) == 0 && published)
                create_push(runs, port_text(shape_text(each, "HostIp"), published, target));
        }
    }
    for (i = 0; i < x->s->n_ports; i++) {
        const Orlop__Port *p = x->s->ports[i];
        auto_free char *to = need(mem_printf("%u/%s", p->target, docker_protocol(p->protocol)));
        if (p->published && !p->first) create_push(said, port_text(p->host_ip, p->published, to));
    }
    compare_lists(x, "the port", runs, said);
}

static void compare_networks(const struct compared *x) {
    json_t *runs = need(json_array()), *said = need(json_array()), *each;
    const char *name;
    json_object_foreach(swarm_get(x->container, "NetworkSettings.Networks"), name, each) {
        if (!str_eq(name, x->s->network_mode)) found_add(runs, name);
    }
    for (size_t i = 0; i < x->s->n_networks; i++)
        for (size_t k = 0; k < x->app->n_networks; k++)
            if (str_eq(x->app->networks[k]->key, x->s->networks[i]->network))
                found_add(said, x->app->networks[k]->name);
    compare_lists(x, "the network", runs, said);
}

static void compare_container(const struct compared *x, bool of_stack) {
    const Orlop__Service *s = x->s;
    const char *user = shape_text(x->config, "User");
    if (!is_same_image(s->image, shape_text(x->config, "Image"))) differs(x, "the image", "");
    compare_words(x, "Entrypoint", "the entrypoint", s->has_entrypoint, s->entrypoint,
                  s->n_entrypoint);
    compare_words(x, "Cmd", "the command", s->has_command, s->command, s->n_command);
    if (!str_eq(user, s->user) && (*s->user || !str_eq(user, shape_text(x->image, "User"))))
        differs(x, "the user", "");
    compare_environment(x);
    compare_mounts(x);
    if (of_stack) return; /* the rest is its service's there */
    compare_ports(x);
    compare_networks(x);
}

void describe_differences(const json_t *found, const Orlop__App *app, struct strv *ret) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(found, "Containers"), i, each) {
        const struct compared x = {.app = app,
                                   .s = found_service_in(app, shape_text(each, "Service")),
                                   .container = each,
                                   .config = json_object_get(each, "Config"),
                                   .image = found_image(found, each),
                                   .ret = ret};
        if (x.s) compare_container(&x, shape_flag(found, "Stack"));
        if (!x.s) found_say(ret, "%s: the whole service", shape_text(each, "Service"));
    }
}
