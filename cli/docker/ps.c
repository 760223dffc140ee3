// SPDX-License-Identifier: Apache-2.0
#include "ps.h"

#include <errno.h>
#include <string.h>

#include "cli/core/cli.h"
#include "create_parts.h"
#include "process.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/model/value.h"

enum { COLUMNS_MAX = 32 };

/* --- columns ----------------------------------------------------------------------------------- */

static json_t *user(const Orlop__Process *p) {
    return json_string(p->user);
}

static json_t *pid(const Orlop__Process *p) {
    return json_sprintf("%d", p->pid);
}

static json_t *parent(const Orlop__Process *p) {
    return json_sprintf("%d", p->parent);
}

static uint64_t age_ms(const Orlop__Process *p) {
    int64_t now = clock_unix_ms();
    return p->started_unix_ms > 0 && now > p->started_unix_ms
               ? (uint64_t) (now - p->started_unix_ms)
               : 0;
}

static unsigned cpu_permille(const Orlop__Process *p) {
    uint64_t age = age_ms(p);
    return age ? (unsigned) (p->cpu_msec * 1000 / age) : 0;
}

static json_t *format_whole_cpu_percent(const Orlop__Process *p) {
    return json_sprintf("%u", cpu_permille(p) / 10);
}

static json_t *format_permille_as_percent(unsigned permille) {
    return json_sprintf("%u.%u", permille / 10, permille % 10);
}

static json_t *format_cpu_percent(const Orlop__Process *p) {
    return format_permille_as_percent(cpu_permille(p));
}

static json_t *format_memory_percent(const Orlop__Process *p) {
    return format_permille_as_percent(p->memory_permille);
}

static json_t *virtual_kib(const Orlop__Process *p) {
    return json_sprintf("%llu", (unsigned long long) p->virtual_bytes >> 10);
}

static json_t *resident_kib(const Orlop__Process *p) {
    return json_sprintf("%llu", (unsigned long long) p->resident_bytes >> 10);
}

static json_t *terminal(const Orlop__Process *p) {
    return json_string(*p->terminal ? p->terminal : "?");
}

static json_t *state(const Orlop__Process *p) {
    return json_string(*p->state ? p->state : "?");
}

static json_t *started(const Orlop__Process *p) {
    return docker_format_start_time(p->started_unix_ms);
}

static json_t *cpu_time(const Orlop__Process *p) {
    return docker_format_process_time(p->cpu_msec);
}

static json_t *format_cpu_time_mm_ss(const Orlop__Process *p) {
    return json_sprintf("%u:%02u", (unsigned) (p->cpu_msec / 60000),
                        (unsigned) (p->cpu_msec / 1000 % 60));
}

static json_t *elapsed(const Orlop__Process *p) {
    return docker_format_process_time(age_ms(p));
}

static json_t *command(const Orlop__Process *p) {
    return json_string(p->command);
}

static json_t *program(const Orlop__Process *p) {
    size_t n = strcspn(p->command, " ");
    const char *slash = memrchr(p->command, '/', n), *name = slash ? slash + 1 : p->command;
    return json_stringn(name, n - (size_t) (name - p->command));
}

static const struct ps_column {
    const char *words, *title;
    json_t *(*text)(const Orlop__Process *p);
} columns[] = {{"pid,tgid", "PID", pid},
               {"ppid", "PPID", parent},
               {"user,euser,ruser,uname", "USER", user},
               {"c", "C", format_whole_cpu_percent},
               {"%cpu,pcpu", "%CPU", format_cpu_percent},
               {"%mem,pmem", "%MEM", format_memory_percent},
               {"vsz,vsize", "VSZ", virtual_kib},
               {"rss,rssize", "RSS", resident_kib},
               {"tty,tt", "TT", terminal},
               {"tname", "TTY", terminal},
               {"stat", "STAT", state},
               {"stime", "STIME", started},
               {"start_time,bsdstart", "START", started},
               {"time,cputime", "TIME", cpu_time},
               {"bsdtime", "TIME", format_cpu_time_mm_ss},
               {"etime", "ELAPSED", elapsed},
               {"cmd", "CMD", command},
               {"args,command", "COMMAND", command},
               {"comm,ucomm", "COMMAND", program},
               {"ucmd", "CMD", program}};

