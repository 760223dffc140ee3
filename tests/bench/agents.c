// SPDX-License-Identifier: Apache-2.0
/* bench_agents ORLOP N SECONDS: one scheduler, and N agents that speak to it over TLS as real ones do, each with a
 * certificate of its own, and run nothing. Prints "CPU-PERCENT PSS-MIB BACK-SECONDS": of the scheduler in SECONDS of
 * rest; and from its death until all agents have their set again. In a network namespace of its own.
 *
 * bench_agents ORLOP N work REPLICAS: the same agents pretend to run what they are told. Prints a line "STEP SECONDS
 * SECONDS-UNTIL-THE-LAST-TASK-IS-ON-ITS-NODE SETS CPU-SECONDS-OF-THE-SCHEDULER CPU-SECONDS-OF-THE-AGENTS LONGEST-PLAN-MS SESSIONS-LOST" for each step of work(). Real agents have a
 * machine each: these receive endpoints and routes, but do not read them, and have no threads (agents_line.h). */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "agent.pb-c.h"
#include "agents_line.h"
#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/bus/bus.h"
#include "proto/identity/cert.h"
#include "proto/identity/identity.h"
#include "proto/identity/token.h"
#include "proto/model/upgrade.h"
#include "tests/lib/manifest_text.h"

enum { PORT = 7000, HEARTBEAT_MS = 1000, SETTLE_MS = 5000, REOPEN_MS = 1000, GIVE_UP_MS = 300000 };

enum told { TOLD_NOTHING = 1, TOLD_RUNS, TOLD_GONE };

struct agent {
    struct bus *bus;
    struct identity *identity;
    struct bus_conn *conn;
    struct bus_stream *stream;
    struct line *line; /* in the place of these, for work */
    uv_timer_t timer;  /* heartbeat, or a new stream */
    char name[16];
    uint8_t store[16];
    uint64_t inc, session, idx, beats;
    struct map tasks; /* that it has been given -> enum told */
    bool synced, mute;
};

static uv_loop_t loop;
static char dir[] = "/var/tmp/orlop-bench-agents-XXXXXX";
static const char *orlop;
static pid_t scheduler;
static struct agent *agents;
static size_t n_agents, n_synced, n_given, n_gone;
static size_t n_sets, n_news; /* these, and statuses that were taken */
static int64_t given_ns;      /* when an agent last got a task */
static size_t n_lost;         /* sessions of agents that were not mute */
static uint64_t assigned_idx; /* the highest */
static bool slow;             /* containers do not come to run */

/* --- an agent -------------------------------------------------------------------------------- */

static void send_up(struct agent *a, Orlop__AgentUp *m) {
    m->inc = a->inc;
    m->session = a->session;
    if (a->stream && !a->mute) (void) bus_send_pb(a->stream, &m->base);
    if (a->line && !a->mute) line_send(a->line, &m->base);
}

static void session_send_hello(void *ctx) {
    struct agent *a = ctx;
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__Hello h = ORLOP__HELLO__INIT;
    Orlop__Version acked = ORLOP__VERSION__INIT;
    Orlop__Inventory inv = ORLOP__INVENTORY__INIT;
    acked.inc = a->inc;
    acked.idx = a->idx;
    inv.hostname = a->name;
    inv.arch = "amd64";
    inv.memory_bytes = UINT64_C(8) << 30;
    inv.cpu_millis = 4000;
    inv.rules = STATE_VERSION_NEWEST;
    h.node = a->name;
    h.store = (ProtobufCBinaryData){sizeof a->store, a->store};
    h.boot = 1;
    h.boot_id = "";
    h.acked = &acked;
    h.inventory = &inv;
    up.what_case = ORLOP__AGENT_UP__WHAT_HELLO;
    up.hello = &h;
    send_up(a, &up);
}

static void session_send_report(struct agent *a) {
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__Report r = ORLOP__REPORT__INIT;
    Orlop__Version acked = ORLOP__VERSION__INIT;
    acked.inc = a->inc;
    acked.idx = a->idx;
    r.acked = &acked;
    up.what_case = ORLOP__AGENT_UP__WHAT_REPORT;
    up.report = &r;
    send_up(a, &up);
}

static void session_send_applied(struct agent *a) {
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__Applied m = ORLOP__APPLIED__INIT;
    m.idx = a->idx;
    up.what_case = ORLOP__AGENT_UP__WHAT_APPLIED;
    up.applied = &m;
    send_up(a, &up);
}

