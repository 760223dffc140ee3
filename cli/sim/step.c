// SPDX-License-Identifier: Apache-2.0
#include "step.h"

#include <errno.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/core/quantity.h"
#include "proto/base/mem.h"
#include "proto/base/nearest.h"
#include "proto/model/limits.h"

enum { WORDS_MAX = 64, LINE_MAX_BYTES = 4096, VALUE_MAX_BYTES = 255 };

struct line {
    char *rest; /* the text after the verb */
    char *words[WORDS_MAX];
    size_t n;
    struct arena *a;
    struct err *why;
};

#define new_message(l, type, init)                                                                 \
    ({                                                                                             \
        type *m_ = need(arena_alloc((l)->a, sizeof *m_));                                          \
        init(m_);                                                                                  \
        m_;                                                                                        \
    })

/* Splits NAME=VALUE in place and returns the value, or NULL if WORD has another form. */
static char *split_name_value(char *word) {
    char *eq = strchr(word, '=');
    if (!eq || eq == word) return NULL;
    *eq = '\0';
    return eq + 1;
}

/* Returns 1 if NAME is neither "cpus" nor "memory". */
static int parse_resource(const struct line *l, const char *name, const char *value,
                          uint64_t *cpu_millis, uint64_t *memory_bytes) {
    if (str_eq(name, "cpus"))
        return quantity_cpus(value, cpu_millis) < 0
                   ? err_say(l->why, -EINVAL, "invalid CPU count '%s' (examples: 2, 0.5)", value)
                   : 0;
    if (!str_eq(name, "memory")) return 1;
    return quantity_bytes(value, memory_bytes) < 0
               ? err_say(l->why, -EINVAL, "invalid size '%s' (examples: 512m, 4g)", value)
               : 0;
}

/* "r{40}" assigns r1 to r40 round-robin. */
static int add_label(const struct line *l, char *key, char *value, Orlop__SimNodes *to) {
    Orlop__SimLabel *label = new_message(l, Orlop__SimLabel, orlop__sim_label__init);
    char *open = strchr(value, '{');
    label->key = key;
    label->value = value;
    to->labels[to->n_labels++] = label;
    if (strlen(value) > VALUE_MAX_BYTES)
        return err_say(l->why, -EINVAL, "label %s is too long", key);
    if (!open) return 0;
    bool closed = str_ends(open, "}");
    open[strlen(open) - 1] = '\0';
    *open = '\0';
    if (closed && str_to_u32(open + 1, UINT32_MAX, &label->cycle) == 0 && label->cycle) return 0;
    return err_say(l->why, -EINVAL, "invalid round-robin label (example: rack=r{40})");
}

static int parse_nodes(struct line *l, struct step *ret) {
    Orlop__SimNodes *n = new_message(l, Orlop__SimNodes, orlop__sim_nodes__init);
    ret->what.what_case = ORLOP__SIM_STEP__WHAT_NODES;
    ret->what.nodes = n;
    n->cpu_millis = 8000;
    n->memory_bytes = 32ull << 30;
    n->labels = need(arena_alloc(l->a, l->n * sizeof *n->labels));
    if (str_to_u32(l->words[0], UINT32_MAX, &n->count) < 0 || !n->count)
        return err_say(l->why, -EINVAL, "invalid node count '%s'", l->words[0]);
    int r = 0;
    for (size_t i = 1; !r && i < l->n; i++) {
        char *name = l->words[i], *value = split_name_value(name);
        if (!value) return err_say(l->why, -EINVAL, "'%s' is not NAME=VALUE", name);
        if (str_eq(name, "cpu") || str_eq(name, "mem")) /* likely typos, not labels */
            return err_say(l->why, -EINVAL, "set the node size with cpus= and memory=");
        r = parse_resource(l, name, value, &n->cpu_millis, &n->memory_bytes);
        if (str_eq(name, "gpus") && (r = str_to_u32(value, UINT32_MAX, &n->gpus)) < 0)
            return err_say(l->why, -EINVAL, "invalid GPU count '%s'", value);
        if (r > 0) r = add_label(l, name, value, n);
    }
    if (r || (n->cpu_millis && n->memory_bytes >= 1 << 20)) return r;
    return err_say(l->why, -EINVAL, "a node needs CPU and memory: cpus=2 memory=4g");
}

