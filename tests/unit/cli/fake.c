// SPDX-License-Identifier: Apache-2.0
#include "fake.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "problems.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/bus/bus.h"
#include "proto/codec/arena.h"
#include "proto/model/upgrade.h"
#include "proto/model/write_outcome.h"
#include "runtime/fs/tar.h"

struct fake {
    uv_loop_t loop;
    uv_thread_t thread;
    uv_async_t stop;
    struct bus *bus;
    atomic_uint polls, untenanted, held, stalls, rows, recreated, retried;
    atomic_bool isolated, loud;
    bool applied;
    unsigned wiped; /* looks at that app */
    unsigned full;  /* tries of that one */
    size_t big_sent;
    atomic_ullong imported, sum;
    char restored[64];
    uv_sem_t ready;
    char url[160];
};

static char release[] = RELEASE_PREVIOUS, node[] = "node1";

static void version(struct bus_stream *s) {
    Orlop__VersionAnswer a = ORLOP__VERSION_ANSWER__INIT;
    a.version = release;
    a.state_version = STATE_VERSION_NEWEST;
    bus_respond_pb(s, &a.base);
}

static void nodes(struct bus_stream *s) {
    static char kvm[] = "kvm";
    Orlop__Inventory has = ORLOP__INVENTORY__INIT;
    Orlop__NodeInfo n = ORLOP__NODE_INFO__INIT, *list[] = {&n};
    Orlop__NodeListAnswer a = ORLOP__NODE_LIST_ANSWER__INIT;
    has.microvms = kvm;
    n.inventory = &has;
    n.name = node;
    a.nodes = list;
    a.n_nodes = 1;
    bus_respond_pb(s, &a.base);
}

static void set_tenant(struct fake *f, struct bus_stream *s, const uint8_t *body, size_t len) {
    Orlop__WriteAnswer written = ORLOP__WRITE_ANSWER__INIT;
    Orlop__TenantSetRequest *q = orlop__tenant_set_request__unpack(NULL, len, body);
    f->isolated = strcmp(q->wanted->isolation, "microvm") == 0;
    orlop__tenant_set_request__free_unpacked(q, NULL);
    bus_respond_pb(s, &written.base);
}

/* Two DATA messages: the list is to be joined. There is one service. */
static void tasks(struct bus_stream *s, const uint8_t *body, size_t len) {
    static const struct bus_stream_ops ops = {0};
    static char web[] = "web", name1[] = "shop-web-1", name2[] = "shop-web-2";
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT, *list[] = {&t};
    Orlop__TaskListAnswer a = ORLOP__TASK_LIST_ANSWER__INIT;
    Orlop__TaskListRequest *q = orlop__task_list_request__unpack(NULL, len, body);
    bool known = !q->n_services || strcmp(q->services[0], web) == 0;
    orlop__task_list_request__free_unpacked(q, NULL);
    if (!known) {
        bus_fail(s, -ENOENT, "there is no such service");
        return;
    }
    bus_stream_accept(s, &ops, NULL);
    t.service = web;
    t.name = name1;
    a.tasks = list;
    a.n_tasks = 1;
    (void) !bus_send_pb(s, &a.base);
    t.name = name2;
    bus_respond_pb(s, &a.base);
}

/* Answers that may be held are given at once, as if there were news; those of the app "old" are of a
 * scheduler that holds none. Ready at the third look; the app "bad" fails at the second, "brief" at the fourth, "gone" is gone at the second,
 * "again" is deployed by somebody else by then; "wiped" goes, with its volumes, until the third. */
