// SPDX-License-Identifier: Apache-2.0
#include "script.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos.h"
#include "check.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "sim.h"

enum { FILE_MAX = 1 << 20, WORDS_MAX = 4, MS = 1000 };

static char text[FILE_MAX], expected[FILE_MAX];

static unsigned here; /* the machine of the commands */

static void kill_one(const char *who) {
    if (str_eq(who, "agent")) {
        sim_say("the agent is killed");
        sim_agent_die();
    } else if (str_eq(who, "scheduler")) {
        sim_sched_die();
    } else {
        sim_keeper_die(str_eq(who, "anchor"));
    }
}

static void start_one(const char *who) {
    if (str_eq(who, "agent")) sim_agent_start();
    if (str_eq(who, "scheduler")) sim_sched_start();
    if (str_eq(who, "keeper")) sim_keeper_start();
}

static uint32_t number(const char *s) {
    uint32_t v = 0;
    ensure(str_to_u32(s, UINT32_MAX, &v) == 0);
    return v;
}

static void end_task(const char *name, uint32_t code) {
    const char *id = check_task_named(name);
    ensure(id && sim_sandbox_exit(id, (int) code << 8));
}

static void rest(void) {
    struct err why = {0};
    for (int s = 0; s < 1500; s++) {
        chaos_run_for(1000 * MS);
        if (sim_client_idle() && check_rest(&why) == 0) return;
    }
    sim_violated("I23", "no rest: %s", why.text);
}

static void hold(const char *what) {
    if (str_eq(what, "keeper")) sim_keeper_hold(true);
    if (str_eq(what, "up")) sim_link_hold(SIM_HOLD_UP);
    if (str_eq(what, "down")) sim_link_hold(SIM_HOLD_DOWN);
}

static bool unplug(const char *how) {
    bool out = str_eq(how, "unplug");
    if (!out && !str_eq(how, "mute") && !str_eq(how, "deaf") && !str_eq(how, "plug")) return false;
    sim_unplug(out || str_eq(how, "mute"), out || str_eq(how, "deaf"));
    return true;
}

static bool fault(char **w) {
    const char *c = w[0];
    if (unplug(c)) return true;
    if (str_eq(c, "kill")) {
        kill_one(w[1]);
    } else if (str_eq(c, "start")) {
        start_one(w[1]);
    } else if (str_eq(c, "power")) {
        chaos_power_loss();
    } else if (str_eq(c, "wipe")) {
        chaos_wipe();
    } else if (str_eq(c, "halt") || str_eq(c, "leave")) {
        sim_agent_stop(*c == 'h');
    } else if (str_eq(c, "cut") || str_eq(c, "join")) {
        sim_link_cut(*c == 'c');
    } else if (str_eq(c, "pause")) {
        sim_pause(str_eq(w[1], "agent") ? SIM_AGENT : SIM_SCHED, (int64_t) number(w[2]) * MS);
    } else if (str_eq(c, "view")) {
        sim.view_fails[here] = str_eq(w[1], "fails");
    } else if (str_eq(c, "disk")) {
        sim.disk_full = str_eq(w[1], "full");
    } else {
        return false;
    }
    return true;
}

/* What follows happens at machine NUMBER, which is new or there already. */
static void at_machine(unsigned number) {
    ensure(number >= 1 && number <= SIM_MACHINES && number <= sim.machines + 1);
    bool is_new = number > sim.machines;
    sim.machines += is_new;
    here = number - 1;
    sim_at(here);
    if (is_new) sim_keeper_start();
    if (is_new) sim_agent_start();
}

static void command(char *line) {
    char copy[256], *w[WORDS_MAX + 1] = {0}, *save;
    size_t n = 0;
    snprintf(copy, sizeof copy, "%s", line);
    for (char *s = strtok_r(copy, " ", &save); s && n < WORDS_MAX; s = strtok_r(NULL, " ", &save))
        w[n++] = s;
    ensure(n);
    sim_at(here);
    if (fault(w)) return;
    if (str_eq(w[0], "at")) {
        at_machine(number(w[1]));
    } else if (str_eq(w[0], "schedulers")) {
        ensure(number(w[1]) == sim.schedulers); /* the first line, read beforehand */
    } else if (str_eq(w[0], "run")) {
        chaos_run_for((int64_t) number(w[1]) * MS);
    } else if (str_eq(w[0], "hold")) {
        hold(w[1]);
    } else if (str_eq(w[0], "free")) {
        sim_keeper_hold(false);
        sim_link_hold(SIM_HOLD_NONE);
    } else if (str_eq(w[0], "drop")) {
        sim_link_drop_next(false, number(w[1]));
    } else if (str_eq(w[0], "lose")) {
        sim_link_drop_next(true, number(w[1]));
    } else if (str_eq(w[0], "exit")) {
        end_task(w[1], number(w[2]));
    } else if (str_eq(w[0], "rest")) {
        rest();
    } else {
        sim_client_write(line);
    }
}

static bool read_all(const char *path) {
    FILE *f = fopen(path, "re");
    if (!f) return false;
    size_t n = fread(text, 1, FILE_MAX - 1, f);
    fclose(f);
    text[n] = 0;
    memcpy(expected, text, n + 1);
    return true;
}

static void play(struct buf *story) {
    char *save;
    for (char *l = strtok_r(text, "\n", &save); l; l = strtok_r(NULL, "\n", &save)) {
        if (*l == '#' || str_starts(l, "$ ")) buf_printf(story, "%s\n", l);
        if (str_starts(l, "$ ")) command(l + 2);
    }
}

static int write_all(const char *path, const struct buf *b) {
    FILE *f = fopen(path, "we");
    if (!f) return -1;
    size_t n = fwrite(b->data, 1, b->len, f);
    return fclose(f) == 0 && n == b->len ? 0 : -1;
}

int script_run(const char *path) {
    struct buf story;
    if (!read_all(path)) {
        fprintf(stderr, "%s cannot be read\n", path);
        return -1;
    }
    chaos_begin(0, false, strstr(text, "\n$ schedulers 3\n") ? 3 : 1, strstr(text, " schedule="));
    here = 0;
    buf_init(&story, FILE_MAX);
    sim.story = &story;
    play(&story);
    sim.story = NULL;
    if (getenv("SCENARIO_UPDATE")) return write_all(path, &story);
    if (strcmp(buf_str(&story), expected) == 0) return 0;
    printf("%s: the trace is another:\n%s", path, buf_str(&story));
    return -1;
}
