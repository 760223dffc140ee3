// SPDX-License-Identifier: Apache-2.0
#include "random_verbs.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { STEPS = 150, TEXT_MAX = 512 };

/* What a seed is about. Neighbours meet most often. */
enum topic {
    ALWAYS,
    ADDRESSES,
    NETWORKS,
    ONEOFFS,
    NEEDS,
    UPDATES,
    REPORTS,
    NODES,
    WAITING,
    ROOM,
    VOLUMES,
    SWAPS,
    LIFE,
    JOBS,
    SCALING,
    TENANTS,
    RACES,
    PORTS,
    ROUTES,
    SECRETS,
    BACKUPS,
    TOPICS,
};

/* In TEXT, {A|B} is one of these. "~" is "TENANT@" of who acts, "^" the tenant, "@" an app, "!" the other service,
 * "&" a node, "%" any task, "#" its slot, a leading "*" a manifest. */
struct choice {
    enum topic topic;
    uint32_t weight;
    const char *text;
};

static const struct choice verbs[] = {
    {ALWAYS, 12, "*apply ~@{| start}"},
    {ALWAYS, 3, "remove ~@{| leave| leave| volumes}"},
    {ALWAYS, 3, "scale ~@ {x|x|y}={0|1|2|3}"},
    {ALWAYS, 3, "plan"},
    {ALWAYS, 6, "settle"},
    {ALWAYS, 2, "obey"},
    {ALWAYS, 6, "settle\nobey\nsettle\nobey"},
    {ALWAYS, 2, "time +{1000|6000|70000|700000}"},
    {ALWAYS, 2, "follow\nlook\nview &{| since}"},
    {NETWORKS, 4, "network n name={n|n|m}{|| subnet=10.81.0.0/24}\ncreate ^"},
    {NETWORKS, 8, "delete ~{n|n|m}"},
    {ONEOFFS, 6, "*run ~@ {x|y|z}{| rm}"},
    {ONEOFFS, 6, "network n name=n{|| external}\nservice z net=n memory_limit=200\nrun ~@ z{| rm}"},
    {ONEOFFS, 1, "{rm|kill} ~@ {a|b}-{x|y|z}"},
    {UPDATES, 4, "*apply ~@ {force=x|again=x|only=x|only=y|orphans|now|renew|in-place}{| start}"},
    {UPDATES, 1, "*foresee ~@"},
    {UPDATES, 2, "restart ~@{| x| y}"},
    {UPDATES, 3, "maybe % failed exit=1{| gone}"},
    {VOLUMES, 2, "{give-up ~v|give-up ~a_v|found ~v &}"},
    {SWAPS, 6, "settle\nobey\nsnapshot{|||-memory} ~{s|s|t} ~@{|| x}"},
    {SWAPS, 5, "rollback ~{s|s|t}"},
    {SWAPS, 2, "clone ~{s|t} {a|b}{| &}"},
    {SWAPS, 2, "move ~@ {x|y} &"},
    {SWAPS, 8, "step ~@{||||||| failed}"},
    {SWAPS, 8, "step ~a\nstep ~b\nsettle\nobey\nstep ~a\nstep ~b"},
    {SWAPS, 3, "{undo|undo|accept} ~@"},
    {SWAPS, 1, "{snapshot-rm ~s|snapshot-rm ~t|copy ~s &}"},
    {LIFE, 10, "{stop|start|again|kill|pause|unpause|rm} ~@{|| x| y| a-x-1| b-y-1| a-z| %}"},
    {LIFE, 1, "{stop ~a timeout=0|kill ~a signal=15|again ~a x --no-deps}"},
    {LIFE, 2, "rename ~@ {a-x-1|a-y-1|b-x-1|a-z|c} to={c|a-z|a-y-1|b-x-2}"},
    {LIFE, 2, "*apply ~@ {create|create ports-at-run|until-ended}"},
    {LIFE, 1, "place % &"},
    {JOBS, 6, "time +61000\ntick{|| twice}"},
    {JOBS, 3, "job ~@ {x|y}"},
    {SCALING, 4, "load ~@ {x|y} {5|12} cpu={0|900}"},
    {SECRETS, 5, "{secret ~s one|secret ~s two|secret-rm ~s}"},
    {ROOM, 2, "{rebalance|placement pack|placement spread|label & k=v|label & k}"},
    {REPORTS, 6,
     "maybe % {running|running healthy|running unhealthy|running "
     "anonymous|running unchanged|preparing|starting|stopping}{|| attempt=2| failures=5| "
     "silent=80}"},
    {REPORTS, 6, "maybe % {failed exit=1|complete exit=0|rejected|shutdown}{| gone}"},
    {REPORTS, 1, "sync &"},
    {WAITING, 5, "mode & {active|active|cordoned|cordoned|draining}"},
    {NODES, 5, "{down|up|up} &"},
    {NODES, 2, "acks {on|on|off}"},
    {NODES, 2, "{node|node|wipe} & microvms=kvm disk=limited"},
    {NODES, 1, "down n1\nwipe n1 microvms=kvm disk=limited"},
    {NODES, 1, "away &{| force}"},
    {NODES, 1, "data-rm {a|b}-{x|y}-1"},
    {TENANTS, 3,
     "tenant {t|u} tasks={2|4|8}{| memory=800}{| volumes=1}{| ports=1}{|| disk=9000}{|| "
     "isolation=microvm| isolation=container}{| host=h.example}"},
    {TENANTS, 1, "tenant-rm {t|u}\ntenant {t|u} tasks=8"},
    {BACKUPS, 2, "{backup|backup|restore}"},
};

