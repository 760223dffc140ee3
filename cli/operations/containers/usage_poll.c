// SPDX-License-Identifier: Apache-2.0
#include "usage_poll.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/client/open.h"

enum { FIRST_MS = 500, EACH_MS = 1000, SCREEN_BYTES = 64 << 10 };

const Orlop__TaskUsage *usage_poll_find(const Orlop__TaskUsageAnswer *a, const char *task) {
    for (size_t i = 0; a && i < a->n_tasks; i++)
        if (str_eq(a->tasks[i]->task, task)) return a->tasks[i];
    return NULL;
}

static int take_sample(struct client *c, const struct live *l, struct arena *a,
                       struct usage_poll_sample *ret) {
    Orlop__TaskListAnswer *list;
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    int r = containers_list(c, &l->of, a, &list);
    if (r) return r;
    const char **tasks = need(arena_alloc(a, (list->n_tasks + 1) * sizeof *tasks));
    for (size_t i = 0; i < list->n_tasks; i++) tasks[i] = list->tasks[i]->task;
    q.tasks = tasks;
    q.n_tasks = list->n_tasks;
    q.processes = l->processes;
    Orlop__TaskUsageAnswer *answer = NULL;
    if (list->n_tasks) r = client_call(c, ORLOP__METHOD__TASK_USAGE, &q, a, &answer);
    ret->containers = list;
    ret->before = ret->now;
    ret->now = answer;
    return r;
}

/* Writes each frame at once to avoid flicker. */
static int draw(const struct live *l, const struct usage_poll_sample *seen) {
    bool redraw = l->stream && isatty(STDOUT_FILENO);
    if (redraw) fputs("\033[H\033[J", stdout);
    int r = l->print(l->ctx, seen);
    if (fflush(stdout) != 0 && !r) r = EXIT_FAILED; /* e.g. a closed pipe */
    return r;
}

static int sample_and_draw_loop(struct client *c, const struct live *l,
                                struct arena arenas[static 2]) {
    struct usage_poll_sample seen = {0};
    unsigned round = 0;
    int r = take_sample(c, l, &arenas[0], &seen);
    if (!r && !l->rates) r = draw(l, &seen);
    while (!r && (l->stream || (l->rates && !round))) {
        if (client_wait(c, round ? EACH_MS : FIRST_MS) < 0) return 0;
        struct arena *a = &arenas[++round % 2]; /* the other holds the previous sample */
        arena_fini(a);
        arena_init(a, CLIENT_ARENA_MAX);
        r = take_sample(c, l, a, &seen);
        if (client_interrupted(c)) return 0;
        if (!r) r = draw(l, &seen);
    }
    return r;
}

int usage_poll_run(struct cli *cli, const struct live *l) {
    static char screen[SCREEN_BYTES];
    auto_client struct client *c = NULL;
    struct arena arenas[2];
    for (size_t i = 0; i < 2; i++) arena_init(&arenas[i], CLIENT_ARENA_MAX);
    int r = client_open(cli, &c);
    if (!r && l->stream) {
        client_catch_interrupt(c);
        (void) setvbuf(stdout, screen, _IOFBF, sizeof screen); /* one write per frame */
    }
    if (!r) r = sample_and_draw_loop(c, l, arenas);
    for (size_t i = 0; i < 2; i++) arena_fini(&arenas[i]);
    return r;
}