static void status(struct fake *f, struct bus_stream *s, const uint8_t *body, size_t len) {
    static char web[] = "web", detail[] = "exec /nope: No such file or directory";
    static char kept[] = "volume gone_data is kept: app shop uses it";
    Orlop__AppStatusRequest *q = orlop__app_status_request__unpack(NULL, len, body);
    Orlop__ServiceStatus w = ORLOP__SERVICE_STATUS__INIT, *list[] = {&w};
    Orlop__AppStatusAnswer a = ORLOP__APP_STATUS_ANSWER__INIT;
    bool bad = strcmp(q->app, "bad") == 0, gone = strcmp(q->app, "gone") == 0;
    bool again = strcmp(q->app, "again") == 0;
    a.app = q->app;
    if (strcmp(q->app, "wiped") == 0 && f->wiped < 3) {
        f->wiped++;
        a.exists = a.removing = a.removing_volumes = f->wiped < 3;
        bus_respond_pb(s, &a.base);
        orlop__app_status_request__free_unpacked(q, NULL);
        return;
    }
    if (!f->applied && !gone && !again) { /* the look before the first write */
        bus_respond_pb(s, &a.base);
        orlop__app_status_request__free_unpacked(q, NULL);
        return;
    }
    unsigned n = ++f->polls;
    if (q->hold_ms && q->seen_mark && q->seen_mark == n - 1) f->held++;
    if (strcmp(q->app, "old") != 0) a.mark = n;
    a.exists = !(gone && n >= 2);
    a.removing = gone || (again && n < 2);
    if (!a.exists) a.volumes_kept = kept;
    w.service = web;
    w.replicas = 2;
    w.ready = n < 3 ? n - 1 : 2;
    bool brief = strcmp(q->app, "brief") == 0 && n >= 4;
    w.settled = !bad && !brief && n >= 3;
    w.failed = brief || (bad && n >= 2);
    if (!w.settled) w.detail = detail;
    a.services = list;
    a.n_services = 1;
    bus_respond_pb(s, &a.base);
    orlop__app_status_request__free_unpacked(q, NULL);
}

static void why(struct bus_stream *s) {
    static char line[] = "web is not there because of a test";
    const char *lines[] = {line};
    Orlop__WhyAnswer a = ORLOP__WHY_ANSWER__INIT;
    a.lines = lines;
    a.n_lines = 1;
    bus_respond_pb(s, &a.base);
}

static void apply(struct fake *f, struct bus_stream *s, const uint8_t *body, size_t len) {
    Orlop__AppApplyRequest *q = orlop__app_apply_request__unpack(NULL, len, body);
    Orlop__AppApplyAnswer a = ORLOP__APP_APPLY_ANSWER__INIT;
    bool pinned = q->app->n_services > 0;
    for (size_t i = 0; i < q->app->n_services; i++)
        pinned = pinned && strcmp(q->app->services[i]->image_digest, "sha256:abc") == 0;
    a.revision = 1;
    a.changed = true;
    f->applied = true;
    if (q->only_failed)
        f->retried += (unsigned) q->n_force_recreate;
    else
        f->recreated += (unsigned) q->n_force_recreate;
    if (!pinned || !q->request)
        bus_fail(s, EINVAL, "the image is not pinned");
    else if (strcmp(q->app->name, "wiped") == 0 && f->wiped < 3)
        bus_fail(s, EBUSY, "it is still being removed");
    else if (strcmp(q->app->name, "full") == 0 && ++f->full <= 3)
        bus_fail(s, f->full == 2 ? EAGAIN : ENOSPC,
                 f->full == 2 ? WRITE_OUTCOME_TEXT : "nothing was done");
    else
        bus_respond_pb(s, &a.base);
    orlop__app_apply_request__free_unpacked(q, NULL);
}

/* The app "left" is gone, and two volumes of it are there. */
static void remove_app(struct bus_stream *s, const uint8_t *body, size_t len) {
    Orlop__AppRemoveRequest *q = orlop__app_remove_request__unpack(NULL, len, body);
    Orlop__WriteAnswer a = ORLOP__WRITE_ANSWER__INIT;
    if (strcmp(q->app, "left") == 0)
        bus_fail(s, ENOENT, "there is no app left");
    else
        bus_respond_pb(s, &a.base);
    orlop__app_remove_request__free_unpacked(q, NULL);
}

