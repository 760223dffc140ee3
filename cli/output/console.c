// SPDX-License-Identifier: Apache-2.0
/* Flow control: input without credit waits in `pending`, and stdin is paused. Output that the terminal has not
 * accepted is queued, and its credit is withheld. With a TTY, all keys go to the process. Without one, SIGINT and
 * SIGTERM are forwarded, and the third one detaches. */
#include "console.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "cli/core/fdio.h"
#include "proto/base/mem.h"
#include "term.h"

enum { QUEUE_HIGH = 256 << 10, INPUT_MAX = 64 << 10, SIGNALS_TO_DETACH = 3, KEYS_MAX = 16 };

struct run {
    const struct console *how;
    struct client *client;
    struct bus_stream *stream; /* NULL: closed */
    struct inlet in;
    struct outlet out, errout;
    uv_signal_t winch, signals[3];
    size_t held;
    char pending[INPUT_MAX + KEYS_MAX];
    size_t n_pending;
    bool pending_eof, pending_window;
    int pending_signal, signals_seen;
    char keys[KEYS_MAX]; /* the detach sequence */
    size_t n_keys, typed;
    bool exited, left;
    int code;
    struct err err;
};

/* --- input ------------------------------------------------------------------------------------ */

/* False if the caller must retry when the stream is writable. */
static bool send_input(struct run *x, const Orlop__ExecInput *m) {
    return bus_send_pb(x->stream, &m->base) != -EAGAIN;
}

static bool send_terminal_size(struct run *x) {
    Orlop__ExecWindow w = ORLOP__EXEC_WINDOW__INIT;
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    term_size(STDIN_FILENO, &w.rows, &w.cols);
    m.what_case = ORLOP__EXEC_INPUT__WHAT_WINDOW;
    m.window = &w;
    return send_input(x, &m);
}

static bool send_signal(struct run *x) {
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    m.what_case = ORLOP__EXEC_INPUT__WHAT_SIGNAL;
    m.signal = x->pending_signal;
    return send_input(x, &m);
}

static bool send_data(struct run *x) {
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    m.what_case = ORLOP__EXEC_INPUT__WHAT_DATA;
    m.data = (ProtobufCBinaryData){.len = x->n_pending, .data = (uint8_t *) x->pending};
    return send_input(x, &m);
}

static bool send_eof(struct run *x) {
    Orlop__ExecInput m = ORLOP__EXEC_INPUT__INIT;
    m.what_case = ORLOP__EXEC_INPUT__WHAT_EOF;
    m.eof = true;
    return send_input(x, &m);
}

static void send_pending_input(struct run *x) {
    if (!x->stream) return;
    if (x->pending_window && send_terminal_size(x)) x->pending_window = false;
    if (x->pending_signal && send_signal(x)) x->pending_signal = 0;
    if (x->n_pending && send_data(x)) x->n_pending = 0;
    if (x->n_pending) {
        inlet_off(&x->in);
        return;
    }
    if (x->pending_eof && send_eof(x)) x->pending_eof = false;
    if (!x->how->no_stdin) inlet_on(&x->in);
}

static void detach(struct run *x) {
    x->left = true;
    if (x->stream) bus_cancel(x->stream);
}

/* Holds back a prefix of the detach sequence until it completes or another key follows. */
static void handle_key(struct run *x, char key) {
    if (x->n_keys && key == x->keys[x->typed]) {
        if (++x->typed == x->n_keys) detach(x);
        return;
    }
    memcpy(x->pending + x->n_pending, x->keys, x->typed);
    x->n_pending += x->typed;
    x->typed = x->n_keys && key == x->keys[0];
    if (!x->typed) x->pending[x->n_pending++] = key;
}

static void on_stdin(void *ctx, const char *data, ssize_t n) {
    struct run *x = ctx;
    for (ssize_t i = 0; i < n && !x->left; i++)
        handle_key(x, data[i]); /* at most an inlet's chunk */
    if (n <= 0) x->pending_eof = true;
    send_pending_input(x);
}

static void on_winch(uv_signal_t *s, int) {
    struct run *x = s->data;
    x->pending_window = true;
    send_pending_input(x);
}