static void on_beat(uv_timer_t *t) {
    struct agent *a = t->data;
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    h.n = ++a->beats;
    h.sent_boottime_ms = (uint64_t) clock_boot_ms();
    h.idx = a->idx;
    h.memory_used_bytes = UINT64_C(1) << 30;
    up.what_case = ORLOP__AGENT_UP__WHAT_HEARTBEAT;
    up.heartbeat = &h;
    send_up(a, &up);
}

static void say_status(struct agent *a, const char *task, enum told what) {
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__StatusBatch b = ORLOP__STATUS_BATCH__INIT;
    Orlop__TaskStatus st = ORLOP__TASK_STATUS__INIT, *list[] = {&st};
    st.task = task;
    st.boot = st.attempt = 1;
    st.started_unix_ms = clock_unix_ms();
    st.gone = what == TOLD_GONE;
    st.state = st.gone ? ORLOP__TASK_STATE__SHUTDOWN : ORLOP__TASK_STATE__RUNNING;
    b.tasks = list;
    b.n_tasks = 1;
    up.what_case = ORLOP__AGENT_UP__WHAT_STATUS;
    up.status = &b;
    send_up(a, &up);
    ensure(map_set(&a->tasks, task, (void *) (uintptr_t) what) == 0);
    n_gone += what == TOLD_GONE;
}

static void take_task(struct agent *a, const Orlop__TaskSpec *t) {
    uintptr_t told = (uintptr_t) map_get(&a->tasks, t->task);
    if (t->assigned_idx > assigned_idx) assigned_idx = t->assigned_idx;
    if (!told) {
        n_given++;
        given_ns = clock_mono_ns();
        ensure(map_set(&a->tasks, t->task, (void *) TOLD_NOTHING) == 0);
    }
    if (t->want == ORLOP__WANT__WANT_STOP && told != TOLD_GONE) say_status(a, t->task, TOLD_GONE);
    if (t->want == ORLOP__WANT__WANT_RUN && !told && !slow) say_status(a, t->task, TOLD_RUNS);
}

static void take_set(struct agent *a, const Orlop__Wanted *w) {
    for (size_t i = 0; i < w->n_tasks; i++) take_task(a, w->tasks[i]);
    a->idx = w->to ? w->to->idx : a->idx;
    if (w->more) return;
    n_sets++;
    session_send_applied(a);
    if (a->synced) return;
    a->synced = true;
    n_synced++;
    /* Spread over the second, as those of real machines are. */
    uv_timer_start(&a->timer, on_beat, (uint64_t) rand() % HEARTBEAT_MS, HEARTBEAT_MS);
}

static uint64_t varint(const uint8_t **at) {
    uint64_t v = 0;
    for (unsigned shift = 0;; shift += 7) {
        v |= (uint64_t) (**at & 127) << shift;
        if (*(*at)++ < 128) return v;
    }
}

/* The number of the field at *AT, which moves behind it; *RET: its bytes. Those that matter here have a length or are varints. */
static uint64_t next_field(const uint8_t **at, const uint8_t **ret) {
    uint64_t tag = varint(at), value = varint(at);
    *ret = *at;
    if (tag % 8 == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED) *at += value;
    return tag / 8;
}

/* Without networks, services and peers. */
static void take_packed_set(struct agent *a, struct arena *arena, const uint8_t *at,
                            const uint8_t *end) {
    enum { NETWORKS = 7, SERVICES = 9, PEERS = 160 };
    struct buf rest;
    buf_init(&rest, BUS_FRAME_MAX);
    for (const uint8_t *from = at, *bytes; at < end; from = at) {
        uint64_t field = next_field(&at, &bytes);
        if (field != NETWORKS && field != SERVICES && field != PEERS)
            ensure(buf_add(&rest, from, (size_t) (at - from)) == 0);
    }
    const Orlop__Wanted *w = arena_unpack(arena, &orlop__wanted__descriptor, rest.data, rest.len);
    ensure(w);
    take_set(a, w);
    buf_fini(&rest);
}