static void volumes(struct bus_stream *s) {
    static char names[][2][16] = {
        {"left_data", "left"}, {"left_used", "left"}, {"shop_data", "shop"}};
    Orlop__VolumeInfo v[array_len(names)], *list[array_len(names)];
    Orlop__VolumeListAnswer a = ORLOP__VOLUME_LIST_ANSWER__INIT;
    for (size_t i = 0; i < array_len(names); i++) {
        orlop__volume_info__init(&v[i]);
        v[i].name = names[i][0];
        v[i].app = names[i][1];
        list[i] = &v[i];
    }
    a.volumes = list;
    a.n_volumes = array_len(names);
    bus_respond_pb(s, &a.base);
}

/* What a plain node may invent. */
static void invented_images(struct fake *f, struct bus_stream *s) {
    static const char *many[70000];
    Orlop__ImageInfo one = ORLOP__IMAGE_INFO__INIT, *list = &one;
    Orlop__ImageListAnswer a = ORLOP__IMAGE_LIST_ANSWER__INIT;
    char wide[FAKE_INVENTED_LEN + 1] = "";
    const char *names[] = {"a", wide, "b"};
    one.digest = (char[]){"sha256:\033[2J\n123456\u20ac"};
    one.arch = memset(wide, 'w', FAKE_INVENTED_LEN);
    for (size_t i = 0; i < array_len(many); i++) many[i] = names[0];
    one.names = f->loud ? many : names;
    one.n_names = f->loud ? array_len(many) : array_len(names);
    a.images = &list;
    a.n_images = 1;
    bus_respond_pb(s, &a.base);
}

static void remove_volume(struct bus_stream *s, const uint8_t *body, size_t len) {
    Orlop__VolumeRef *q = orlop__volume_ref__unpack(NULL, len, body);
    Orlop__Empty a = ORLOP__EMPTY__INIT;
    if (strcmp(q->name, "left_used") == 0 && q->unless_named)
        bus_fail(s, EBUSY, "volume left_used is kept: app shop uses it");
    else
        bus_respond_pb(s, &a.base);
    orlop__volume_ref__free_unpacked(q, NULL);
}

/* Refused, so that the answer may say what was asked for. */
static void create_network(struct bus_stream *s, const uint8_t *body, size_t len) {
    Orlop__NetworkCreateRequest *q = orlop__network_create_request__unpack(NULL, len, body);
    const Orlop__Network *n = q->network;
    bus_fail(s, EEXIST, "%s%s %s %s %s aux=%s label=%s:%s", n->name, n->internal ? " internal" : "",
             n->subnet, n->gateway, n->ip_range, n->n_aux_addresses ? n->aux_addresses[0] : "",
             n->n_labels ? n->labels[0]->key : "", n->n_labels ? n->labels[0]->value : "");
    orlop__network_create_request__free_unpacked(q, NULL);
}

/* "proxy" and "old" are of no app, and "old" is unused; so is that of app "shop". */
static void networks(struct bus_stream *s) {
    static char names[][2][16] = {{"old", ""}, {"proxy", ""}, {"shop_default", "shop"}};
    static const char *users[] = {names[2][1]};
    Orlop__NetworkInfo v[array_len(names)], *list[array_len(names)];
    Orlop__NetworkListAnswer a = ORLOP__NETWORK_LIST_ANSWER__INIT;
    for (size_t i = 0; i < array_len(names); i++) {
        orlop__network_info__init(&v[i]);
        v[i].name = names[i][0];
        v[i].app = names[i][1];
        v[i].apps = users;
        v[i].n_apps = i == 1;
        list[i] = &v[i];
    }
    a.networks = list;
    a.n_networks = array_len(names);
    bus_respond_pb(s, &a.base);
}

static void create_volume(struct bus_stream *s, const uint8_t *body, size_t len) {
    Orlop__VolumeCreateRequest *q = orlop__volume_create_request__unpack(NULL, len, body);
    const Orlop__KeyValue *o = q->n_options ? q->options[q->n_options - 1] : NULL;
    bus_fail(s, EEXIST, "%zu%s %s:%s", strlen(q->name), q->unnamed ? " unnamed" : "",
             o ? o->key : "", o ? o->value : "");
    orlop__volume_create_request__free_unpacked(q, NULL);
}

