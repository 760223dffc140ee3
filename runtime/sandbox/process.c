// SPDX-License-Identifier: Apache-2.0
/* Commands and terminals. A command outlives its clients, and ends at the deadline of its Start request. Its output goes
 * to every attached client at the pace of the slowest, or to its backlog while there is none. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "backlog.h"
#include "handlers.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "spawn.h"

enum { CLIENTS_MAX = 128, OUTPUT_BYTES = 12 << 10, TERMINAL_BUFFER_BYTES = 128 << 10 };

/* Lives on the stack of the thread that started the command. Other threads use it only under LOCK. */
struct process {
    struct list link;
    struct spawned s;
    json_t *start; /* the request */
    int64_t deadline_ms;
    bool timed_out;
    int clients[CLIENTS_MAX];
    size_t n_clients;
    int wakeup;         /* an eventfd; a client has connected */
    struct buf backlog; /* only for the command's thread */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list processes = {&processes, &processes};

/* --- output --- */

/* Kills the command once its deadline has passed, but as in E2B not its children, which are often servers. Returns the timeout
 * for the next poll, in ms. */
static int enforce_deadline(struct process *p) {
    const int64_t left = p->timed_out ? INT64_MAX : p->deadline_ms - clock_mono_ms();
    if (left > 0) return left < STREAM_KEEPALIVE_MS ? (int) left : STREAM_KEEPALIVE_MS;
    p->timed_out = true;
    (void) kill(p->s.pid, SIGKILL);
    return 0;
}

/* The first write to a client that has left would succeed. */
static bool send_to_client(struct process *p, int fd, const struct buf *frames) {
    if (poll(&(struct pollfd){fd, POLLRDHUP, 0}, 1, 0) > 0) return false;
    for (size_t at = 0; at < frames->len;) {
        const ssize_t n = send(fd, frames->data + at, frames->len - at, MSG_DONTWAIT);
        if (n < 0 && errno != EAGAIN) return false;
        if (n < 0) (void) poll(&(struct pollfd){fd, POLLOUT, 0}, 1, enforce_deadline(p));
        if (n > 0) at += (size_t) n;
    }
    return !buf_error(frames);
}

/* Drops the clients that have left. Returns whether any has got the backlog and FRAMES. */
static bool send_to_all(struct process *p, const struct buf *frames) {
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < p->n_clients;) {
        int fd = p->clients[i];
        pthread_mutex_unlock(&lock);
        const bool sent = (!p->backlog.len || send_to_client(p, fd, &p->backlog)) &&
                          send_to_client(p, fd, frames);
        pthread_mutex_lock(&lock);
        if (sent) {
            i++;
            continue;
        }
        fd_close(&fd);
        p->clients[i] = p->clients[--p->n_clients];
    }
    const bool any = p->n_clients != 0;
    pthread_mutex_unlock(&lock);
    if (any) buf_fini(&p->backlog);
    if (any) backlog_init(&p->backlog);
    return any;
}

/* Empties FRAMES. */
static void broadcast(struct process *p, struct buf *frames) {
    if (!send_to_all(p, frames)) backlog_add(&p->backlog, frames);
    buf_reset(frames);
}

static void send_keepalive(struct process *p, struct buf *frames) {
    frame_add_json(frames, json_pack("{s:{s:{}}}", "event", "keepalive"));
    (void) send_to_all(p, frames);
    buf_reset(frames);
}

/* Returns the number of bytes read. */
static size_t read_output_into_frame(struct process *p, int stream, struct buf *frames) {
    char data[OUTPUT_BYTES], before[48];
    const ssize_t n = read(p->s.output[stream], data, sizeof data);
    if (n <= 0) {
        fd_close(&p->s.output[stream]);
        return 0;
    }
    snprintf(before, sizeof before, "{\"event\":{\"data\":{\"%s\":\"",
             p->s.terminal ? "pty"
             : stream      ? "stderr"
                           : "stdout");
    frame_add_base64(frames, before, data, (size_t) n, "\"}}}");
    return (size_t) n;
}