static void on_data(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct agent *a = ctx;
    struct arena arena;
    const uint8_t *at = body, *bytes = body;
    uint64_t what = 0; /* the last field */
    if (a->mute) return;
    while (at < body + len) what = next_field(&at, &bytes);
    n_news += what == ORLOP__AGENT_DOWN__WHAT_WANTED || what == ORLOP__AGENT_DOWN__WHAT_COMMITTED;
    arena_init(&arena, 32 << 20);
    if (what == ORLOP__AGENT_DOWN__WHAT_WANTED) take_packed_set(a, &arena, bytes, at);
    if (what == ORLOP__AGENT_DOWN__WHAT_WELCOME) {
        const Orlop__AgentDown *d = arena_unpack(&arena, &orlop__agent_down__descriptor, body, len);
        ensure(d);
        a->inc = d->welcome->inc;
        a->session = d->welcome->session;
        session_send_report(a);
    }
    arena_fini(&arena);
}

static void open_stream(struct agent *a);

static void on_reopen(uv_timer_t *t) {
    open_stream(t->data);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct agent *a = ctx;
    (void) err;
    n_synced -= a->synced;
    n_lost += !a->mute;
    a->synced = false;
    a->stream = NULL;
    uv_timer_start(&a->timer, on_reopen, REOPEN_MS, 0);
}

static const struct bus_stream_ops session_ops = {.data = on_data, .closed = on_closed};

static void open_stream(struct agent *a) {
    if (a->stream || a->mute) return;
    a->session = 0;
    if (a->line) line_open(a->line);
    if (a->line || !bus_conn_is_up(a->conn)) return;
    if (bus_request(a->conn, ORLOP__METHOD__SESSION, NULL, 0, &session_ops, a, &a->stream) < 0)
        return;
    bus_stream_urgent(a->stream);
    session_send_hello(a);
}

static void on_up(void *ctx, struct bus_conn *) {
    open_stream(ctx);
}

static void start_agent(struct agent *a, bool works) {
    static const struct bus_conn_ops ops = {.up = on_up};
    char url[64];
    memcpy(a->store, a->name, sizeof a->store);
    uv_timer_init(&loop, &a->timer);
    a->timer.data = a;
    if (works) {
        a->line = line_dial(&loop, PORT, a->identity, &session_ops, session_send_hello, a);
        return;
    }
    snprintf(url, sizeof url, "tls://127.0.0.1:%d", PORT);
    ensure(bus_new(&loop, &a->bus) == 0 && bus_set_identity(a->bus, a->identity, NULL) == 0);
    ensure(bus_dial(a->bus, url, &ops, a, &a->conn, NULL) == 0);
}

/* --- the scheduler --------------------------------------------------------------------------- */

static void start_scheduler(void) {
    char run[128], state[128], path[128];
    snprintf(path, sizeof path, "%s/log", dir);
    snprintf(run, sizeof run, "%s/run", dir);
    snprintf(state, sizeof state, "%s/state", dir);
    scheduler = fork();
    if (scheduler) return;
    int log = open(path, O_WRONLY | O_CREAT | O_APPEND, 0600);
    (void) dup2(log, 2);
    execl(orlop, orlop, "scheduler", "--run-dir", run, "--state-dir", state, NULL);
    _exit(127);
}

static void end_scheduler(void) {
    kill(scheduler, SIGKILL);
    (void) waitpid(scheduler, NULL, 0);
}

/* Of the whole process, in clock ticks: fields 14 and 15 of its stat. */
static unsigned long cpu_ticks(void) {
    char path[64];
    auto_free char *text = NULL;
    unsigned long user, system;
    snprintf(path, sizeof path, "/proc/%d/stat", scheduler);
    ensure(fd_read_file(AT_FDCWD, path, 4096, &text, NULL) == 0);
    const char *at = strrchr(text, ')');
    ensure(at && sscanf(at, ") %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %lu %lu", &user,
                        &system) == 2);
    return user + system;
}

static double pss_mib(void) {
    char path[64];
    auto_free char *text = NULL;
    unsigned long kib = 0;
    snprintf(path, sizeof path, "/proc/%d/smaps_rollup", scheduler);
    ensure(fd_read_file(AT_FDCWD, path, 1 << 16, &text, NULL) == 0);
    const char *at = strstr(text, "\nPss:");
    ensure(at && sscanf(at, "\nPss: %lu", &kib) == 1);
    return (double) kib / 1024;
}

/* --- the run --------------------------------------------------------------------------------- */

static void on_time(uv_timer_t *t) {
    *(bool *) t->data = true;
}