static void resolve(struct bus_stream *s, const uint8_t *body, size_t len) {
    static char digest[] = "sha256:abc", away[] = "m1";
    Orlop__ImageRef *q = orlop__image_ref__unpack(NULL, len, body);
    Orlop__ImageInfo a = ORLOP__IMAGE_INFO__INIT;
    bool given = strcmp(q->name, "given") == 0, lost = strcmp(q->name, "lost") == 0;
    a.digest = digest;
    if (given || lost) {
        a.remote = true;
        a.lost_on = away;
        a.origin = given ? ORLOP__IMAGE_ORIGIN__IMAGE_REGISTRY : ORLOP__IMAGE_ORIGIN__IMAGE_FILE;
    }
    if (strcmp(q->name, "missing") == 0)
        bus_fail(s, ENOENT, "no image 'missing'");
    else
        bus_respond_pb(s, &a.base);
    orlop__image_ref__free_unpacked(q, NULL);
}

/* --- logs: a line in three parts with another's line between, then the end ------------------- */

static void add_line(struct bus_stream *s, char *task, char *name, const char *text, bool partial) {
    Orlop__LogLine l = ORLOP__LOG_LINE__INIT, *list[] = {&l};
    Orlop__LogBatch b = ORLOP__LOG_BATCH__INIT;
    char copy[64];
    snprintf(copy, sizeof copy, "%s", text);
    l.task = task;
    l.name = name;
    l.stream = 1;
    l.time_unix_ns = 1700000000000000000;
    l.text = (ProtobufCBinaryData){strlen(copy), (uint8_t *) copy};
    l.partial = partial;
    b.lines = list;
    b.n_lines = 1;
    (void) !bus_send_pb(s, &b.base);
}

/* In one batch, for the window is small: a line in parts, FAKE_LONGEST bytes in all: more than is
 * put together. */
static void add_longest(struct bus_stream *s, char *task, char *name) {
    enum { PARTS = 40 };
    static char part[FAKE_LONGEST / PARTS];
    static char end[] = "end\n", prompt[] = "$ ";
    static Orlop__LogLine lines[PARTS + 2], *list[PARTS + 2];
    Orlop__LogBatch b = ORLOP__LOG_BATCH__INIT;
    memset(part, 'x', sizeof part);
    for (size_t i = 0; i < array_len(list); i++) {
        orlop__log_line__init(&lines[i]);
        lines[i].task = task;
        lines[i].name = name;
        lines[i].stream = 1;
        lines[i].text = (ProtobufCBinaryData){sizeof part, (uint8_t *) part};
        lines[i].partial = true;
        list[i] = &lines[i];
    }
    lines[PARTS].text = (ProtobufCBinaryData){strlen(end), (uint8_t *) end};
    lines[PARTS].partial = false;
    lines[PARTS + 1].text = (ProtobufCBinaryData){strlen(prompt), (uint8_t *) prompt};
    b.lines = list;
    b.n_lines = array_len(list);
    (void) !bus_send_pb(s, &b.base);
}

/* 20 MB in batches of 500 lines, as fast as they are taken. */
static void big_pump(void *ctx, struct bus_stream *s) {
    static char task[] = "1.1.1", name[] = "big-web-1", text[FAKE_BIG_LINE + 1];
    static Orlop__LogLine lines[500], *list[500];
    struct fake *f = ctx;
    Orlop__LogBatch b = ORLOP__LOG_BATCH__INIT;
    memset(text, 'x', FAKE_BIG_LINE - 1);
    text[FAKE_BIG_LINE - 1] = '\n';
    for (size_t i = 0; i < array_len(list); i++) {
        orlop__log_line__init(&lines[i]);
        lines[i].task = task;
        lines[i].name = name;
        lines[i].text = (ProtobufCBinaryData){FAKE_BIG_LINE, (uint8_t *) text};
        list[i] = &lines[i];
    }
    b.lines = list;
    b.n_lines = array_len(list);
    while (f->big_sent < FAKE_BIG_LINES) {
        if (bus_send_pb(s, &b.base) < 0) {
            f->stalls++;
            return;
        }
        f->big_sent += array_len(list);
    }
    bus_end(s);
}