/* --- arguments --------------------------------------------------------------------------------- */

struct table {
    const struct ps_column *columns[COLUMNS_MAX];
    json_t *titles;
    const char *usual; /* default columns, used without -o */
};

/* LIST: "pid,user=WHO" */
static int add_columns(struct table *t, const char *list, struct err *err) {
    auto_free char *copy = need(mem_strdup(list));
    for (char *rest = copy, *title; (title = strsep(&rest, ","));) {
        const char *word = strsep(&title, "=");
        size_t i = 0, n = json_array_size(t->titles);
        while (i < array_len(columns) && !value_has_word(columns[i].words, word)) i++;
        if (i == array_len(columns))
            return err_say(err, -EINVAL, "ps_args: unsupported column '%.32s'", word);
        if (n == COLUMNS_MAX) return err_say(err, -EINVAL, "ps_args: too many columns");
        t->columns[n] = &columns[i];
        create_push(t->titles, json_string(title ? title : columns[i].title));
    }
    return 0;
}

/* WORD is, for example, "-ef", "aux" or "-eopid". The list after "o" may be the next word in
 * *REST. */
static int parse_options(struct table *t, const char *word, char **rest, struct err *err) {
    bool bsd = *word != '-';
    for (const char *p = word + !bsd; *p; p++) {
        if (*p == 'o') {
            const char *list = p[1] ? p + 1 : strtok_r(NULL, " ", rest);
            return add_columns(t, list ? list : "", err);
        }
        if (*p == 'u')
            t->usual = "user,pid,%cpu,%mem,vsz,rss,tname,stat,bsdstart,bsdtime,command";
        else if (*p == 'f' && !bsd)
            t->usual = "user=UID,pid,ppid,c,stime,tname,time,cmd";
        else if (!strchr(bsd ? "axwf" : "Aeaxw", *p))
            return err_say(err, -EINVAL, "ps_args: '%.32s' is not supported; -ef, aux and -o are",
                           word);
        else if (bsd && !t->usual)
            t->usual = "pid,tname,stat,bsdtime,command";
    }
    return 0;
}

static int read_args(struct table *t, const char *args, struct err *err) {
    auto_free char *copy = need(mem_strdup(*args ? args : "-ef"));
    char *rest = NULL;
    int r = 0;
    str_make_printable(copy, "");
    for (char *word = strtok_r(copy, " ", &rest); word && !r; word = strtok_r(NULL, " ", &rest))
        r = parse_options(t, word, &rest, err);
    if (!r && !json_array_size(t->titles))
        r = add_columns(t, t->usual ? t->usual : "pid,tname,time,ucmd", err);
    for (size_t i = 0; !r && i < json_array_size(t->titles); i++)
        if (t->columns[i]->text == pid) return 0;
    return r ? r : err_say(err, -EINVAL, "ps_args: the columns must include the PID");
}

json_t *docker_top_table(const Orlop__TaskUsage *u, const char *args, struct err *err) {
    struct table t = {.titles = need(json_array())};
    if (read_args(&t, args, err) < 0) {
        json_decref(t.titles);
        return NULL;
    }
    json_t *rows = need(json_array());
    for (size_t i = 0; i < u->n_processes; i++) {
        json_t *row = need(json_array());
        for (size_t k = 0; k < json_array_size(t.titles); k++)
            create_push(row, t.columns[k]->text(u->processes[i]));
        create_push(rows, row);
    }
    return need(json_pack("{s:o, s:o}", "Titles", t.titles, "Processes", rows));
}
