// SPDX-License-Identifier: Apache-2.0
#include "proto/model/docker_socket.h"

#include <string.h>

#include "proto/base/str.h"
#include "proto/model/constraint.h"

const char *docker_socket_normalize_var_run(const char *path) {
    return str_eq(path, "/var/run") || str_starts(path, "/var/run/") ? path + strlen("/var") : path;
}

bool docker_socket_is_path(const char *source) {
    return str_eq(docker_socket_normalize_var_run(source), "/run/docker.sock") ||
           str_eq(source, DOCKER_SOCKET_NOWHERE);
}

static bool is_inside_bind_mount(const Orlop__Service *s, const char *target) {
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        const char *folder = docker_socket_normalize_var_run(m->target);
        if (m->kind == ORLOP__MOUNT__KIND__BIND && !docker_socket_is_path(m->source) &&
            str_starts(target, folder) && target[strlen(folder)] == '/')
            return true;
    }
    return false;
}

bool docker_socket_is(const Orlop__Service *s, const Orlop__Mount *m) {
    return m->kind == ORLOP__MOUNT__KIND__BIND && docker_socket_is_path(m->source) &&
           s->docker_api != ORLOP__SERVICE__DOCKER_API__NODE &&
           !is_inside_bind_mount(s, docker_socket_normalize_var_run(m->target));
}

bool docker_socket_wanted(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_mounts; i++)
        if (docker_socket_is(s, s->mounts[i])) return true;
    return false;
}

static bool constrains_node_or_role(const char *text) {
    struct constraint c;
    if (constraint_parse(text, &c, NULL) < 0) return false;
    return str_eq(c.key, "node.role") ||
           (!c.differs && (str_eq(c.key, "node.id") || str_eq(c.key, "node.hostname")));
}

bool docker_socket_needs_manager(const Orlop__App *app, const Orlop__Service *s) {
    if (*app->tenant || s->docker_api != ORLOP__SERVICE__DOCKER_API__ALL) return false;
    for (size_t i = 0; s->placement && i < s->placement->n_constraints; i++)
        if (constrains_node_or_role(s->placement->constraints[i])) return false;
    return docker_socket_wanted(s);
}