/* Children may write after the command has exited, as in `exec > >(tee log)`. */
static bool awaits_output(const struct process *p) {
    return !p->s.terminal && !p->timed_out && (p->s.output[0] >= 0 || p->s.output[1] >= 0);
}

/* The command is not reaped meanwhile, so its PID stays its own. */
static void relay_until_end(struct process *p, struct buf *frames) {
    for (bool has_exited = false; !has_exited || awaits_output(p);) {
        struct pollfd fds[] = {{p->s.output[0], POLLIN, 0},
                               {p->s.output[1], POLLIN, 0},
                               {has_exited ? -1 : p->s.pidfd, POLLIN, 0},
                               {p->wakeup, POLLIN, 0}};
        if (poll(fds, array_len(fds), enforce_deadline(p)) == 0) send_keepalive(p, frames);
        if (fds[3].revents) (void) eventfd_read(p->wakeup, &(eventfd_t){0});
        has_exited |= fds[2].revents != 0;
        for (int i = 0; i < 2; i++)
            if (fds[i].revents) (void) read_output_into_frame(p, i, frames);
        broadcast(p, frames);
    }
}

/* Reads no more than the stream holds now, because a child may write forever. */
static void relay_remaining_output(struct process *p, int stream, struct buf *frames) {
    int left = TERMINAL_BUFFER_BYTES;
    if (!p->s.terminal && ioctl(p->s.output[stream], FIONREAD, &left) < 0) return;
    while (left > 0 && poll(&(struct pollfd){p->s.output[stream], POLLIN, 0}, 1, 0) > 0) {
        left -= (int) read_output_into_frame(p, stream, frames);
        if (left > 0) broadcast(p, frames);
    }
}

/* The command is not reaped yet. */
static void add_exit_frames(const struct process *p, struct buf *frames,
                            char status[static SPAWN_STATUS_MAX]) {
    siginfo_t info = {0};
    (void) waitid(P_PID, (id_t) p->s.pid, &info, WEXITED | WNOWAIT);
    const bool exited = info.si_code == CLD_EXITED;
    const int wait_status = exited ? W_EXITCODE(info.si_status, 0) : info.si_status;
    (void) spawn_describe_status(wait_status, status);
    if (p->timed_out) {
        frame_add_end(frames, -ETIME, "the command has timed out");
        return;
    }

    frame_add_json(frames, json_pack("{s:{s:{s:i, s:b, s:s, s:s*}}}", "event", "end", "exitCode",
                                     exited ? WEXITSTATUS(wait_status) : -1, "exited", exited,
                                     "status", status, "error", wait_status ? status : NULL));
    frame_add_end(frames, 0, "");
}

/* Children in the background would otherwise die of SIGPIPE. */
static void discard_output(struct spawned *s) {
    char data[OUTPUT_BYTES];
    while (!s->terminal && (s->output[0] >= 0 || s->output[1] >= 0)) {
        struct pollfd fds[] = {{s->output[0], POLLIN, 0}, {s->output[1], POLLIN, 0}};
        (void) poll(fds, array_len(fds), -1);
        for (int i = 0; i < 2; i++)
            if (fds[i].revents && read(fds[i].fd, data, sizeof data) <= 0) fd_close(&s->output[i]);
    }
}

/* --- starting and attaching --- */

/* The socket is empty, so the writes do not block. */
static int begin_output_stream(struct request *q, pid_t pid) {
    struct buf frame;
    buf_init(&frame, HTTP1_HEAD_MAX);
    frame_add_json(&frame, json_pack("{s:{s:{s:i}}}", "event", "start", "pid", (int) pid));
    int r = response_begin_stream(q);
    if (r == 0) r = fd_write_all(q->fd, frame.data, frame.len);
    buf_fini(&frame);
    return r;
}