static int parse_up(struct line *l, struct step *ret) {
    ret->what.what_case = ORLOP__SIM_STEP__WHAT_UP;
    if (l->n >= 2 && str_eq(l->words[l->n - 2], "as")) {
        ret->app = l->words[l->n - 1];
        l->n -= 2;
    }
    if (!l->n) return 0;
    const char *last = l->words[l->n - 1]; /* WORDS point into a copy of REST */
    l->rest[(size_t) (last - l->words[0]) + strlen(last)] = '\0';
    ret->file = l->rest;
    return 0;
}

static int parse_run(struct line *l, struct step *ret) {
    uint64_t cpu_millis = 0, memory_bytes = 0;
    uint32_t replicas = 1;
    for (size_t i = 1; i < l->n; i++) {
        char *name = l->words[i], *value = split_name_value(name);
        int r = value ? parse_resource(l, name, value, &cpu_millis, &memory_bytes) : 1;
        if (r > 0 && value && str_eq(name, "replicas"))
            r = str_to_u32(value, LIMIT_REPLICAS, &replicas) < 0
                    ? err_say(l->why, -EINVAL, "replicas must be a number up to %d", LIMIT_REPLICAS)
                    : 0;
        if (r > 0) return err_say(l->why, -EINVAL, "'%s' is not replicas=, cpus= or memory=", name);
        if (r < 0) return r;
    }
    auto_free char *model = need(mem_printf(
        "services: {main: {image: main, network_mode: none, deploy: {replicas: %u, resources: "
        "{reservations: {cpus: '%llu.%03u', memory: '%llu'}}}}}",
        replicas, (unsigned long long) cpu_millis / 1000, (unsigned) (cpu_millis % 1000),
        (unsigned long long) memory_bytes));
    ret->what.what_case = ORLOP__SIM_STEP__WHAT_UP;
    ret->app = l->words[0];
    ret->model = need(arena_strdup(l->a, model));
    return 0;
}

static int parse_down(struct line *l, struct step *ret) {
    ret->what.what_case = ORLOP__SIM_STEP__WHAT_DOWN;
    ret->what.down = l->words[0];
    return 0;
}

static int parse_scale_factor(struct line *l, struct step *ret) {
    Orlop__SimTimes *t = new_message(l, Orlop__SimTimes, orlop__sim_times__init);
    ret->what.what_case = ORLOP__SIM_STEP__WHAT_TIMES;
    ret->what.times = t;
    t->app = l->words[0];
    if (l->n == 2 && l->words[1][0] == 'x' && quantity_cpus(l->words[1] + 1, &t->thousandths) == 0)
        return 0;
    return err_say(l->why, -EINVAL, "'%s' is neither SERVICE=NUMBER nor a factor such as x2",
                   l->words[1]);
}

static int parse_scale(struct line *l, struct step *ret) {
    if (!strchr(l->words[1], '=')) return parse_scale_factor(l, ret);
    Orlop__AppScaleRequest *q =
        new_message(l, Orlop__AppScaleRequest, orlop__app_scale_request__init);
    ret->what.what_case = ORLOP__SIM_STEP__WHAT_SCALE;
    ret->what.scale = q;
    q->app = l->words[0];
    q->services = need(arena_alloc(l->a, l->n * sizeof *q->services));
    for (size_t i = 1; i < l->n; i++) {
        Orlop__ScaleTo *to = new_message(l, Orlop__ScaleTo, orlop__scale_to__init);
        to->service = l->words[i];
        const char *value = split_name_value(l->words[i]);
        if (!value || str_to_u32(value, UINT32_MAX, &to->replicas) < 0)
            return err_say(l->why, -EINVAL, "'%s' has no =NUMBER", to->service);
        q->services[q->n_services++] = to;
    }
    return 0;
}

static int parse_node_selector(struct line *l, Orlop__SimWhich **ret) {
    Orlop__SimWhich *w = *ret = new_message(l, Orlop__SimWhich, orlop__sim_which__init);
    if (strstr(l->rest, "==") || strstr(l->rest, "!=")) {
        w->constraint = l->rest;
        return 0;
    }
    if (l->n > 1) return err_say(l->why, -EINVAL, "expected one node, LABEL=VALUE or constraint");
    const char *value = split_name_value(l->words[0]);
    if (!value) w->node = l->words[0];
    if (!value) return 0;
    auto_free char *text = need(mem_printf("node.labels.%s == %s", l->words[0], value));
    w->constraint = need(arena_strdup(l->a, text));
    return 0;
}

