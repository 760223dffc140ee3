// SPDX-License-Identifier: Apache-2.0
/* nftables sends change notifications. iptables-legacy does not, so its lock file is watched instead. */
#include "agent/network/firewall.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/netfilter.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "agent/network/dual_stack.h"
#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/ratelimit.h"
#include "proto/base/timer.h"
#include "proto/model/defaults.h"
#include "proto/platform/program.h"
#include "runtime/net/firewall.h"

enum {
    PROGRAM_TIMEOUT_MS = 20000,
    SCAN_DELAY_MS = 100,
    SETTLE_MS = 1000,
    RETRY_MS = 1000,
    RETRY_MS_MAX = 600000
};

struct command {
    enum firewall_tool tool;
    char chain[2 * FIREWALL_NAME_MAX];
    char text[FIREWALL_TEXT_MAX];
    char nft_text[FIREWALL_TEXT_MAX]; /* fallback for an nft table with an iptables name */
    struct err err;
};

struct afirewall {
    struct core *core;
    void (*news)(void *ctx);
    void *ctx;
    struct timer timer;
    uv_poll_t legacy;
    int legacy_fd; /* -1: not watched */
    struct command commands[FIREWALL_CHAINS_MAX];
    size_t n;
    bool busy, due, failing, closing;
    bool cut_off;   /* some chain blocks our traffic */
    bool clustered; /* the node was in a cluster at the last scan */
    bool ipv6;      /* dual-stack networks were in use at the last scan */
    bool warned;
    struct ratelimit repairs;
    int64_t retry_ms; /* 0: the last repair succeeded */
    int64_t settled_mono_ms;
    struct firewall_closer closer;
    uint32_t open[FIREWALL_OPEN_MAX],
        open_ranges[2 * FIREWALL_OPEN_MAX]; /* as in Orlop__Firewall */
    size_t n_open, n_open_ranges;
};

/* ---- commands ---- */

static int find_program(const char *const names[2], char ret[static 64]) {
    static const char *const places[] = {"/usr/sbin", "/sbin", "/usr/bin", "/usr/local/sbin"};
    for (size_t n = 0; n < 2 && names[n]; n++)
        for (size_t i = 0; i < array_len(places); i++) {
            snprintf(ret, 64, "%s/%s", places[i], names[n]);
            if (access(ret, X_OK) == 0) return 0;
        }
    return -ENOENT;
}

/* Runs in the thread pool. */
static void run_firewall_tool(struct command *c, enum firewall_tool tool, const char *text) {
    static const struct {
        const char *names[2];
        const char *arguments[3];
    } tools[FIREWALL__TOOL_COUNT] = {
        [FIREWALL_NFT] = {{"nft"}, {"-f", "-"}},
        [FIREWALL_IPTABLES] = {{"iptables-nft-restore", "iptables-restore"}, {"--noflush"}},
        [FIREWALL_IP6TABLES] = {{"ip6tables-nft-restore", "ip6tables-restore"}, {"--noflush"}},
        [FIREWALL_LEGACY] = {{"iptables-legacy-restore", "iptables-restore"},
                             {"--noflush", "--wait"}},
        [FIREWALL_FIREWALLD] = {{"firewall-cmd"}, {"--zone=trusted"}},
    };
    char path[64], output[160], arguments[3][64];
    const char *argv[5] = {path};
    size_t n = 0;
    for (; n < 3 && tools[tool].arguments[n]; n++)
        snprintf(arguments[n], sizeof arguments[n], "%s", tools[tool].arguments[n]);
    if (tool == FIREWALL_FIREWALLD) snprintf(arguments[n++], sizeof *arguments, "%.40s=ol+", text);
    for (size_t i = 0; i < n; i++) argv[i + 1] = arguments[i];
    c->err = (struct err){0};
    if (find_program(tools[tool].names, path) < 0) {
        err_say(&c->err, -ENOENT, "program %s not found", tools[tool].names[0]);
        return;
    }
    int r = program_run(path, argv, text, PROGRAM_TIMEOUT_MS, output, sizeof output);
    output[strcspn(output, "\n")] = 0;
    if (r < 0) err_set(&c->err, r, "cannot run %s", path);
    if (r > 0) err_say(&c->err, -EIO, "%s: %s", path, output);
}

/* A ruleset translated to nft keeps iptables' table names, but iptables rejects it. Such a command
 * is retried with nft. */
static void run_commands(struct afirewall *f) {
    for (size_t i = 0; i < f->n; i++) {
        struct command *c = &f->commands[i];
        run_firewall_tool(c, c->tool, c->text);
        if (c->err.code && *c->nft_text) run_firewall_tool(c, FIREWALL_NFT, c->nft_text);
    }
}

