// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/spec.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/prepare/env.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/template.h"
#include "proto/model/tenant.h"
#include "proto/platform/os_names.h"
#include "runtime/keeper/client.h"

struct words {
    const char **v;
    size_t n;
};

static const char **add_words(struct arena *a, const char **to, const char *const *from, size_t n) {
    for (size_t i = 0; i < n; i++) {
        *to = arena_strdup(a, from[i]);
        if (!*to++) return NULL;
    }
    return to;
}

/* An entrypoint that the service gives hides the image's command. */
static int merge_argv(struct arena *a, const Orlop__Service *s, const struct image_config *image,
                      struct spec_merged *m, struct err *err) {
    struct words entry = {image->entrypoint.v, image->entrypoint.n};
    struct words cmd = {image->cmd.v, image->cmd.n};
    if (s->has_entrypoint) {
        entry = (struct words){s->entrypoint, s->n_entrypoint};
        cmd = (struct words){NULL, 0};
    }
    if (s->has_command) cmd = (struct words){s->command, s->n_command};
    m->n_argv = entry.n + cmd.n;
    if (m->n_argv == 0)
        return err_say(err, -EINVAL,
                       "nothing to run: neither the image %s nor the service gives a command",
                       s->image);
    m->argv = arena_alloc(a, (m->n_argv + 1) * sizeof *m->argv);
    const char **to = m->argv ? add_words(a, m->argv, entry.v, entry.n) : NULL;
    if (to) to = add_words(a, to, cmd.v, cmd.n);
    if (!to) return err_set(err, -ENOMEM, "cannot build the container's command");
    if (!*m->argv[0])
        return err_say(err, -EINVAL, "nothing to run: the first word of the command is empty");
    return 0;
}

static size_t key_length(const char *assignment) {
    const char *eq = strchr(assignment, '=');
    return eq ? (size_t) (eq - assignment) : strlen(assignment);
}

static char *assignment(struct arena *a, const char *key, const char *value,
                        const struct template_values *own) {
    size_t k = strlen(key), v = template_expand(value, own, NULL, 0);
    char *s = arena_alloc(a, k + v + 2);
    if (!s) return NULL;
    memcpy(s, key, k);
    s[k] = '=';
    (void) template_expand(value, own, s + k + 1, v + 1);
    return s;
}

/* Its service has a name that people never see. */
static bool is_run_of_job(const Orlop__TaskSpec *task) {
    return task->spec && task->spec->oneoff && task->spec->oneoff->run;
}

/* What the placeholders of a service's texts mean for one of its tasks. */
struct own_names {
    struct template_values values;
    char name[SPEC_NAME_MAX], slot[12], host[SPEC_HOSTNAME_MAX];
};

static const struct template_values *own_names(const Orlop__TaskSpec *task, struct own_names *o) {
    if (gethostname(o->host, sizeof o->host) < 0) *o->host = '\0';
    o->host[sizeof o->host - 1] = '\0';
    snprintf(o->slot, sizeof o->slot, "%u", task->slot);
    o->values = (struct template_values){{
        [TEMPLATE_SERVICE_NAME] = is_run_of_job(task) ? task->spec->oneoff->service : task->service,
        [TEMPLATE_NODE_ID] = task->node,
        [TEMPLATE_NODE_HOSTNAME] = o->host,
        [TEMPLATE_TASK_ID] = task->task,
        [TEMPLATE_TASK_NAME] = spec_task_name(task, o->name),
        [TEMPLATE_TASK_SLOT] = o->slot,
    }};
    return &o->values;
}

static bool is_unset(const Orlop__Service *s, const char *key, size_t len) {
    for (size_t i = 0; i < s->n_unset_environment; i++)
        if (strncmp(s->unset_environment[i], key, len) == 0 && !s->unset_environment[i][len])
            return true;
    return false;
}

static int merge_env(struct arena *a, const Orlop__TaskSpec *task, const struct image_config *image,
                     struct spec_merged *m, struct err *err) {
    const Orlop__Service *s = task->spec;
    char host[SPEC_HOSTNAME_MAX];
    struct own_names names;
    const struct template_values *own = own_names(task, &names);
    if (image->env.n > LIMIT_WORDS)
        return err_say(err, -E2BIG, "the image's environment has %zu variables; at most %d",
                       image->env.n, LIMIT_WORDS);
    m->env = arena_alloc(a, (image->env.n + s->n_environment + 2) * sizeof *m->env);
    if (!m->env) return err_set(err, -ENOMEM, "cannot build the container's environment");
    m->env[m->n_env++] = assignment(a, "HOSTNAME", spec_hostname(task, host), own);
    if (!m->env[0]) return err_set(err, -ENOMEM, "cannot build the container's environment");
    for (size_t i = 0; i < image->env.n; i++) {
        const char *e = image->env.v[i];
        size_t len = key_length(e);
        if (len == 0 || !e[len]) continue; /* "K" without "=": Docker drops it, too */
        if (is_unset(s, e, len)) continue;
        char *copy = arena_strdup(a, e);
        if (!copy) return err_set(err, -ENOMEM, "cannot build the container's environment");
        m->env[m->n_env++] = copy;
    }
    for (size_t i = 0; i < s->n_environment; i++) {
        const Orlop__KeyValue *kv = s->environment[i];
        char *made = assignment(a, kv->key, kv->value, own);
        if (!made) return err_set(err, -ENOMEM, "cannot build the container's environment");
        m->env[m->n_env++] = made;
    }
    return env_unique(m->env, &m->n_env) < 0
               ? err_set(err, -ENOMEM, "cannot build the container's environment")
               : 0;
}