static bool all_synced(void) {
    return n_synced == n_agents;
}

/* Turn the loop for MS, or until DONE (may be NULL). False: it was for the whole time. */
static bool turn(uint64_t ms, bool (*done)(void)) {
    uv_timer_t timer;
    bool over = false;
    uv_timer_init(&loop, &timer);
    timer.data = &over;
    uv_timer_start(&timer, on_time, ms, 0);
    while (!over && !(done && done())) uv_run(&loop, UV_RUN_ONCE);
    uv_close((uv_handle_t *) &timer, NULL);
    uv_run(&loop, UV_RUN_NOWAIT);
    return !over;
}

static struct bus_conn *api;
static struct buf answer;
static bool answered;

static void on_answer(void *, struct bus_stream *, const uint8_t *body, size_t len) {
    ensure(buf_add(&answer, body, len) == 0);
}

static void on_answered(void *ctx, struct bus_stream *, const struct err *err) {
    *(struct err *) ctx = *err;
    answered = true;
}

static bool is_answered(void) {
    return answered;
}

static bool api_is_up(void) {
    return bus_conn_is_up(api);
}

/* What it says is in ANSWER. */
static void ask(uint32_t method, const ProtobufCMessage *m) {
    static const struct bus_stream_ops ops = {.data = on_answer, .closed = on_answered};
    struct bus_stream *s;
    struct err err = {.code = -EAGAIN};
    for (int tries = 0; err.code == -EAGAIN && tries < 100; tries++) {
        if (tries) (void) turn(100, NULL); /* it does not lead yet */
        buf_reset(&answer);
        answered = false;
        ensure(bus_request_pb(api, method, m, &ops, &err, &s) == 0 &&
               turn(GIVE_UP_MS, is_answered));
    }
    if (err.code) fprintf(stderr, "refused: %s\n", err.text);
    ensure(!err.code);
}

static void write_to_api(uint32_t method, const ProtobufCMessage *m, Orlop__RequestId **its_id) {
    static uint8_t client[16] = {1};
    static Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    id.number++;
    *its_id = &id;
    ask(method, m);
}

static void join(struct agent *a, struct token *t) {
    Orlop__JoinRequest q = ORLOP__JOIN_REQUEST__INIT;
    q.state_version = STATE_VERSION_NEWEST;
    struct arena arena;
    char *key;
    char *csr = NULL;
    ensure(cert_new_key(&key, NULL) == 0 && cert_create_csr(key, &csr, NULL) == 0);
    q.request = csr;
    q.secret = (ProtobufCBinaryData){sizeof t->secret, t->secret};
    q.name = a->name;
    ask(ORLOP__METHOD__JOIN, &q.base);
    arena_init(&arena, 1 << 20);
    const Orlop__JoinAnswer *in =
        arena_unpack(&arena, &orlop__join_answer__descriptor, answer.data, answer.len);
    ensure(in && identity_new(in->cas, in->cert, key, &a->identity, NULL) == 0);
    arena_fini(&arena);
    cert_wipe_and_free_key(key);
    mem_free(csr);
}

/* As people do: `cluster init`, a token, and each machine joins. */
static void make_cluster(void) {
    static const struct bus_conn_ops ops = {0};
    Orlop__ClusterInitRequest init = ORLOP__CLUSTER_INIT_REQUEST__INIT;
    Orlop__TokenCreateRequest q = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    char url[128], address[32], role[] = "node";
    uint8_t hash[TOKEN_HASH_LEN];
    struct token t;
    struct bus *bus;
    buf_init(&answer, BUS_FRAME_MAX);
    snprintf(url, sizeof url, "ipc://%s/run/api.sock", dir);
    ensure(bus_new(&loop, &bus) == 0 && bus_dial(bus, url, &ops, NULL, &api, NULL) == 0);
    ensure(turn(GIVE_UP_MS, api_is_up) && token_generate_secret(&t, NULL) == 0);
    snprintf(address, sizeof address, "127.0.0.1:%d", PORT);
    init.address = address;
    ask(ORLOP__METHOD__CLUSTER_INIT, &init.base);
    token_hash(t.secret, hash);
    q.role = role;
    q.hash = (ProtobufCBinaryData){sizeof hash, hash};
    q.ttl_ms = GIVE_UP_MS;
    write_to_api(ORLOP__METHOD__TOKEN_CREATE, &q.base, &q.request);
    for (size_t i = 0; i < n_agents; i++) {
        snprintf(agents[i].name, sizeof agents[i].name, "a%u", (unsigned) i);
        join(&agents[i], &t);
    }
}