/* Records which firewall blocks ports, for `orlop up` and `orlop why`. */
static void record_blocking_firewall(struct afirewall *f, const struct firewall *seen) {
    f->closer = (struct firewall_closer){0};
    f->n_open = f->n_open_ranges = 0;
    if (!firewall_closer(seen, &f->closer)) return;
    for (const struct firewall_ports *p = seen->open; p < seen->open + seen->n_open; p++) {
        if (p->first == p->last) {
            f->open[f->n_open++] = p->first;
        } else {
            f->open_ranges[f->n_open_ranges++] = p->first;
            f->open_ranges[f->n_open_ranges++] = p->last;
        }
    }
}

void afirewall_status(struct afirewall *f, Orlop__Firewall *ret) {
    orlop__firewall__init(ret);
    if (!f) return; /* an agent whose network is simulated */
    ret->name = f->closer.name;
    ret->command = f->closer.command;
    ret->open = f->open;
    ret->n_open = f->n_open;
    ret->open_ranges = f->open_ranges;
    ret->n_open_ranges = f->n_open_ranges;
}

static void plan_chain_commands(const struct firewall_chain *c, enum firewall_mode desired_mode,
                                char ret[static FIREWALL_TEXT_MAX]) {
    struct buf text;
    buf_init(&text, FIREWALL_TEXT_MAX - 1);
    firewall_write_update_commands(c, desired_mode, &text);
    snprintf(ret, FIREWALL_TEXT_MAX, "%s", buf_str(&text));
    buf_fini(&text);
}

/* Orlop does not open ports in firewalld, so the administrator has to. */
static void warn_overlay_blocked(struct afirewall *f, bool closed) {
    if (closed && !f->warned)
        log_warn("firewall.frames",
                 "what=\"firewalld blocks overlay traffic: containers on other nodes are "
                 "unreachable\" do=\"firewall-cmd --permanent --add-port=%d/udp --add-port=%d/udp; "
                 "firewall-cmd --reload\"",
                 DEFAULT_OVERLAY_PORT, DEFAULT_WIREGUARD_PORT);
    f->warned = closed;
}

/* Fills F->commands with the changes that bring each chain to the desired mode. */
static void scan_and_plan(struct afirewall *f, enum firewall_mode desired_mode) {
    static struct firewall seen; /* used only on the event loop */
    struct err err = {0};
    f->n = 0;
    f->cut_off = false;
    int r = firewall_scan(&seen, &err);
    if (r < 0) log_warn("firewall.look", "err=\"%s\" next=\"retry on the next change\"", err.text);
    if (r == 0) record_blocking_firewall(f, &seen);
    for (size_t i = 0; r == 0 && i < seen.n; i++) {
        struct firewall_chain *chain = &seen.chains[i];
        enum firewall_mode mode =
            chain->family == NFPROTO_IPV6 && !f->ipv6 ? FIREWALL_NOTHING : desired_mode;
        struct command *c = &f->commands[f->n];
        *c = (struct command){.tool = chain->tool};
        snprintf(c->chain, sizeof c->chain, "%s %s", chain->table, chain->name);
        f->cut_off = f->cut_off || !firewall_allows_orlop_traffic(chain, mode);
        plan_chain_commands(chain, mode, c->text);
        f->n += *c->text != 0;
        if (chain->tool != FIREWALL_IPTABLES && chain->tool != FIREWALL_IP6TABLES) continue;
        chain->tool = FIREWALL_NFT;
        plan_chain_commands(chain, mode, c->nft_text);
    }
    warn_overlay_blocked(f, r == 0 && desired_mode == FIREWALL_CLUSTER &&
                                firewall_blocks_overlay_port(&seen));
}

static void log_results(struct afirewall *f) {
    bool failed = false;
    for (size_t i = 0; i < f->n; i++) {
        const struct command *c = &f->commands[i];
        failed = failed || c->err.code;
        if (!c->err.code)
            log_info("firewall.opened", "chain=\"%s\" for=\"our own networks\"", c->chain);
        else if (!f->failing)
            log_warn("firewall.closed", "chain=\"%s\" err=\"%s\" next=\"retry\"", c->chain,
                     c->err.text);
    }
    f->failing = failed;
}

/* ---- scheduling repairs ---- */

static enum firewall_mode desired_mode(struct afirewall *f) {
    f->clustered = astore_info(f->core->store)->number != 0;
    f->ipv6 = dual_stack_in_use(f->core->store);
    return f->clustered ? FIREWALL_CLUSTER : FIREWALL_ALONE;
}

static void check_firewall(struct afirewall *f);

static void on_timer(void *ctx) {
    check_firewall(ctx);
}

static void schedule_retry(struct afirewall *f) {
    if (!f->failing || f->closing) {
        f->retry_ms = 0;
        return;
    }
    f->retry_ms = backoff_next(f->retry_ms, RETRY_MS, RETRY_MS_MAX);
    timer_start(&f->timer, f->core->loop, f->retry_ms, on_timer, f);
}

static void run_repair(void *ctx) {
    run_commands(ctx);
}

static void on_repair_done(void *ctx) {
    struct afirewall *f = ctx;
    f->busy = false;
    log_results(f);
    schedule_retry(f);
    if (f->due) afirewall_schedule_rescan(f);
}