static const struct choice keys[] = {
    {ALWAYS, 4, " replicas={0|1|2}"},
    {ALWAYS, 3, " image=image:{1|2}"},
    {NETWORKS, 6, " net={n|n|m}"},
    {ADDRESSES, 3, " net=n ip=10.81.0.{5|6}"},
    {UPDATES, 5, " image=bad{| failure=rollback| failure=rollback order=start-first}"},
    {UPDATES, 5, " failure={rollback|rollback|continue}{| order=start-first}{| monitor=5000}"},
    {UPDATES, 1, " {parallel=0|delay=3000|health|restart=always|restart=on-failure:2}"},
    {NEEDS, 6, " needs=!:{started|started|completed|started:restart}"},
    {NEEDS, 1, " shares=! needs=!:started"},
    {VOLUMES, 6, " mount=v:/v"},
    {LIFE, 1, " container={c|a-z}"},
    {JOBS, 3, " schedule=*_*_*_*_*{| overlap=allow| overlap=replace}{| timeout=5000}{| keep=1}"},
    {SCALING, 3, " scale=1:{2|4}"},
    {PORTS, 4, " port={8080|8081|0}:80{||/host}"},
    {SECRETS, 3, " secret=s"},
    {ROUTES, 3, " {route|labelled}=h.example net=m"},
    {ROOM, 4, " memory={1500|3000} memory_limit=3000{|| priority=5}"},
    {ROOM, 2,
     " {where=node.labels.k==v|per_node=1|spread=node.labels.k|avoid=service==!|prefer=service==!"
     "}"},
    {ROOM, 1, " replicas=16"},
    {NODES, 2, " {mode=global|partition=stop}"},
    {REPORTS, 2, " {backup=false|disposable=true}"},
    {TENANTS, 3, " {memory_limit=300|root=100|isolation=microvm|isolation=microvm suspend=1000}"},
};

static uint64_t state_of_random;

void random_seed(uint64_t seed) {
    state_of_random = seed;
}

uint32_t random_below(uint32_t n) {
    ensure(n > 0);
    state_of_random = state_of_random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t) (state_of_random >> 33) % n;
}

struct writer {
    struct buf *b;
    bool about[TOPICS];
    uint32_t nodes;
    const char *tenant;
    char app, other;
};

static const char *choose(const struct writer *w, const struct choice *list, size_t n) {
    for (;;) {
        const struct choice *c = &list[random_below((uint32_t) n)];
        if (w->about[c->topic] && random_below(12) < c->weight) return c->text;
    }
}

/* Without its braces. */
static void decide(const char *text, char ret[static TEXT_MAX]) {
    for (; *text; text++) {
        if (*text != '{') {
            *ret++ = *text;
            continue;
        }
        const char *end = strchr(text, '}'), *from = ++text;
        for (uint32_t n = 1; text < end; text++)
            if (*text == '|' && !random_below(++n)) from = text + 1;
        ret = mempcpy(ret, from, strcspn(from, "|}"));
    }
    *ret = '\0';
}