static void measure(int seconds) {
    ensure(turn(GIVE_UP_MS, all_synced));
    (void) turn(SETTLE_MS, NULL);
    unsigned long before = cpu_ticks();
    int64_t began = clock_mono_ms();
    (void) turn((uint64_t) seconds * 1000, NULL);
    double cpu = (double) (cpu_ticks() - before) / (double) sysconf(_SC_CLK_TCK);
    double rest = (double) (clock_mono_ms() - began) / 1000, memory = pss_mib();
    end_scheduler();
    began = clock_mono_ms();
    while (n_synced) uv_run(&loop, UV_RUN_ONCE); /* all have noticed */
    start_scheduler();
    clock_t own = clock();
    ensure(turn(GIVE_UP_MS, all_synced));
    /* On a busy machine this says more than the time. */
    fprintf(stderr, "   to be back took %.1f s of CPU of the scheduler, %.1f s of the agents\n",
            (double) cpu_ticks() / (double) sysconf(_SC_CLK_TCK),
            (double) (clock() - own) / CLOCKS_PER_SEC);
    printf("%.1f %.0f %.2f\n", 100 * cpu / rest, memory, (double) (clock_mono_ms() - began) / 1000);
}

/* --- work ------------------------------------------------------------------------------------ */

enum { APPS = 10, RACKS = 40, QUIET_MS = 1000, SCALES = 5 };

static size_t want_given, want_gone;

static void up(unsigned app, uint32_t replicas, unsigned image) {
    char line[128], name[16], network[] = "network", key[] = "n";
    const char *words[8];
    char *save;
    struct manifest_text m;
    Orlop__AppApplyRequest r = ORLOP__APP_APPLY_REQUEST__INIT;
    size_t n = 0;
    snprintf(line, sizeof line, "service web net=n replicas=%u image=web:%u parallel=%u monitor=0",
             replicas, image, replicas / 20 + 1);
    snprintf(name, sizeof name, "app%u", app);
    for (char *w = strtok_r(line, " ", &save); w; w = strtok_r(NULL, " ", &save)) words[n++] = w;
    manifest_text_init(&m);
    manifest_text_add(&m, (const char *[]){network, key}, 2);
    manifest_text_add(&m, words, n);
    r.app = manifest_text_app(&m, name);
    write_to_api(ORLOP__METHOD__APP_APPLY, &r.base, &r.request);
    manifest_text_fini(&m);
}

static void scale(uint32_t replicas) {
    Orlop__AppScaleRequest r = ORLOP__APP_SCALE_REQUEST__INIT;
    Orlop__ScaleTo to = ORLOP__SCALE_TO__INIT, *list[] = {&to};
    to.service = "web";
    to.replicas = replicas;
    r.app = "app0";
    r.services = list;
    r.n_services = 1;
    write_to_api(ORLOP__METHOD__APP_SCALE, &r.base, &r.request);
}

static void drain(struct agent *a) {
    Orlop__NodeModeRequest r = ORLOP__NODE_MODE_REQUEST__INIT;
    r.node = a->name;
    r.mode = ORLOP__NODE_MODE__NODE_DRAINING;
    write_to_api(ORLOP__METHOD__NODE_MODE, &r.base, &r.request);
}

static size_t running_on(const struct agent *a) {
    size_t n = 0;
    void *told;
    for (size_t i = 0; map_next(&a->tasks, &i, NULL, &told);) n += (uintptr_t) told == TOLD_RUNS;
    return n;
}

/* The tasks are where they belong, and every agent has the set that says so. */
static bool all_have_it(void) {
    if (n_given < want_given || n_gone < want_gone) return false;
    for (size_t i = 0; i < n_agents; i++)
        if (!agents[i].mute && agents[i].idx < assigned_idx) return false;
    return true;
}

/* Until the scheduler takes no more than a fifth of a core, and has nothing to tell: on a busy machine it may not get more. */
static void come_to_rest(void) {
    unsigned long before;
    do {
        before = cpu_ticks();
        n_news = 0;
        (void) turn(QUIET_MS, NULL);
    } while (n_news || cpu_ticks() - before > 20);
}

