// SPDX-License-Identifier: Apache-2.0
#include "svg.h"

#include <string.h>

#include "cli/core/cli.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"

enum { WIDTH = 1000, MARGIN = 20, HEAD = 50, ROW = 20, LEGEND_COLUMNS = 4, NAMED_FROM = 56 };

/* The colour-blind-safe Okabe-Ito palette. The last colour is for all other apps. */
static const char *const colours[] = {"#0072b2", "#e69f00", "#009e73", "#cc79a7",
                                      "#56b4e9", "#d55e00", "#f0e442", "#999999"};
enum { OWN_COLOURS = array_len(colours) - 1 };

enum measure { BY_CPU, BY_MEMORY, BY_REPLICAS };

struct legend {
    const char *apps[OWN_COLOURS]; /* those with most replicas */
    size_t n, others;
    enum measure measure;
    uint64_t most_replicas; /* on one node */
};

static void print_escaped(FILE *out, const char *s) {
    for (; *s; s++) {
        if (strchr("<>&\"", *s))
            fprintf(out, "&#%d;", *s);
        else
            fputc((unsigned char) *s < ' ' ? '?' : *s, out);
    }
}

static void choose_legend_apps(struct map *replicas, struct legend *l) {
    while (l->n < OWN_COLOURS) {
        const char *name, *best = NULL;
        void *count, *most = NULL;
        for (size_t i = 0; map_next(replicas, &i, &name, &count);) {
            if ((uintptr_t) count <= (uintptr_t) most) continue;
            most = count;
            best = name;
        }
        if (!best) break;
        ensure(map_set(replicas, best, NULL) == 0);
        l->apps[l->n++] = best;
    }
    l->others = map_len(replicas) - l->n;
}

/* Boxes show the more heavily reserved resource. *RET points into REPLICAS. */
static void build_legend(const Orlop__SimCluster *c, struct map *replicas, struct legend *ret) {
    double cpu = 0, memory = 0, cpu_all = 1, memory_all = 1;
    for (size_t i = 0; i < c->n_nodes; i++) {
        const Orlop__SimNode *n = c->nodes[i];
        uint64_t here = 0;
        cpu_all += (double) n->cpu_millis;
        memory_all += (double) n->memory_bytes;
        for (size_t k = 0; k < n->n_services; k++) {
            const Orlop__SimShare *s = n->services[k];
            uintptr_t count = (uintptr_t) map_get(replicas, s->app) + s->replicas;
            ensure(map_set(replicas, s->app, (void *) count) == 0);
            cpu += (double) s->cpu_reserved_millis;
            memory += (double) s->memory_reserved_bytes;
            here += s->replicas;
        }
        if (here > ret->most_replicas) ret->most_replicas = here;
    }
    ret->measure = cpu + memory == 0                      ? BY_REPLICAS
                   : cpu / cpu_all >= memory / memory_all ? BY_CPU
                                                          : BY_MEMORY;
    choose_legend_apps(replicas, ret);
}

static size_t colour_of(const struct legend *l, const char *app) {
    for (size_t i = 0; i < l->n; i++)
        if (str_eq(l->apps[i], app)) return i;
    return OWN_COLOURS;
}

static double fill_fraction(const struct legend *l, const Orlop__SimNode *n,
                            const Orlop__SimShare *s) {
    uint64_t has = s->replicas, of = l->most_replicas;
    if (l->measure == BY_CPU) has = s->cpu_reserved_millis, of = n->cpu_millis;
    if (l->measure == BY_MEMORY) has = s->memory_reserved_bytes, of = n->memory_bytes;
    return of ? (double) has / (double) of : 0;
}

static void print_node(const struct legend *l, const Orlop__SimNode *n, unsigned x, unsigned y,
                       unsigned side, FILE *out) {
    double parts[array_len(colours)] = {0}, left = side;
    bool down = str_eq(n->state, "down");
    fprintf(out, "<g transform=\"translate(%u %u)\"><title>", x, y);
    print_escaped(out, n->name);
    fprintf(out, ": %s", n->state);
    for (size_t i = 0; i < n->n_services; i++) {
        const Orlop__SimShare *s = n->services[i];
        parts[colour_of(l, s->app)] += fill_fraction(l, n, s);
        fputc('\n', out);
        print_escaped(out, s->app);
        fputc('/', out);
        print_escaped(out, s->service);
        fprintf(out, ": %u", s->replicas);
    }
    fprintf(out, "</title><rect width=\"%u\" height=\"%u\" fill=\"%s\"%s/>", side, side,
            down ? "#222" : "#eee",
            down || str_eq(n->state, "up") ? "" : " stroke=\"#222\" stroke-dasharray=\"2\"");
    for (size_t i = 0; i < array_len(parts); i++) {
        double height = parts[i] * side < left ? parts[i] * side : left; /* overcommit */
        left -= height;
        if (height > 0)
            fprintf(out, "<rect y=\"%.2f\" width=\"%u\" height=\"%.2f\" fill=\"%s\"/>", left, side,
                    height, colours[i]);
    }
    if (side >= NAMED_FROM) {
        fprintf(out, "<text x=\"3\" y=\"13\" font-size=\"11\"%s>", down ? " fill=\"#fff\"" : "");
        print_escaped(out, n->name);
        fputs("</text>", out);
    }
    fputs("</g>\n", out);
}

static void print_legend_entry(size_t place, unsigned top, const char *colour, const char *name,
                               FILE *out) {
    size_t x = MARGIN + place % LEGEND_COLUMNS * (WIDTH / LEGEND_COLUMNS);
    size_t y = top + place / LEGEND_COLUMNS * ROW;
    fprintf(out, "<rect x=\"%zu\" y=\"%zu\" width=\"12\" height=\"12\" fill=\"%s\"/>", x, y,
            colour);
    fprintf(out, "<text x=\"%zu\" y=\"%zu\">", x + 18, y + 11);
    print_escaped(out, name);
    fputs("</text>\n", out);
}

void svg_print(const Orlop__SimCluster *c, FILE *out) {
    static const char *const measures[] = {"reserved CPU", "reserved memory",
                                           "its replicas, as nothing is reserved"};
    struct map replicas = {0};
    struct legend l = {0};
    unsigned columns = 10;
    build_legend(c, &replicas, &l);
    while ((size_t) columns * columns < c->n_nodes * 3 / 2) columns++;
    unsigned cell = (WIDTH - 2 * MARGIN) / columns, side = cell - 1 - cell / 12;
    unsigned bottom = HEAD + (unsigned) (c->n_nodes + columns - 1) / columns * cell + MARGIN / 2;
    unsigned height = bottom + (unsigned) (l.n / LEGEND_COLUMNS + 1) * ROW + MARGIN;
    fprintf(
        out,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %u\" "
        "font-family=\"sans-serif\" font-size=\"13\">\n"
        "<rect width=\"100%%\" height=\"100%%\" fill=\"#fff\"/>\n"
        "<text x=\"%d\" y=\"30\">%zu nodes. Each is filled by %s. Black: down. Dashed: it takes "
        "nothing new.</text>\n",
        WIDTH, height, MARGIN, c->n_nodes, measures[l.measure]);
    for (unsigned i = 0; i < c->n_nodes; i++)
        print_node(&l, c->nodes[i], MARGIN + i % columns * cell, HEAD + i / columns * cell, side,
                   out);
    for (size_t i = 0; i < l.n; i++) print_legend_entry(i, bottom, colours[i], l.apps[i], out);
    if (l.others) print_legend_entry(l.n, bottom, colours[OWN_COLOURS], "other apps", out);
    fputs("</svg>\n", out);
    map_fini(&replicas);
}