static int parse_node_failure(struct line *l, struct step *ret) {
    ret->what.what_case = ORLOP__SIM_STEP__WHAT_LOSE;
    return parse_node_selector(l, &ret->what.lose);
}

static int parse_drain(struct line *l, struct step *ret) {
    ret->what.what_case = ORLOP__SIM_STEP__WHAT_DRAIN;
    return parse_node_selector(l, &ret->what.drain);
}

static int set_strategy(struct line *l, Orlop__Placing__Strategy how, struct step *ret) {
    ret->what.what_case = ORLOP__SIM_STEP__WHAT_PLACING;
    ret->what.placing = new_message(l, Orlop__Placing, orlop__placing__init);
    ret->what.placing->strategy = how;
    return 0;
}

static int parse_binpack_strategy(struct line *l, struct step *ret) {
    return set_strategy(l, ORLOP__PLACING__STRATEGY__PACK, ret);
}

static int parse_spread(struct line *l, struct step *ret) {
    return set_strategy(l, ORLOP__PLACING__STRATEGY__SPREAD, ret);
}

static const struct {
    const char *verb, *form;
    size_t min_words, max_words; /* after the verb */
    int (*parse)(struct line *l, struct step *ret);
} verbs[] = {
    {"nodes", " N [cpus=N] [memory=SIZE] [LABEL=VALUE...]", 1, WORDS_MAX, parse_nodes},
    {"up", " [FILE] [as APP]", 0, WORDS_MAX, parse_up},
    {"run", " APP [replicas=N] [cpus=N] [memory=SIZE]", 1, 4, parse_run},
    {"scale", " APP SERVICE=N...', or 'scale APP xFACTOR", 2, WORDS_MAX, parse_scale},
    {"down", " APP", 1, 1, parse_down},
    {"lose", " NODE|LABEL=VALUE|CONSTRAINT", 1, WORDS_MAX, parse_node_failure},
    {"drain", " NODE|LABEL=VALUE|CONSTRAINT", 1, WORDS_MAX, parse_drain},
    {"pack", "", 0, 0, parse_binpack_strategy},
    {"spread", "", 0, 0, parse_spread},
};

static int report_unknown_step(const char *verb, struct err *why) {
    const char *names[array_len(verbs)];
    for (size_t i = 0; i < array_len(verbs); i++) names[i] = verbs[i].verb;
    const char *near = nearest_name(verb, names, array_len(names));
    if (near) return err_say(why, -EINVAL, "unknown step '%s'; did you mean '%s'?", verb, near);
    return err_say(why, -EINVAL, "unknown step '%s'; 'orlop sim --help' lists them", verb);
}

int step_parse(const char *line, struct arena *a, struct step *ret, struct err *why) {
    static const char blanks[] = " \t";
    struct line l = {.a = a, .why = why};
    char *save;
    *ret = (struct step){.what = ORLOP__SIM_STEP__INIT};
    if (strlen(line) > LINE_MAX_BYTES || !str_is_utf8(line, strlen(line)))
        return err_say(why, -EINVAL, "a step must be UTF-8 of at most %d bytes", LINE_MAX_BYTES);
    line += strspn(line, blanks);
    size_t len = strcspn(line, blanks);
    const char *verb = need(arena_strndup(a, line, len));
    l.rest = need(arena_strdup(a, line + len + strspn(line + len, blanks)));
    char *copy = need(arena_strdup(a, l.rest));
    for (char *w = strtok_r(copy, blanks, &save); w; w = strtok_r(NULL, blanks, &save)) {
        if (l.n == WORDS_MAX)
            return err_say(why, -EINVAL, "a step has at most %d words", WORDS_MAX);
        l.words[l.n++] = w;
    }
    for (size_t i = 0; i < array_len(verbs); i++) {
        if (!str_eq(verbs[i].verb, verb)) continue;
        if (l.n >= verbs[i].min_words && l.n <= verbs[i].max_words) return verbs[i].parse(&l, ret);
        return err_say(why, -EINVAL, "expected '%s%s'", verb, verbs[i].form);
    }
    return report_unknown_step(verb, why);
}