static void on_signal(uv_signal_t *s, int signum) {
    struct run *x = s->data;
    if (x->how->keeps_signals) {
        detach(x);
        return;
    }
    x->pending_signal = signum;
    send_pending_input(x);
    if (++x->signals_seen >= SIGNALS_TO_DETACH && x->stream) bus_cancel(x->stream);
}

/* --- output ----------------------------------------------------------------------------------- */

static void handle_exec_output(struct run *x, const Orlop__ExecOutput *m) {
    switch (m->what_case) {
    case ORLOP__EXEC_OUTPUT__WHAT_OUT:
        (void) outlet_write(&x->out, m->out.data, m->out.len); /* errors: on_data */
        break;
    case ORLOP__EXEC_OUTPUT__WHAT_ERR:
        (void) outlet_write(&x->errout, m->err.data, m->err.len);
        break;
    case ORLOP__EXEC_OUTPUT__WHAT_EXIT:
        x->exited = true;
        x->code = m->exit->code;
        break;
    case ORLOP__EXEC_OUTPUT__WHAT_STARTED:
        x->pending_window = x->how->tty; /* an existing TTY may have another size */
        send_pending_input(x);
        break;
    case ORLOP__EXEC_OUTPUT__WHAT__NOT_SET:
    case _ORLOP__EXEC_OUTPUT__WHAT__CASE_IS_INT_SIZE:
        break;
    }
}

static size_t queued_output_bytes(const struct run *x) {
    return outlet_queued(&x->out) + outlet_queued(&x->errout);
}

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct run *x = ctx;
    struct arena a;
    arena_init(&a, CLIENT_ARENA_MAX);
    const Orlop__ExecOutput *m = arena_unpack(&a, &orlop__exec_output__descriptor, body, len);
    if (m) handle_exec_output(x, m);
    arena_fini(&a);
    if (x->exited)
        bus_end(s);
    else if (x->out.error || x->errout.error)
        bus_cancel(s);
    else if (queued_output_bytes(x) > QUEUE_HIGH) {
        bus_stream_hold(s);
        x->held += len;
    }
}

/* Attaching to a task's main process ends without an exit code. */
static void on_end(void *ctx, struct bus_stream *s) {
    const struct run *x = ctx;
    if (!x->exited) bus_end(s);
}

static void on_drained(void *ctx) {
    struct run *x = ctx;
    if (x->stream && x->held && queued_output_bytes(x) == 0) {
        bus_consumed(x->stream, x->held);
        x->held = 0;
    }
}

static void on_writable(void *ctx, struct bus_stream *) {
    send_pending_input(ctx);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct run *x = ctx;
    x->stream = NULL;
    x->err = *err;
    inlet_off(&x->in);
}

static const struct bus_stream_ops ops = {on_data, on_end, on_writable, on_closed};

/* --- the session ------------------------------------------------------------------------------ */

static void watch_signal(struct run *x, uv_signal_t *s, uv_signal_cb cb, int signum) {
    ensure(uv_signal_init(client_loop(x->client), s) == 0);
    s->data = x;
    ensure(uv_signal_start(s, cb, signum) == 0);
}

static int open_streams(struct run *x) {
    uv_loop_t *loop = client_loop(x->client);
    x->out.own_fd = x->errout.own_fd = -1; /* for close_streams, whatever fails */
    int r = inlet_open(&x->in, loop, x->how->in, on_stdin, x);
    int out = x->how->out ? x->how->out : STDOUT_FILENO;
    if (r == 0) r = outlet_open(&x->out, loop, out, on_drained, x);
    if (r == 0) r = outlet_open(&x->errout, loop, STDERR_FILENO, on_drained, x);
    if (r == 0 && x->how->tty && !x->how->no_stdin) r = term_raw(STDIN_FILENO);
    return r < 0
               ? cli_fail(EXIT_FAILED, "cannot use the terminal or streams given: %s", err_text(r))
               : 0;
}

static void close_streams(struct run *x) {
    term_restore();
    inlet_close(&x->in);
    outlet_close(&x->out);
    outlet_close(&x->errout);
    uv_close((uv_handle_t *) &x->winch, NULL);
    for (size_t i = 0; i < array_len(x->signals); i++)
        uv_close((uv_handle_t *) &x->signals[i], NULL);
    client_run_once(x->client);
}

