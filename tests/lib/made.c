// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/made.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "scheduler/state/apply/apply.h"
#include "tests/lib/manifest_text.h"

enum { WORDS_MAX = 32, LABELS_MAX = 8 };

int made_apply_all(struct state *s, Orlop__Entry **entries, size_t n, struct err *why) {
    static struct err results[MADE_ENTRIES_MAX];
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    b.time_unix_ms = s->now_ms + 1;
    b.entries = entries;
    b.n_entries = n;
    ensure(n <= MADE_ENTRIES_MAX && apply_batch(s, s->applied_idx + 1, &b, results) == 0);
    for (size_t i = 0; i < n; i++) {
        if (!results[i].code) continue;
        *why = results[i];
        return why->code;
    }
    return 0;
}

void made_apply(struct state *s, Orlop__Entry__WhatCase what, void *body) {
    Orlop__Entry e = ORLOP__ENTRY__INIT, *list[] = {&e};
    struct err why;
    e.what_case = what;
    e.app_apply = body;
    if (made_apply_all(s, list, 1, &why) == 0) return;
    fprintf(stderr, "refused: %s\n", why.text);
    ensure(!"refused");
}

Orlop__RequestId *made_request(void) {
    static uint8_t client[16] = {1};
    static Orlop__RequestId id;
    uint64_t number = id.number;
    orlop__request_id__init(&id);
    id.client = (ProtobufCBinaryData){sizeof client, client};
    id.number = number + 1;
    return &id;
}

void made_labels(struct state *s, const char *node, const char *const *labels, size_t n) {
    Orlop__NodeLabelRequest r = ORLOP__NODE_LABEL_REQUEST__INIT;
    Orlop__KeyValue kv[LABELS_MAX], *set[LABELS_MAX];
    char text[LABELS_MAX][64];
    ensure(n <= LABELS_MAX);
    for (size_t i = 0; i < n; i++) {
        snprintf(text[i], sizeof text[i], "%s", labels[i]);
        char *value = strchr(text[i], '=');
        ensure(value);
        *value = '\0';
        orlop__key_value__init(&kv[i]);
        kv[i].key = text[i];
        kv[i].value = value + 1;
        set[i] = &kv[i];
    }
    r.request = made_request();
    r.node = node;
    r.set = set;
    r.n_set = n;
    made_apply(s, ORLOP__ENTRY__WHAT_NODE_LABEL, &r);
}

void made_gpus(Orlop__Inventory *inv, size_t n) {
    static char names[8][40];
    static const char *gpus[8];
    static char all[] = "nvidia.com/gpu=all";
    static const char *alias = all;
    ensure(n <= 8);
    for (size_t i = 0; i < n; i++) {
        gpus[i] = names[i];
        snprintf(names[i], sizeof *names, "nvidia.com/gpu=%zu", i);
    }
    inv->reports_devices = true;
    inv->devices = gpus;
    inv->n_devices = n;
    inv->device_aliases = &alias;
    inv->n_device_aliases = n > 0;
}

void made_node(struct state *s, const char *name, const Orlop__Inventory *inv,
               const char *const *labels, size_t n) {
    Orlop__EntryNodeRegister r = ORLOP__ENTRY_NODE_REGISTER__INIT;
    Orlop__EntryNodeSync sync = ORLOP__ENTRY_NODE_SYNC__INIT;
    Orlop__EntryNodeUp up = ORLOP__ENTRY_NODE_UP__INIT;
    Orlop__Inventory has = *inv;
    char copy[64];
    uint8_t store[16] = {1};
    snprintf(copy, sizeof copy, "%s", name);
    r.node = sync.node = up.node = copy;
    r.boot = 1;
    r.store = (ProtobufCBinaryData){sizeof store, store};
    r.inventory = &has;
    up.acked_idx = UINT64_MAX;
    made_apply(s, ORLOP__ENTRY__WHAT_NODE_REGISTER, &r);
    made_apply(s, ORLOP__ENTRY__WHAT_NODE_SYNC, &sync);
    made_apply(s, ORLOP__ENTRY__WHAT_NODE_UP, &up);
    if (n) made_labels(s, copy, labels, n);
}

void made_placing(struct state *s, bool pack, uint32_t percent) {
    Orlop__NodePlacementRequest r = ORLOP__NODE_PLACEMENT_REQUEST__INIT;
    Orlop__Placing p = ORLOP__PLACING__INIT;
    p.strategy = pack ? ORLOP__PLACING__STRATEGY__PACK : ORLOP__PLACING__STRATEGY__SPREAD;
    p.cpu_percent = p.memory_percent = percent;
    r.request = made_request();
    r.placing = &p;
    made_apply(s, ORLOP__ENTRY__WHAT_NODE_PLACEMENT, &r);
}

static void add_line(struct manifest_text *m, const char *text) {
    auto_free char *line = mem_strdup(text);
    const char *words[WORDS_MAX];
    char *save;
    size_t n = 0;
    ensure(line);
    for (char *w = strtok_r(line, " ", &save); w; w = strtok_r(NULL, " ", &save)) {
        ensure(n < WORDS_MAX);
        words[n++] = w;
    }
    manifest_text_add(m, words, n);
}

void made_app(struct state *s, const char *name, const char *const *lines, size_t n) {
    struct manifest_text m;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    manifest_text_init(&m);
    for (size_t i = 0; i < n; i++) add_line(&m, lines[i]);
    r.request = made_request();
    r.app = manifest_text_app(&m, name);
    made_apply(s, ORLOP__ENTRY__WHAT_APP_APPLY, &r);
    manifest_text_fini(&m);
}
