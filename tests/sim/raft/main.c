// SPDX-License-Identifier: Apache-2.0
/* sim_raft --seed N | --seeds A-B [--steps N] [-v] [--all]: see ../README.md.
 * A program apart from `sim`: that one's runs last simulated minutes, C-Raft ticks every 50 ms, and its faults need
 * many short runs. */
#include <getopt.h>
#include <malloc.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/time.h>

#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/raft/libraft.h"
#include "world.h"

enum { ENDLESS_SECONDS = 1 /* of the processor, for one run */, STEPS = 20, REPORT_EVERY = 100000 };

static jmp_buf event_end;
static sigjmp_buf run_end;

void *world_alloc(size_t n) {
    enum sim_role was = sim_as(SIM_WORLD);
    void *p = mem_zalloc(n);
    sim_as(was);
    return p;
}

void world_after(unsigned machine, enum sim_role who, int64_t us, sim_fn fn, void *arg) {
    unsigned was = sim_at(machine);
    sim_after_us(who, us, fn, arg);
    sim_at(was);
}

void world_step(void) {
    if (_setjmp(event_end) == 0) ensure(sim_step());
    sim.who = SIM_WORLD;
}

void world_leave(void) {
    _longjmp(event_end, 1);
}

/* --- what is said ---------------------------------------------------------------------------- */

void log_event(enum log_level level, const char *ev, const char *fmt, ...) {
    char text[512];
    va_list ap;
    (void) level;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    sim_trace("%s %s", ev, text);
    if (str_eq(ev, "log.damage") && !strstr(text, "cut short") && !disk_was_damaged())
        sim_violated("R6 what is said to be stored stays", "%s", text);
}

void sim_trace(const char *fmt, ...) {
    if (!sim.verbose) return;
    va_list ap;
    printf("%10.6f m%u #%llu -- ", (double) sim.now_us / SECOND, sim.machine,
           (unsigned long long) here->id);
    va_start(ap, fmt);
    vprintf(fmt, ap);
    va_end(ap);
    putchar('\n');
}

void sim_violated(const char *name, const char *fmt, ...) {
    va_list ap;
    printf("VIOLATED %s: ", name);
    va_start(ap, fmt);
    vprintf(fmt, ap);
    va_end(ap);
    printf(" (member %llu, t=%.6f); again: sim_raft --seed %llu -v\n",
           (unsigned long long) here->id, (double) sim.now_us / SECOND,
           (unsigned long long) sim.seed);
    fflush(stdout);
    siglongjmp(run_end, 1);
}

static void on_crash(int signum) {
    /* NOLINTNEXTLINE(bugprone-signal-handler): the run has crashed, nothing else runs */
    sim_violated("R7 no process gives up", "signal %d", signum);
}

/* --- C-Raft's memory goes with its process, too ------------------------------------------------ */

static void *heap_malloc(void *, size_t n) {
    return mem_zalloc(n); /* what it reads without having written must not depend on earlier runs */
}

static void heap_free(void *, void *p) {
    mem_free(p);
}

static void *heap_calloc(void *, size_t n, size_t size) {
    return mem_array(n, size);
}

static void *heap_realloc(void *, void *p, size_t n) {
    return mem_resize(p, n, 1);
}

/* --- runs ------------------------------------------------------------------------------------ */

static bool holds(uint64_t seed, unsigned steps) {
    if (sigsetjmp(run_end, 0)) return false;
    setitimer(ITIMER_VIRTUAL, &(struct itimerval){.it_value.tv_sec = ENDLESS_SECONDS}, NULL);
    chaos_run(seed, steps);
    return true;
}

static void report(uint64_t first, uint64_t last, uint64_t events, uint64_t failed) {
    struct rusage u;
    getrusage(RUSAGE_SELF, &u);
    printf("seeds %llu-%llu: %llu events, %.1f s of a processor, %llu failed\n",
           (unsigned long long) first, (unsigned long long) last, (unsigned long long) events,
           (double) (u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
               (double) (u.ru_utime.tv_usec + u.ru_stime.tv_usec) / SECOND,
           (unsigned long long) failed);
    fflush(stdout);
}

static int run(uint64_t first, uint64_t last, unsigned steps, bool all) {
    uint64_t events = 0, failed = 0;
    for (uint64_t seed = first; seed <= last && (all || !failed); seed++) {
        failed += !holds(seed, steps);
        events += sim.events;
        if (seed == last || seed % REPORT_EVERY == 0) report(first, seed, events, failed);
    }
    return failed > 0;
}

static int usage(void) {
    fprintf(stderr, "usage: sim_raft --seed N | --seeds A-B [--steps N] [-v] [--all]\n");
    return 2;
}

static int range(char *text, uint64_t *first, uint64_t *last) {
    char *to = strchr(text, '-');
    if (to) *to++ = '\0';
    int r = str_to_u64(text, UINT64_MAX, first);
    return r < 0 ? r : str_to_u64(to ? to : text, UINT64_MAX, last);
}

int main(int argc, char **argv) {
    static const struct option options[] = {{"seed", required_argument, NULL, 's'},
                                            {"seeds", required_argument, NULL, 's'},
                                            {"steps", required_argument, NULL, 'n'},
                                            {"all", no_argument, NULL, 'a'},
                                            {NULL, 0, NULL, 0}};
    static struct raft_heap heap = {
        .malloc = heap_malloc, .free = heap_free, .calloc = heap_calloc, .realloc = heap_realloc};
    uint64_t first = 1, last = 0;
    uint32_t steps = STEPS;
    bool all = false;
    for (int c; (c = getopt_long(argc, argv, "v", options, NULL)) != -1;) {
        if (c == '?') return usage();
        if (c == 's' && range(optarg, &first, &last) < 0) return usage();
        if (c == 'n' && str_to_u32(optarg, 200, &steps) < 0) return usage();
        sim.verbose |= c == 'v';
        all |= c == 'a';
    }
    if (last < first || optind < argc) return usage();
    const struct sigaction crash = {.sa_handler = on_crash, .sa_flags = SA_NODEFER};
    sigaction(SIGABRT, &crash, NULL);
    sigaction(SIGVTALRM, &crash, NULL);
    sigaction(SIGSEGV, &crash, NULL);
    mallopt(M_TRIM_THRESHOLD, 64 << 20);
    raft_heap_set(&heap);
    return run(first, last, steps, all);
}