static bool has_unwritten_output(const struct run *x) {
    return (outlet_queued(&x->out) > 0 && !x->out.error) ||
           (outlet_queued(&x->errout) > 0 && !x->errout.error);
}

static enum console_end report_session_failure(struct run *x) {
    if (x->how->ret_unread) *x->how->ret_unread = x->out.error == -EPIPE;
    if (x->out.error == -EPIPE)
        x->code = EXIT_FAILED; /* as with `| head`: no message */
    else if (x->out.error || x->errout.error)
        x->code = cli_fail(EXIT_FAILED, "cannot write to the output: %s",
                           err_text(x->out.error ? x->out.error : x->errout.error));
    else if (x->signals_seen >= SIGNALS_TO_DETACH)
        x->code = EXIT_INTERRUPTED;
    else if (x->how->told && x->err.code == x->how->told) {
        x->code = EXIT_FAILED;
        if (x->how->ret_told) *x->how->ret_told = true;
    } else
        x->code = cli_fail(cli_exit_of(x->err.code), "%s",
                           x->err.text[0] ? x->err.text : err_text(x->err.code));
    return CONSOLE_FAILED;
}

static enum console_end classify_session_end(struct run *x) {
    if (x->exited) return CONSOLE_EXITED;
    if (x->left) return CONSOLE_DETACHED;
    bool wrong =
        x->out.error || x->errout.error || x->signals_seen >= SIGNALS_TO_DETACH || x->err.code;
    return wrong ? report_session_failure(x) : CONSOLE_CLOSED;
}

static int start_session(struct run *x, uint32_t method, const ProtobufCMessage *request) {
    static const int passed[] = {SIGINT, SIGTERM, SIGHUP};
    watch_signal(x, &x->winch, on_winch, SIGWINCH);
    for (size_t i = 0; i < array_len(passed); i++)
        watch_signal(x, &x->signals[i], on_signal, passed[i]);
    int r = open_streams(x);
    if (r) return r;
    r = client_request(x->client, method, request, &ops, x, &x->stream);
    return r < 0 ? cli_fail(cli_exit_of(r), "%s", err_text(r)) : 0;
}

enum console_end console_run(struct client *c, const struct console *how, uint32_t method,
                             const ProtobufCMessage *request, int *ret_code) {
    static struct run x; /* too large for the stack */
    memset(&x, 0, sizeof x);
    x.how = how;
    x.client = c;
    if (how->leave) ensure(console_parse_detach_keys(how->leave, x.keys, sizeof x.keys, &x.n_keys));
    enum console_end end = CONSOLE_FAILED;
    x.code = start_session(&x, method, request);
    if (!x.code) {
        if (!how->no_stdin) inlet_on(&x.in);
        while (x.stream || has_unwritten_output(&x)) client_run_once(c);
        term_restore();
        end = classify_session_end(&x);
    }
    close_streams(&x);
    *ret_code = x.code;
    return end;
}

/* --- options ---------------------------------------------------------------------------------- */

int console_choose_tty(bool wanted, bool refused, bool *ret) {
    bool in = isatty(STDIN_FILENO);
    if (wanted && refused) return cli_fail(EXIT_USAGE, "-t and -T cannot be combined");
    if (wanted && !in)
        return cli_fail(EXIT_USAGE, "-t needs a terminal on stdin; omit it or use -T");
    *ret = wanted || (!refused && in && isatty(STDOUT_FILENO));
    return 0;
}

static bool parse_detach_key(const char *s, size_t len, char *ret) {
    static const char ctrl[] = "ctrl-", marks[] = "@[\\]^_";
    if (len == 1) *ret = *s;
    if (len != sizeof ctrl || memcmp(s, ctrl, sizeof ctrl - 1) != 0) return len == 1;
    char c = s[len - 1];
    bool letter = c >= 'a' && c <= 'z';
    *ret = (char) (c & 31);
    return letter || strchr(marks, c);
}

bool console_parse_detach_keys(const char *text, char *ret, size_t size, size_t *ret_n) {
    size_t n = 0;
    for (const char *at = text; *at;) {
        size_t len = strcspn(at, ",");
        if (n == size || !parse_detach_key(at, len, &ret[n++])) return false;
        at += len;
        if (*at == ',' && !*++at) return false;
    }
    *ret_n = n;
    return true;
}