/* Returns the delay before the next repair, or 0. Rules that were only reordered wait SETTLE_MS,
 * because Docker makes many changes when it starts. Repairs are rate limited, in case another
 * program also insists on being first in a chain. */
static int64_t repair_delay_ms(struct afirewall *f, int64_t now) {
    if (f->settled_mono_ms == 0) f->settled_mono_ms = f->cut_off ? now : now + SETTLE_MS;
    if (!f->cut_off && now < f->settled_mono_ms) return f->settled_mono_ms - now;
    int64_t delay =
        ratelimit_delay(&f->repairs, (int64_t) (AFIREWALL_REPAIRS - 1) * AFIREWALL_PAUSE_MS, now);
    if (delay) return delay;
    ratelimit_charge(&f->repairs, AFIREWALL_PAUSE_MS, now);
    f->settled_mono_ms = 0;
    return 0;
}

static void check_firewall(struct afirewall *f) {
    f->due = false;
    scan_and_plan(f, desired_mode(f));
    f->news(f->ctx);
    if (f->n == 0) {
        f->settled_mono_ms = 0;
        return;
    }
    int64_t wait = repair_delay_ms(f, clock_mono_ms());
    if (wait > 0) {
        log_debug("firewall.wait", "chain=\"%s\" ms=%d", f->commands[0].chain, (int) wait);
        timer_start(&f->timer, f->core->loop, wait, on_timer, f);
        return;
    }
    f->busy = true;
    core_queue_job(f->core, CORE_TASKS, "", run_repair, on_repair_done, f);
}

void afirewall_schedule_rescan(struct afirewall *f) {
    if (!f || f->closing || f->core->stop != CORE_RUNS) return;
    f->due = true;
    bool soon = timer_active(&f->timer) && uv_timer_get_due_in(f->timer.handle) <= SCAN_DELAY_MS;
    if (!f->busy && !soon) timer_start(&f->timer, f->core->loop, SCAN_DELAY_MS, on_timer, f);
}

void afirewall_rescan_if_mode_changed(struct afirewall *f) {
    if (f && (f->clustered != (astore_info(f->core->store)->number != 0) ||
              f->ipv6 != dual_stack_in_use(f->core->store)))
        afirewall_schedule_rescan(f);
}

/* ---- iptables-legacy ---- */

static void on_xtables_lock_event(uv_poll_t *h, int, int) {
    struct afirewall *f = container_of(h, struct afirewall, legacy);
    char buf[4096];
    while (read(f->legacy_fd, buf, sizeof buf) > 0) {
    }
    afirewall_schedule_rescan(f);
}

/* iptables-legacy creates its lock file on first use. It is created here so that it can be
 * watched. */
static int watch_xtables_lock(struct afirewall *f) {
    char program[64];
    if (find_program((const char *const[2]){"iptables-legacy-restore", NULL}, program) < 0)
        return 0;
    static const char path[] = "/run/xtables.lock";
    auto_fd int lock = open(path, O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    auto_fd int fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    if (lock < 0 || fd < 0 || inotify_add_watch(fd, path, IN_CLOSE) < 0) return -errno;
    int r = uv_poll_init(f->core->loop, &f->legacy, fd);
    if (r < 0) return r;
    f->legacy_fd = steal_fd(&fd);
    return uv_poll_start(&f->legacy, UV_READABLE, on_xtables_lock_event);
}

/* ---- interface ---- */

int afirewall_new(struct core *core, void (*news)(void *ctx), void *ctx, struct afirewall **ret) {
    struct afirewall *f = mem_zalloc(sizeof *f);
    if (!f) return -ENOMEM;
    f->core = core;
    f->news = news;
    f->ctx = ctx;
    f->legacy_fd = -1;
    int r = watch_xtables_lock(f);
    if (r < 0)
        log_warn("firewall.watch", "err=\"%s\" next=\"changes by iptables-legacy are not seen\"",
                 err_text(r));
    scan_and_plan(f, desired_mode(f));
    run_commands(f);
    log_results(f);
    schedule_retry(f);
    *ret = f;
    return 0;
}

void afirewall_remove_own_rules(struct afirewall *f) {
    scan_and_plan(f, FIREWALL_NOTHING);
    run_commands(f);
    for (size_t i = 0; i < f->n; i++)
        if (f->commands[i].err.code)
            log_warn("halt.firewall", "chain=\"%s\" err=\"%s\" next=\"left as it is\"",
                     f->commands[i].chain, f->commands[i].err.text);
}

static void on_legacy_closed(uv_handle_t *h) {
    struct afirewall *f = container_of((uv_poll_t *) h, struct afirewall, legacy);
    fd_close(&f->legacy_fd);
    mem_free(f);
}

void afirewall_close(struct afirewall *f) {
    if (!f || f->closing) return;
    f->closing = true;
    timer_stop(&f->timer);
    if (f->legacy_fd >= 0)
        uv_close((uv_handle_t *) &f->legacy, on_legacy_closed);
    else
        mem_free(f);
}