static void let_all_run(void) {
    const char *task;
    slow = false;
    for (size_t i = 0; i < n_agents; i++) {
        for (size_t k = 0; map_next(&agents[i].tasks, &k, &task, NULL);)
            say_status(&agents[i], task, TOLD_RUNS);
        uv_run(&loop,
               UV_RUN_NOWAIT); /* all of it takes seconds: heartbeats and the loop's time go on */
    }
}

/* What the scheduler has logged of plans since the last call; 0: none took long enough for that. */
static double longest_plan_ms(void) {
    static long seen;
    char line[512];
    unsigned long us, most = 0;
    snprintf(line, sizeof line, "%s/log", dir);
    FILE *f = fopen(line, "r");
    ensure(f && fseek(f, seen, SEEK_SET) == 0);
    while (fgets(line, sizeof line, f)) {
        const char *at = strstr(line, "plan.long") ? strstr(line, "cpu_us=") : NULL;
        if (at && sscanf(at, "cpu_us=%lu", &us) == 1 && us > most) most = us;
    }
    seen = ftell(f);
    fclose(f);
    return (double) most / 1000;
}

struct step {
    int64_t began_ns;
    unsigned long ticks;
    clock_t own;
};

/* It is over when MORE tasks have come, and LESS have gone. */
static struct step begin_step(size_t more, size_t less) {
    want_given = n_given + more;
    want_gone = n_gone + less;
    n_sets = 0;
    (void) longest_plan_ms();
    return (struct step){clock_mono_ns(), cpu_ticks(), clock()};
}

static void end_step(const char *name, struct step s) {
    ensure(turn(GIVE_UP_MS, all_have_it));
    printf("%s %.3f %.3f %zu %.2f %.2f ", name, (double) (clock_mono_ns() - s.began_ns) / 1e9,
           (double) (given_ns - s.began_ns) / 1e9, n_sets,
           (double) (cpu_ticks() - s.ticks) / (double) sysconf(_SC_CLK_TCK),
           (double) (clock() - s.own) / CLOCKS_PER_SEC);
    come_to_rest();
    printf("%.1f %zu\n", longest_plan_ms(), n_lost);
    fflush(stdout);
}

static void work(uint32_t each) {
    size_t lost = 0;
    ensure(each > SCALES && turn(GIVE_UP_MS, all_synced));
    come_to_rest();
    slow = true;
    n_lost = 0;
    struct step s = begin_step(each * APPS - SCALES, 0);
    for (unsigned app = 0; app < APPS; app++) up(app, app ? each : each - SCALES, 1);
    end_step("up", s);
    let_all_run();
    come_to_rest();
    for (uint32_t replicas = each - SCALES + 1; replicas <= each; replicas++) {
        s = begin_step(1, 0);
        scale(replicas);
        end_step("scale", s);
    }
    s = begin_step(each, each);
    up(0, each, 2);
    end_step("update", s);
    s = begin_step(running_on(&agents[0]), running_on(&agents[0]));
    drain(&agents[0]);
    end_step("drain", s);
    for (size_t i = 1; i < n_agents; i += RACKS) {
        agents[i].mute = true;
        lost += running_on(&agents[i]);
    }
    end_step("rack", begin_step(lost, 0));
}

int main(int argc, char **argv) {
    uint32_t n = 0, amount = 0;
    if (argc < 4 || argc > 5 || str_to_u32(argv[2], 10000, &n) < 0 ||
        str_to_u32(argv[argc - 1], 100000, &amount) < 0) {
        fprintf(stderr, "usage: bench_agents ORLOP N SECONDS|work REPLICAS\n");
        return 2;
    }
    orlop = argv[1];
    n_agents = n;
    ensure(mkdtemp(dir));
    ensure(uv_loop_init(&loop) == 0);
    start_scheduler();
    agents = mem_array(n, sizeof *agents);
    ensure(agents);
    make_cluster();
    for (n_agents = 0; n_agents < n;) { /* a few at a time, as machines join */
        start_agent(&agents[n_agents++], argc == 5);
        if (n_agents % 100 == 0) ensure(turn(GIVE_UP_MS, all_synced));
    }
    if (argc == 5)
        work(amount / APPS);
    else
        measure((int) amount);
    end_scheduler();
    return fd_remove_tree(AT_FDCWD, dir) < 0;
}