static const struct bus_stream_ops big_ops = {.writable = big_pump};

static void logs(struct fake *f, struct bus_stream *s, const uint8_t *body, size_t len) {
    Orlop__LogsRequest *q = orlop__logs_request__unpack(NULL, len, body);
    bool big = strcmp(q->app, "big") == 0, longest = strcmp(q->app, "long") == 0;
    orlop__logs_request__free_unpacked(q, NULL);
    if (big) {
        f->big_sent = 0;
        bus_stream_accept(s, &big_ops, f);
        big_pump(f, s);
        return;
    }
    static const struct bus_stream_ops ops = {0};
    static char a[] = "1.1.1", b[] = "1.1.2", web[] = "shop-web-1", db[] = "shop-db-1";
    bus_stream_accept(s, &ops, NULL);
    add_line(s, a, web, "one ", true);
    add_line(s, b, db, "other\n", false);
    add_line(s, a, web, "line\n", false);
    add_line(s, b, db, "no newline", false);
    if (longest)
        add_longest(s, a, web);
    else
        add_line(s, a, web, "$ ", true);
    bus_end(s);
}

/* --- exec: echoes stdin to stdout until its end, then exits with 7; a certain window ends it too
 */

/* "rejected" has ended for good: who waits for another step of it is told that it was forgotten. */
static void inspect(struct bus_stream *s, const uint8_t *body, size_t len) {
    enum { MARK = 7 };
    static char name[] = "rejected", reason[] = "no such device";
    Orlop__TaskInspectRequest *q = orlop__task_inspect_request__unpack(NULL, len, body);
    bool known = str_eq(q->task, name) && q->seen_mark != MARK;
    orlop__task_inspect_request__free_unpacked(q, NULL);
    if (!known) {
        bus_fail(s, ENOENT, "there is no task like that");
        return;
    }
    Orlop__TaskInspectAnswer a = ORLOP__TASK_INSPECT_ANSWER__INIT;
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT;
    Orlop__TaskStatus status = ORLOP__TASK_STATUS__INIT;
    status.state = ORLOP__TASK_STATE__REJECTED;
    status.gone = true;
    status.reason = reason;
    t.task = t.name = name;
    t.status = &status;
    a.info = &t;
    a.mark = MARK;
    bus_respond_pb(s, &a.base);
}

static void exec_send(struct bus_stream *s, const Orlop__ExecOutput *m) {
    (void) !bus_send_pb(s, &m->base);
}

static void exec_exit(struct bus_stream *s, int code) {
    Orlop__ExecOutput out = ORLOP__EXEC_OUTPUT__INIT;
    Orlop__ExecExit e = ORLOP__EXEC_EXIT__INIT;
    out.what_case = ORLOP__EXEC_OUTPUT__WHAT_EXIT;
    e.code = code;
    out.exit = &e;
    exec_send(s, &out);
    bus_end(s);
}

static void exec_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct fake *f = ctx;
    Orlop__ExecInput *in = orlop__exec_input__unpack(NULL, len, body);
    Orlop__ExecOutput out = ORLOP__EXEC_OUTPUT__INIT;
    if (in->what_case == ORLOP__EXEC_INPUT__WHAT_DATA) {
        out.what_case = ORLOP__EXEC_OUTPUT__WHAT_OUT;
        out.out = in->data;
        exec_send(s, &out);
    } else if (in->what_case == ORLOP__EXEC_INPUT__WHAT_EOF) {
        exec_exit(s, 7);
    } else if (in->what_case == ORLOP__EXEC_INPUT__WHAT_WINDOW) {
        f->rows = in->window->rows;
        if (f->rows == FAKE_END_ROWS) exec_exit(s, FAKE_END_CODE);
    }
    orlop__exec_input__free_unpacked(in, NULL);
}