/* Called under the lock. */
static int attach_client(struct process *p, struct request *q, struct err *err) {
    if (p->n_clients == CLIENTS_MAX)
        return err_say(err, -EMFILE, "a command can have at most %d clients", CLIENTS_MAX);
    if (begin_output_stream(q, p->s.pid) == 0) p->clients[p->n_clients++] = steal_fd(&q->fd);
    return 0;
}

/* A client that connects finds either the process or its end. Even a client's connection that seems to work may have lost
 * the exit code, so that is always kept. */
static void end_process(struct process *p, struct buf *frames,
                        char status[static SPAWN_STATUS_MAX]) {
    struct buf kept;
    for (int i = 0; i < 2; i++) relay_remaining_output(p, i, frames);
    broadcast(p, frames);
    add_exit_frames(p, frames, status);
    backlog_init(&kept);
    backlog_add(&kept, &p->backlog);
    backlog_add(&kept, frames);

    pthread_mutex_lock(&lock);
    list_del(&p->link);
    backlog_keep_ended(p->s.pid, json_text(p->start, "tag"), &kept);
    pthread_mutex_unlock(&lock);
    (void) waitpid(p->s.pid, NULL, 0);

    p->deadline_ms = INT64_MAX; /* the PID may be reused, so it must not be killed */
    (void) send_to_all(p, frames);
    for (size_t i = 0; i < p->n_clients; i++) fd_close(&p->clients[i]);
}

static void record_start(const struct process *p) {
    const json_t *process = json_object_get(p->start, "process"),
                 *args = json_object_get(process, "args");
    const char *last = json_string_value(json_array_get(args, json_array_size(args) - 1));
    char text[256];
    snprintf(text, sizeof text, "%s", last ? last : json_text(process, "cmd"));
    events_add("process started", p->s.pid, text);
}

int process_start(struct request *q, struct err *err) {
    auto_fd int wakeup = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    struct process p = {
        .start = q->message, .deadline_ms = request_deadline_ms(q), .wakeup = wakeup};
    char status[SPAWN_STATUS_MAX];
    struct buf frames;
    int r = spawn_command(q, &p.s, err);
    if (r < 0) return r;
    backlog_init(&p.backlog);
    pthread_mutex_lock(&lock);
    list_add_tail(&processes, &p.link);
    (void) attach_client(&p, q, err);
    pthread_mutex_unlock(&lock);
    record_start(&p);

    buf_init(&frames, 8 * OUTPUT_BYTES);
    relay_until_end(&p, &frames);
    end_process(&p, &frames, status);
    events_add("process ended", p.s.pid, status);
    buf_fini(&frames);
    buf_fini(&p.backlog);
    fd_close(&p.s.input);
    discard_output(&p.s);
    spawned_close(&p.s);
    return 0;
}

/* Returns the process that Q selects, with the lock held. If there is none, returns NULL and unlocks. */
static struct process *find_process_and_lock(const struct request *q, struct err *err) {
    const json_t *selector = json_object_get(q->message, "process");
    const json_int_t pid = json_integer_value(json_object_get(selector, "pid"));
    const char *tag = json_text(selector, "tag");
    pthread_mutex_lock(&lock);
    list_each_entry (struct process, p, &processes, link)
        if (*tag ? str_eq(tag, json_text(p->start, "tag")) : pid == p->s.pid) return p;
    pthread_mutex_unlock(&lock);
    (void) (*tag ? err_say(err, -ENOENT, "process with tag %.100s not found", tag)
                 : err_say(err, -ENOENT, "process with pid %lld not found", pid));
    return NULL;
}

static int replay_ended_process(struct request *q) {
    const json_t *selector = json_object_get(q->message, "process");
    const json_int_t wanted = json_integer_value(json_object_get(selector, "pid"));
    struct buf frames;
    backlog_init(&frames);
    pthread_mutex_lock(&lock);
    const pid_t pid = backlog_find_ended((pid_t) wanted, json_text(selector, "tag"), &frames);
    pthread_mutex_unlock(&lock);

    int r = pid ? begin_output_stream(q, pid) : -ENOENT;
    if (r == 0) r = fd_write_all(q->fd, frames.data, frames.len);
    buf_fini(&frames);
    return r;
}

