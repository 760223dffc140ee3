// SPDX-License-Identifier: Apache-2.0
/* Generates the manual's tables of Compose keys from the schema. */
#include <stdio.h>
#include <string.h>

#include "schema.h"

enum { KEY_PATH = 256 };

enum section { DIFFERENT, REFUSED, NO_EFFECT, QUIET, OWN, NOWHERE };

static const char *const headings[] = {
    [DIFFERENT] = "## Different\n\n| key | how |",
    [REFUSED] = "## Refused\n\n| key | why |",
    [NO_EFFECT] = "## Without effect, with a warning\n\n| key | why |",
    [QUIET] = "## Not needed, and ignored\n\n| key | why |",
    [OWN] = "## Orlop's own keys\n\n| key of a service | means |",
};

struct walk {
    FILE *out;
    enum section section;
    const struct cf_key *row; /* whose text is still to be printed, behind the keys that share it */
};

static void walk_table(struct walk *w, const struct cf_table *t, const char *path);

static enum section section_of(const struct cf_key *k, const char *path) {
    if (!k->why || k->flags & CF_ALL_WORDS) return NOWHERE;
    if (strstr(path, "x-orlop")) return OWN;
    if (k->flags & CF_QUIET) return QUIET;
    return k->use == CF_REFUSES ? REFUSED : k->use == CF_WARNS ? NO_EFFECT : DIFFERENT;
}

/* What lies below a row, when Orlop looks into it. */
static void walk_below(struct walk *w, const struct cf_key *k, const char *path) {
    char below[KEY_PATH];
    const struct {
        const struct cf_key *key;
        const char *suffix;
    } ways[] = {{k->value, ".*"}, {k->item, "[]"}};
    if (k->table) walk_table(w, k->table, path);
    for (size_t i = 0; !k->table && i < array_len(ways); i++) {
        if (!ways[i].key) continue;
        snprintf(below, sizeof below, "%s%s", path, ways[i].suffix);
        walk_below(w, ways[i].key, below);
    }
}

/* A service has so many keys that they are looked up by the alphabet. */
static const struct cf_key *nth_key(const struct cf_table *t, size_t n) {
    for (size_t i = 0; t == &cf_service_table && i < t->n; i++) {
        size_t before = 0;
        for (size_t k = 0; k < t->n; k++) before += strcmp(t->keys[k].name, t->keys[i].name) < 0;
        if (before == n) return &t->keys[i];
    }
    return &t->keys[n];
}

static void end_row(struct walk *w) {
    if (!w->row) return;
    const char *const *done = w->row->use == CF_PARTLY ? w->row->done : NULL;
    fputs(" | ", w->out);
    for (const char *const *word = done; word && *word; word++)
        fprintf(w->out, "%s`%s`%s", word == done ? "only " : ", ", *word, word[1] ? "" : ": ");
    fprintf(w->out, "%s |\n", w->row->why);
}

/* Orlop's own keys are shown relative to the service. */
static const char *path_in_service(const char *path) {
    const char *in_mount = strstr(path, "volumes[].x-orlop");
    return in_mount ? in_mount : strstr(path, "x-orlop");
}

/* Neighbours that read the same share a row. */
static void add_key(struct walk *w, const struct cf_key *k, const char *path) {
    bool same = w->row && !w->row->done && !k->done && str_eq(w->row->why, k->why);
    if (!same) end_row(w);
    fprintf(w->out, "%s`%s`", same ? ", " : "| ", w->section == OWN ? path_in_service(path) : path);
    w->row = k;
}

static void walk_table(struct walk *w, const struct cf_table *t, const char *path) {
    char below[KEY_PATH];
    for (size_t i = 0; i < t->n; i++) {
        const struct cf_key *k = nth_key(t, i);
        if (!k->use) continue; /* part of something that is refused as a whole */
        snprintf(below, sizeof below, "%s%s%s", path, *path ? "." : "", k->name);
        if (section_of(k, below) == w->section) add_key(w, k, below);
        if (k->use == CF_DOES || k->use == CF_PARTLY) walk_below(w, k, below);
    }
}

void compose_print_keys(FILE *out) {
    for (enum section s = DIFFERENT; s < NOWHERE; s++) {
        struct walk w = {.out = out, .section = s};
        fprintf(out, "\n%s\n|---|---|\n", headings[s]);
        walk_table(&w, &cf_root_table, "");
        end_row(&w);
    }
}