static uint64_t or_else(uint64_t v, uint64_t image, uint64_t fallback) {
    return v ? v : image ? image : fallback;
}

/* ["CMD", ...], ["CMD-SHELL", text], ["NONE"] -> argv. */
static int probe_argv(struct arena *a, struct words test, struct spec_health *h, struct err *err) {
    static const char *const shell[] = {"/bin/sh", "-c"};
    bool through_shell = str_eq(test.v[0], "CMD-SHELL");
    if (str_eq(test.v[0], "NONE")) return 0;
    if ((!through_shell && !str_eq(test.v[0], "CMD")) || test.n < 2)
        return err_say(
            err, -EINVAL,
            "healthcheck: invalid test '%s': use NONE, or CMD or CMD-SHELL with a command",
            test.v[0]);
    size_t n = test.n - 1 + (through_shell ? 2 : 0);
    h->test = arena_alloc(a, (n + 1) * sizeof *h->test);
    if (!h->test) return err_set(err, -ENOMEM, "cannot configure the healthcheck");
    for (size_t i = 0; through_shell && i < array_len(shell); i++) {
        h->test[i] = arena_strdup(a, shell[i]);
        if (!h->test[i]) return err_set(err, -ENOMEM, "cannot configure the healthcheck");
    }
    const char **to = add_words(a, h->test + (through_shell ? 2 : 0), test.v + 1, test.n - 1);
    if (!to) return err_set(err, -ENOMEM, "cannot configure the healthcheck");
    h->n_test = n;
    h->enabled = true;
    return 0;
}

static int merge_health(struct arena *a, const Orlop__Service *s, const struct image_config *image,
                        struct spec_merged *m, struct err *err) {
    static const Orlop__Healthcheck none = ORLOP__HEALTHCHECK__INIT;
    const Orlop__Healthcheck *own = s->healthcheck ? s->healthcheck : &none;
    if (own->disable) return 0;
    struct words test = {own->test, own->n_test};
    if (test.n == 0) test = (struct words){image->health_test.v, image->health_test.n};
    if (test.n == 0) return 0;
    struct spec_health *h = &m->health;
    h->interval_ms =
        or_else(own->interval_ms, image->health_interval_ms, DEFAULT_HEALTH_INTERVAL_MS);
    h->timeout_ms = or_else(own->timeout_ms, image->health_timeout_ms, DEFAULT_HEALTH_TIMEOUT_MS);
    h->start_period_ms = or_else(own->start_period_ms, image->health_start_period_ms, 0);
    h->start_interval_ms = or_else(own->start_interval_ms, image->health_start_interval_ms,
                                   DEFAULT_HEALTH_START_INTERVAL_MS);
    h->retries = (uint32_t) or_else(own->retries, image->health_retries, DEFAULT_HEALTH_RETRIES);
    int r = probe_argv(a, test, h, err);
    if (r < 0) return r;
    r = keeper_client_check(h->test, h->n_test, m->env, m->n_env, err);
    return r < 0 ? err_wrap(err, r, "healthcheck") : 0;
}

int spec_merge_identity(struct arena *a, const Orlop__TaskSpec *task,
                        const struct image_config *image, struct spec_merged *m, struct err *err) {
    const Orlop__Service *s = task->spec;
    const char *cwd = !str_empty(s->working_dir) ? s->working_dir : image->working_dir;
    m->user = arena_strdup(a, !str_empty(s->user) ? s->user : image->user);
    m->cwd = arena_strdup(a, str_empty(cwd) ? "/" : cwd);
    if (!m->user || !m->cwd)
        return err_set(err, -ENOMEM, "cannot set the user and working directory");
    return merge_env(a, task, image, m, err);
}