int process_connect(struct request *q, struct err *err) {
    struct process *p = find_process_and_lock(q, err);
    if (!p) return replay_ended_process(q);
    const int r = attach_client(p, q, err);
    (void) eventfd_write(p->wakeup, 1);
    pthread_mutex_unlock(&lock);
    return r;
}

/* --- control --- */

int process_list(struct request *q, struct err *err) {
    json_t *all = json_array();
    (void) err;
    pthread_mutex_lock(&lock);
    list_each_entry (const struct process, p, &processes, link) {
        (void) json_array_append_new(
            all, json_pack("{s:i, s:o, s:o*}", "pid", (int) p->s.pid, "config",
                           json_deep_copy(json_object_get(p->start, "process")), "tag",
                           json_deep_copy(json_object_get(p->start, "tag"))));
    }
    pthread_mutex_unlock(&lock);
    return response_send_json(q, json_pack("{s:o}", "processes", all));
}

int process_send_input(struct request *q, struct err *err) {
    const json_t *input = json_object_get(q->message, "input");
    const bool to_terminal = json_object_get(input, "pty") != NULL;
    struct buf data;
    const struct process *p = find_process_and_lock(q, err);
    if (!p) return -ENOENT;
    const bool matches = to_terminal == p->s.terminal;
    auto_fd int fd = fcntl(p->s.input, F_DUPFD_CLOEXEC, 3); /* the write may block */
    pthread_mutex_unlock(&lock);
    if (!matches)
        return err_say(err, -EINVAL,
                       to_terminal ? "the process has no terminal"
                                   : "the process has a terminal: send its input there");
    if (fd < 0) return err_say(err, -EINVAL, "stdin is not enabled, or was closed");
    buf_init(&data, REQUEST_MESSAGE_MAX);
    int r = request_decode_base64(json_text(input, to_terminal ? "pty" : "stdin"), &data);
    if (r == 0) r = fd_write_all(fd, data.data, data.len);
    buf_fini(&data);
    return r < 0 ? err_set(err, r, "cannot write the input") : response_send_json(q, json_object());
}

int process_close_stdin(struct request *q, struct err *err) {
    struct process *p = find_process_and_lock(q, err);
    if (!p) return -ENOENT;
    const bool terminal = p->s.terminal;
    if (!terminal) fd_close(&p->s.input);
    pthread_mutex_unlock(&lock);
    return terminal ? err_say(err, -EINVAL, "a terminal cannot be closed: send Ctrl+D")
                    : response_send_json(q, json_object());
}

int process_send_signal(struct request *q, struct err *err) {
    const char *name = json_text(q->message, "signal");
    json_int_t number = json_integer_value(json_object_get(q->message, "signal"));
    if (str_eq(name, "SIGNAL_SIGKILL")) number = SIGKILL;
    if (str_eq(name, "SIGNAL_SIGTERM")) number = SIGTERM;
    if (number != SIGKILL && number != SIGTERM)
        return err_say(err, -EINVAL, "the signal must be SIGNAL_SIGTERM or SIGNAL_SIGKILL");
    const struct process *p = find_process_and_lock(q, err);
    if (!p) return -ENOENT;
    (void) kill(-p->s.pid, (int) number); /* its children would keep its output open */
    pthread_mutex_unlock(&lock);
    return response_send_json(q, json_object());
}

int process_resize(struct request *q, struct err *err) {
    const struct process *p = find_process_and_lock(q, err);
    if (!p) return -ENOENT;
    int r = p->s.terminal ? spawn_resize_terminal(p->s.input, q->message) : -EINVAL;
    pthread_mutex_unlock(&lock);
    return r < 0 ? err_set(err, r, "cannot resize the process's terminal")
                 : response_send_json(q, json_object());
}