static const struct bus_stream_ops exec_ops = {.data = exec_data};

static void exec_open(struct fake *f, struct bus_stream *s, const uint8_t *body, size_t len) {
    Orlop__ExecRequest *q = orlop__exec_request__unpack(NULL, len, body);
    bus_stream_accept(s, &exec_ops, f);
    f->rows = q->tty ? q->rows : 0;
    orlop__exec_request__free_unpacked(q, NULL);
}

/* --- import ----------------------------------------------------------------------------------- */

static void import_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct fake *f = ctx;
    unsigned long long sum = 0;
    (void) s;
    for (size_t i = 0; i < len; i++) sum += body[i];
    f->sum += sum;
    f->imported += len;
}

static void import_end(void *ctx, struct bus_stream *s) {
    static char digest[] = "sha256:abc";
    Orlop__ImageInfo a = ORLOP__IMAGE_INFO__INIT;
    static char invented[] = "a\033[2J";
    static const char *names[] = {invented};
    a.digest = digest;
    if (((struct fake *) ctx)->imported == 1) { /* as a plain node may */
        a.digest = a.os = a.arch = a.platforms = invented;
        a.names = names;
        a.n_names = 1;
    }
    bus_respond_pb(s, &a.base);
}

static void backup(struct bus_stream *s) {
    static const struct bus_stream_ops none = {0};
    bus_stream_accept(s, &none, NULL);
    (void) !bus_send(s, "backup", 6);
    bus_end(s);
}

static void restore_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct fake *f = ctx;
    size_t have = strlen(f->restored);
    (void) s;
    snprintf(f->restored + have, sizeof f->restored - have, "%.*s", (int) len, (const char *) body);
}

static void restore_end(void *ctx, struct bus_stream *s) {
    Orlop__WriteAnswer a = ORLOP__WRITE_ANSWER__INIT;
    (void) ctx;
    bus_respond_pb(s, &a.base);
}

static const struct bus_stream_ops restore_ops = {.data = restore_data, .end = restore_end};
static const struct bus_stream_ops import_ops = {.data = import_data, .end = import_end};

/* Whatever is asked for: an empty file called "planted". */
static void on_copy(struct bus_stream *s) {
    static const struct bus_stream_ops nobody = {0};
    static const struct tar_member planted = {.type = '0', .path = "planted", .mode = 0644};
    static const char end[2 * TAR_BLOCK];
    Orlop__ExecOutput m = ORLOP__EXEC_OUTPUT__INIT;
    Orlop__ExecExit exit = ORLOP__EXEC_EXIT__INIT;
    struct buf tar;
    buf_init(&tar, 4 * TAR_BLOCK);
    ensure(tar_append_header(&tar, &planted) == 0 && buf_add(&tar, end, sizeof end) == 0);
    bus_stream_accept(s, &nobody, NULL);
    m.what_case = ORLOP__EXEC_OUTPUT__WHAT_STARTED;
    m.started = true;
    ensure(bus_send_pb(s, &m.base) == 0);
    m.what_case = ORLOP__EXEC_OUTPUT__WHAT_OUT;
    m.out = (ProtobufCBinaryData){tar.len, (uint8_t *) tar.data};
    ensure(bus_send_pb(s, &m.base) == 0);
    m.what_case = ORLOP__EXEC_OUTPUT__WHAT_EXIT;
    m.exit = &exit;
    bus_respond_pb(s, &m.base);
    buf_fini(&tar);
}