static void write_text(const struct writer *w, const char *text) {
    char plain[TEXT_MAX];
    decide(text, plain);
    for (const char *c = plain; *c; c++) {
        if (*c == '~' || *c == '^')
            buf_printf(w->b, "%s%s", w->tenant, *w->tenant && *c == '~' ? "@" : "");
        else if (*c == '@' || *c == '!')
            buf_putc(w->b, *c == '@' ? w->app : w->other);
        else if (*c == '#')
            buf_puts(w->b, "{{.Task.Slot}}");
        else if (*c == '&')
            buf_printf(w->b, "n%u", 1 + random_below(w->nodes));
        else if (*c == '%')
            buf_printf(w->b, "%%%u", random_below(1000));
        else
            buf_printf(w->b, "%c%s", *c, *c == '\n' ? "$ " : "");
    }
}

static void write_line(const struct writer *w, const char *text) {
    buf_puts(w->b, "$ ");
    write_text(w, text);
    buf_putc(w->b, '\n');
}

/* With the definitions that its services use, and now and then others. */
static void write_manifest(struct writer *w, bool of_oneoff) {
    size_t from = w->b->len;
    for (const char *name = "xyz"; *name; name++) {
        if (*name == 'z' ? !of_oneoff : *name == 'y' && !random_below(3)) continue;
        buf_printf(w->b, "$ service %c%s", *name, *w->tenant ? " memory_limit=200" : "");
        w->other = *name == 'x' ? 'y' : 'x';
        size_t line = w->b->len;
        for (uint32_t n = random_below(4); n > 0; n--) {
            const char *key = choose(w, keys, array_len(keys));
            char word[8];
            snprintf(word, sizeof word, "%.5s", key);
            if (!strstr(buf_str(w->b) + line, word)) write_text(w, key);
        }
        buf_putc(w->b, '\n');
    }
    if (strstr(buf_str(w->b) + from, " ip="))
        write_line(w, "network n {name=n|name=n|name=m|} subnet=10.81.0.0/24");
    else if (strstr(buf_str(w->b) + from, " net=n") || (w->about[NETWORKS] && !random_below(3)))
        write_line(w, "network n {name=n|name=n|name=m|}{| subnet=10.81.0.0/24| "
                      "subnet=10.81.0.0/24| external}");
    if (strstr(buf_str(w->b) + from, " net=m"))
        write_line(w, "network m {name=m|name=n|}{|| internal| external| subnet=10.81.0.0/29}");
    if (strstr(buf_str(w->b) + from, " mount="))
        write_line(w, "volume v{|| name=v| name=v external| name=a_v| name=v-#}");
}

static void write_step(struct writer *w) {
    const char *text = choose(w, verbs, array_len(verbs));
    if (*text == '*') write_manifest(w, str_starts(++text, "run"));
    bool can_be_late = !strchr(text, '\n') && !strstr(text, "wipe") && !str_eq(text, "settle") &&
                       !str_eq(text, "obey");
    buf_puts(w->b, can_be_late && w->about[RACES] && !random_below(3) ? "$ late " : "$ ");
    write_text(w, text);
    buf_putc(w->b, '\n');
}

void random_verbs(struct buf *b, uint64_t seed) {
    static const char *const tenants[] = {"t", "", "u"};
    struct writer w = {.b = b, .about[ALWAYS] = true, .tenant = "", .app = 'a'};
    random_seed(seed * 0x9e3779b97f4a7c15u);
    uint32_t topic = 1 + random_below(TOPICS - 2);
    w.about[topic] = w.about[topic + 1] = true;
    for (uint32_t n = random_below(random_below(4) ? 4 : 30); n > 0; n--)
        w.about[random_below(TOPICS)] = true;
    /* Until it reports, a node counts with what the backup says beside what has gone on: more than it has room for. */
    w.about[BACKUPS] &= !w.about[ROOM];
    w.nodes = w.about[SWAPS] || w.about[NODES] || w.about[ROOM] ? 1 + random_below(3) : 1;
    buf_puts(b, "$ asks\n");
    for (uint32_t i = 1; i <= w.nodes; i++)
        buf_printf(b, "$ node n%u microvms=kvm disk=limited\n", i);
    write_line(&w, "tenant t tasks={4|8|16}{|| disk=9000} host=h.example\ntenant u tasks=3 "
                   "memory=800 volumes=1 ports=1");
    buf_puts(b, "$ backup\n$ follow\n");
    uint32_t first = random_below(2), people = random_below(3) ? 1 : 3;
    for (int i = 0; i < STEPS; i++) {
        if (i % 3 == 0) w.tenant = tenants[(first + random_below(people)) % 3];
        if (!random_below(5)) w.app = w.app == 'a' ? 'b' : 'a';
        write_step(&w);
    }
    buf_puts(b, "$ follow\n$ empty\n$ follow\n");
}