int spec_merge(struct arena *a, const Orlop__TaskSpec *task, const struct image_config *image,
               struct spec_merged *ret, struct err *err) {
    const Orlop__Service *s = task->spec;
    struct spec_merged m = {0};
    int r = merge_argv(a, s, image, &m, err);
    if (r == 0) r = spec_merge_identity(a, task, image, &m, err);
    if (r == 0) r = merge_health(a, s, image, &m, err);
    if (r < 0) return r;
    const char *signal = !str_empty(s->stop_signal) ? s->stop_signal : image->stop_signal;
    m.stop_signal = os_signal(str_empty(signal) ? "SIGTERM" : signal, err);
    if (m.stop_signal < 0) return err_wrap(err, m.stop_signal, "stop signal");
    *ret = m;
    return 0;
}

/* ---- templates ---- */

/* The secret or config whose file is P's: beginning where such files lie by themselves. */
static const Orlop__Content *content_at(const Orlop__TaskSpec *task,
                                        const struct template_part *p) {
    const Orlop__Service *s = task->spec;
    bool secret = p->kind == TEMPLATE_SECRET;
    Orlop__ContentUse *const *uses = secret ? s->secrets : s->configs;
    size_t n = secret ? s->n_secrets : s->n_configs, first = secret ? 0 : s->n_secrets;
    const char *dir = p->len && *p->s == '/' ? "" : secret ? "/run/secrets/" : "/";
    for (size_t i = 0; i < n && first + i < task->n_contents; i++) {
        if (!str_starts(uses[i]->target, dir)) continue;
        const char *name = uses[i]->target + strlen(dir);
        if (strlen(name) == p->len && memcmp(name, p->s, p->len) == 0)
            return task->contents[first + i];
    }
    return NULL;
}

/* As in Go, a variable that is not there is empty. */
static const char *variable(const struct spec_merged *m, const struct template_part *p) {
    for (size_t i = 0; i < m->n_env; i++)
        if (key_length(m->env[i]) == p->len && memcmp(m->env[i], p->s, p->len) == 0)
            return m->env[i] + p->len + 1;
    return "";
}

int spec_content(const Orlop__TaskSpec *task, const struct spec_merged *m, const Orlop__Content *c,
                 struct buf *ret, struct err *err) {
    struct own_names names;
    const struct template_values *own = own_names(task, &names);
    const char *text = (const char *) c->data.data;
    struct template_part p;
    int r;
    for (size_t at = 0; (r = template_next(text, c->data.len, &at, &p, err)) > 0;) {
        const Orlop__Content *other = NULL;
        if (p.kind == TEMPLATE_TEXT) {
            r = buf_add(ret, p.s, p.len);
        } else if (p.kind == TEMPLATE_VALUE) {
            r = buf_puts(ret, own->of[p.key]);
        } else if (p.kind == TEMPLATE_ENV) {
            r = buf_puts(ret, variable(m, &p));
        } else if ((other = content_at(task, &p))) {
            r = buf_add(ret, other->data.data, other->data.len);
        } else {
            return err_say(err, -EINVAL,
                           "the template refers to %s %.*s, which the service does not have",
                           p.kind == TEMPLATE_SECRET ? "secret" : "config", (int) p.len, p.s);
        }
        if (r < 0) return err_set(err, r, "cannot render the template");
    }
    return r;
}

const char *spec_task_name(const Orlop__TaskSpec *task, char buf[static SPEC_NAME_MAX]) {
    if (is_run_of_job(task))
        snprintf(buf, SPEC_NAME_MAX, "%s", task->spec->container_name);
    else
        snprintf(buf, SPEC_NAME_MAX, "%.63s-%.63s-%u", tenant_bare(task->app), task->service,
                 task->slot);
    return buf;
}

const char *spec_known_name(const Orlop__TaskSpec *task, char buf[static SPEC_NAME_MAX]) {
    return *task->spec->container_name ? task->spec->container_name : spec_task_name(task, buf);
}

const char *spec_hostname(const Orlop__TaskSpec *task, char buf[static SPEC_HOSTNAME_MAX]) {
    char name[SPEC_NAME_MAX];
    const Orlop__Service *s = task->spec;
    /* As with Docker: what watches a machine from its network tells it by this name. */
    bool of_node = s->host_uts || (str_eq(s->network_mode, "host") && str_empty(s->hostname));
    if (of_node && gethostname(buf, SPEC_HOSTNAME_MAX) == 0) {
        buf[SPEC_HOSTNAME_MAX - 1] = 0;
        return buf;
    }
    struct own_names names;
    char own[2 * SPEC_NAME_MAX];
    (void) template_expand(s->hostname, own_names(task, &names), own, sizeof own);
    const char *h = str_empty(own) ? spec_task_name(task, name) : own;
    size_t n = strlen(h), at = n > SPEC_HOSTNAME_MAX - 2 ? n - (SPEC_HOSTNAME_MAX - 2) : 0;
    while (at && strchr("-._", h[at]) && h[at + 1]) at++; /* its end tells replicas apart */
    snprintf(buf, SPEC_HOSTNAME_MAX, "%.*s", SPEC_HOSTNAME_MAX - 1, h + at);
    return buf;
}