/* A node whose reasons would clear the screen. False: it has none for METHOD. */
static bool answer_loudly(const struct fake *f, struct bus_stream *s, uint32_t method,
                          const uint8_t *body, size_t len) {
    static char reason[] = "no\033[2J", web[] = "web";
    static const char *stays[] = {reason};
    Orlop__Inventory has = ORLOP__INVENTORY__INIT;
    Orlop__NodeInfo n = ORLOP__NODE_INFO__INIT, *ns = &n;
    Orlop__NodeListAnswer all = ORLOP__NODE_LIST_ANSWER__INIT;
    Orlop__TaskStatus st = ORLOP__TASK_STATUS__INIT;
    Orlop__TaskInfo t = ORLOP__TASK_INFO__INIT, *ts = &t;
    Orlop__TaskInspectAnswer one = ORLOP__TASK_INSPECT_ANSWER__INIT;
    Orlop__ServiceStatus w = ORLOP__SERVICE_STATUS__INIT, *ws = &w;
    Orlop__AppStatusAnswer app = ORLOP__APP_STATUS_ANSWER__INIT;
    has.no_microvms = st.reason = reason;
    n.inventory = &has, n.stays = stays, n.n_stays = 1;
    all.nodes = &ns, all.n_nodes = 1;
    st.state = ORLOP__TASK_STATE__REJECTED;
    t.task = t.name = t.service = w.service = web;
    t.status = &st, t.newest = true;
    w.tasks = &ts, w.n_tasks = 1;
    app.exists = true, app.services = &ws, app.n_services = f->applied;
    if (method == ORLOP__METHOD__TASK_INSPECT) {
        Orlop__TaskInspectRequest *q = orlop__task_inspect_request__unpack(NULL, len, body);
        one.info = &t, one.mark = q->seen_mark == 7 ? 8 : 7;
        if (one.mark == 7) st.state = ORLOP__TASK_STATE__PREPARING;
        orlop__task_inspect_request__free_unpacked(q, NULL);
    }
    const ProtobufCMessage *m = method == ORLOP__METHOD__NODE_LIST      ? &all.base
                                : method == ORLOP__METHOD__NODE_INSPECT ? &n.base
                                : method == ORLOP__METHOD__TASK_INSPECT ? &one.base
                                : method == ORLOP__METHOD__APP_STATUS   ? &app.base
                                                                        : NULL;
    if (m) bus_respond_pb(s, m);
    return m != NULL;
}

void fake_be_loud(struct fake *f) {
    f->loud = true;
}

static void answer(struct fake *f, struct bus_stream *s, uint32_t method, const uint8_t *body,
                   size_t len) {
    Orlop__WriteAnswer written = ORLOP__WRITE_ANSWER__INIT;
    const Orlop__ClusterStatus healthy = ORLOP__CLUSTER_STATUS__INIT;
    if (f->loud && answer_loudly(f, s, method, body, len)) return;
    switch (method) {
    case ORLOP__METHOD__VERSION:
        version(s);
        break;
    case ORLOP__METHOD__NODE_LIST:
        nodes(s);
        break;
    case ORLOP__PROBLEMS_METHOD__CLUSTER_STATUS:
        bus_respond_pb(s, &healthy.base);
        break;
    case ORLOP__METHOD__TENANT_SET:
        set_tenant(f, s, body, len);
        break;
    case ORLOP__METHOD__TASK_LIST:
        tasks(s, body, len);
        break;
    case ORLOP__METHOD__APP_STATUS:
        status(f, s, body, len);
        break;
    case ORLOP__METHOD__APP_APPLY:
        apply(f, s, body, len);
        break;
    case ORLOP__METHOD__APP_REMOVE:
        remove_app(s, body, len);
        break;
    case ORLOP__METHOD__VOLUME_LIST:
        volumes(s);
        break;
    case ORLOP__METHOD__VOLUME_REMOVE:
        remove_volume(s, body, len);
        break;
    case ORLOP__METHOD__VOLUME_CREATE:
        create_volume(s, body, len);
        break;
    case ORLOP__METHOD__NETWORK_CREATE:
        create_network(s, body, len);
        break;
    case ORLOP__METHOD__NETWORK_LIST:
        networks(s);
        break;
    case ORLOP__METHOD__NETWORK_REMOVE:
    case ORLOP__METHOD__MEMBER_REMOVE:
    case ORLOP__METHOD__NODE_MODE:
    case ORLOP__METHOD__APP_SCALE:
    case ORLOP__METHOD__APP_RESTART:
    case ORLOP__METHOD__APP_RUN:
        bus_respond_pb(s, &written.base);
        break;
    case ORLOP__METHOD__IMAGE_LIST:
        invented_images(f, s);
        break;
    case ORLOP__METHOD__IMAGE_RESOLVE:
        resolve(s, body, len);
        break;
    case ORLOP__METHOD__WHY:
        why(s);
        break;
    case ORLOP__METHOD__LOGS:
        logs(f, s, body, len);
        break;
    case ORLOP__METHOD__EXEC:
        exec_open(f, s, body, len);
        break;
    case ORLOP__METHOD__COPY:
        on_copy(s);
        return;
    case ORLOP__METHOD__IMAGE_IMPORT:
        f->imported = f->sum = 0;
        bus_stream_accept(s, &import_ops, f);
        break;
    case ORLOP__METHOD__BACKUP:
        backup(s);
        break;
    case ORLOP__METHOD__RESTORE:
        *f->restored = 0;
        bus_stream_accept(s, &restore_ops, f);
        break;
    case ORLOP__METHOD__TASK_INSPECT:
        inspect(s, body, len);
        break;
    default:
        bus_fail(s, EPERM, "not in this test");
    }
}

