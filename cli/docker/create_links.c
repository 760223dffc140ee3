// SPDX-License-Identifier: Apache-2.0
/* `--link`: an alias and environment variables for another container. Unlike Docker's, the variables hold a name
 * instead of an address, because they are set once and the address can change at each start. */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "cli/core/cli.h"
#include "create.h"
#include "create_parts.h"
#include "proto/base/mem.h"
#include "proto/model/limits.h"
#include "proto/model/value.h"

/* LINK is "db", "db:alias", or "/db:/web/alias" as `inspect` returns it. */
static const char *alias_of(const json_t *link) {
    const char *text = json_string_value(link), *colon = strchr(text, ':'),
               *alias = colon ? colon + 1 : text;
    return strrchr(alias, '/') ? strrchr(alias, '/') + 1 : alias;
}

/* --- names ------------------------------------------------------------------------------------- */

static void add_link(json_t *list, const char *name, const json_t *link) {
    json_auto_t *one = need(json_sprintf("%s:%s", name + (*name == '/'), alias_of(link)));
    size_t i = 0;
    while (i < json_array_size(list) && !json_equal(json_array_get(list, i), one)) i++;
    if (i == json_array_size(list)) create_push(list, json_incref(one));
}

int create_links(const json_t *host, json_t *networking, const json_t *others, json_t *service,
                 struct err *err) {
    json_t *list = need(json_array()), *endpoint, *each;
    const char *key;
    size_t i;
    create_set(service, "external_links", list);
    json_array_foreach(json_object_get(host, "Links"), i, each) {
        auto_free char *name = create_text_before_colon(each);
        const json_t *other;
        if (create_find_referenced_container(others, "Links", name, &other, err) < 0)
            return -EINVAL;
        add_link(list, schema_text(other, "Name"), each);
    }
    json_object_foreach(json_object_get(networking, "EndpointsConfig"), key, endpoint) {
        /* The target of an endpoint's link need not exist yet. */
        json_array_foreach(json_object_get(endpoint, "Links"), i, each) {
            auto_free char *name = create_text_before_colon(each);
            add_link(list, name, each);
        }
    }
    return 0;
}

json_t *docker_render_links(const json_t *sent, const Orlop__Service *s, const char *name) {
    json_t *list = need(json_array()), *each;
    size_t i;
    json_array_foreach(sent, i, each) {
        for (size_t k = 0; k < s->n_external_links; k++) {
            const Orlop__KeyValue *link = s->external_links[k];
            if (str_eq(link->key, alias_of(each)))
                create_push(list, json_sprintf("/%s:/%s/%s", link->value, name, link->key));
        }
    }
    if (json_array_size(list)) return list;
    json_decref(list);
    return json_null();
}

/* --- variables --------------------------------------------------------------------------------- */

struct linked {
    Orlop__Service *service;
    struct arena *arena;
    const char *alias;
};

static void to_variable_name(char *text) {
    for (; *text; text++) *text = *text == '-' ? '_' : (char) toupper((unsigned char) *text);
}

/* Adds ALIAS_PART[_MORE], unless the container already sets it. */
static void add_variable(const struct linked *l, const char *part, const char *more,
                         const char *value) {
    Orlop__Service *s = l->service;
    auto_free char *head = need(mem_printf("%s_%s", l->alias, part));
    to_variable_name(head);
    auto_free char *key = need(mem_printf("%s%s%s", head, *more ? "_" : "", more));
    for (size_t i = 0; i < s->n_environment; i++)
        if (str_eq(s->environment[i]->key, key)) return;
    if (s->n_environment < LIMIT_LIST && value_variable(key, NULL) == 0)
        create_add_pair(&s->environment, &s->n_environment, key, value, l->arena);
}

/* PORT: "80/tcp". */
static void add_port_variables(const struct linked *l, const char *port, bool first) {
    auto_free char *number = need(mem_strndup(port, strcspn(port, "/")));
    const char *protocol = strchr(port, '/') ? strchr(port, '/') + 1 : "tcp";
    auto_free char *part = need(mem_printf("PORT_%s_%s", number, protocol)),
                   *url = need(mem_printf("%s://%s:%s", protocol, l->alias, number));
    if (first) add_variable(l, "PORT", "", url);
    add_variable(l, part, "", url);
    add_variable(l, part, "ADDR", l->alias);
    add_variable(l, part, "PORT", number);
    add_variable(l, part, "PROTO", protocol);
}

static void add_link_variables(const struct linked *l, const json_t *config) {
    json_t *ports = json_object_get(config, "ExposedPorts"), *each;
    auto_free char *name = need(mem_printf("/%s/%s", l->service->container_name, l->alias));
    const char *port, *lowest = NULL;
    size_t i;
    add_variable(l, "NAME", "", name);
    json_object_foreach(ports, port, each) {
        if (!lowest || strverscmp(port, lowest) < 0) lowest = port;
    }
    json_object_foreach(ports, port, each) {
        add_port_variables(l, port, port == lowest);
    }
    json_array_foreach(json_object_get(config, "Env"), i, each) {
        const char *text = json_string_value(each), *equals = strchr(text, '=');
        auto_free char *key = need(mem_strndup(text, strcspn(text, "=")));
        if (equals && !str_eq(key, "HOME") && !str_eq(key, "PATH"))
            add_variable(l, "ENV", key, equals + 1);
    }
}

void create_link_variables(Orlop__Service *s, const json_t *host, const json_t *others,
                           struct arena *a) {
    size_t own = s->n_environment, i;
    json_t *each;
    json_array_foreach(json_object_get(host, "Links"), i, each) {
        auto_free char *name = create_text_before_colon(each);
        add_link_variables(&(struct linked){s, a, alias_of(each)},
                           json_object_get(json_object_get(others, name), "Config"));
    }
    docker_set_json_annotation(s, DOCKER_NOTE_LINKED,
                               json_integer((json_int_t) (s->n_environment - own)), a);
}