/* All tenants have the same. */
static void on_request(void *ctx, struct bus_conn *c, struct bus_stream *s, uint32_t method,
                       const uint8_t *body, size_t len) {
    struct fake *f = ctx;
    (void) c;
    if (method != ORLOP__METHOD__FOR_TENANT) {
        f->untenanted++;
        answer(f, s, method, body, len);
        return;
    }
    Orlop__ForTenant *m = orlop__for_tenant__unpack(NULL, len, body);
    answer(f, s, m->method, m->body.data, m->body.len);
    orlop__for_tenant__free_unpacked(m, NULL);
}

static const struct bus_conn_ops ops = {.request = on_request};

static void on_stop(uv_async_t *async) {
    struct fake *f = async->data;
    bus_close(f->bus, NULL, NULL);
    uv_close((uv_handle_t *) async, NULL);
}

static void run(void *arg) {
    struct fake *f = arg;
    struct err err = {0};
    uv_loop_init(&f->loop);
    uv_async_init(&f->loop, &f->stop, on_stop);
    f->stop.data = f;
    ensure(bus_new(&f->loop, &f->bus) == 0);
    ensure(bus_listen(f->bus, f->url, &ops, f, NULL, &err) == 0);
    uv_sem_post(&f->ready);
    uv_run(&f->loop, UV_RUN_DEFAULT);
    ensure(uv_loop_close(&f->loop) == 0);
}

struct fake *fake_start(const char *run_dir) {
    struct fake *f = mem_zalloc(sizeof *f);
    snprintf(f->url, sizeof f->url, "ipc://%s/api.sock", run_dir);
    uv_sem_init(&f->ready, 0);
    uv_thread_create(&f->thread, run, f);
    uv_sem_wait(&f->ready);
    return f;
}

void fake_stop(struct fake *f) {
    uv_async_send(&f->stop);
    uv_thread_join(&f->thread);
    uv_sem_destroy(&f->ready);
    mem_free(f);
}

unsigned fake_polls(struct fake *f) {
    return f->polls;
}

bool fake_isolated(struct fake *f) {
    return f->isolated;
}

unsigned fake_untenanted(struct fake *f) {
    return f->untenanted;
}

unsigned fake_held(struct fake *f) {
    return f->held;
}

uint64_t fake_imported(struct fake *f) {
    return f->imported;
}

const char *fake_restored(struct fake *f) {
    return f->restored;
}

uint64_t fake_imported_sum(struct fake *f) {
    return f->sum;
}

unsigned fake_recreated(struct fake *f) {
    return f->recreated;
}

unsigned fake_retried(struct fake *f) {
    return f->retried;
}
unsigned fake_stalls(struct fake *f) {
    return f->stalls;
}

unsigned fake_rows(struct fake *f) {
    return f->rows;
}
