// SPDX-License-Identifier: Apache-2.0
/* Commands and terminals. A command outlives its clients, and ends at the deadline of its Start request. Its output goes
 * to every attached client at the pace of the slowest, and is discarded while there is none. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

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

static bool send_to_client(struct process *p, int fd, const struct buf *frames) {
    for (size_t at = 0; at < frames->len;) {
        const ssize_t n = send(fd, frames->data + at, frames->len - at, MSG_DONTWAIT);
        if (n < 0 && errno != EAGAIN) return false;
        if (n < 0) (void) poll(&(struct pollfd){fd, POLLOUT, 0}, 1, enforce_deadline(p));
        if (n > 0) at += (size_t) n;
    }
    return !buf_error(frames);
}

/* Drops the clients that have left, and empties FRAMES. */
static void broadcast(struct process *p, struct buf *frames) {
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < p->n_clients;) {
        int fd = p->clients[i];
        pthread_mutex_unlock(&lock);
        const bool sent = send_to_client(p, fd, frames);
        pthread_mutex_lock(&lock);
        if (sent) {
            i++;
            continue;
        }
        fd_close(&fd);
        p->clients[i] = p->clients[--p->n_clients];
    }
    pthread_mutex_unlock(&lock);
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
                               {has_exited ? -1 : p->s.pidfd, POLLIN, 0}};
        if (poll(fds, array_len(fds), enforce_deadline(p)) == 0)
            frame_add_json(frames, json_pack("{s:{s:{}}}", "event", "keepalive"));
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

static void add_exit_frames(const struct process *p, struct buf *frames) {
    char status[48];
    int wait_status = 0;
    (void) waitpid(p->s.pid, &wait_status, 0);
    if (p->timed_out) {
        frame_add_end(frames, -ETIME, "the command has timed out");
        return;
    }
    const bool exited = WIFEXITED(wait_status);
    snprintf(status, sizeof status, exited ? "exit status %d" : "killed by signal %d",
             exited ? WEXITSTATUS(wait_status) : WTERMSIG(wait_status));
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

/* Called under the lock. The socket is empty, so the writes do not block. */
static int attach_client(struct process *p, struct request *q, struct err *err) {
    struct buf frame;
    if (p->n_clients == CLIENTS_MAX)
        return err_say(err, -EMFILE, "a command can have at most %d clients", CLIENTS_MAX);
    buf_init(&frame, HTTP1_HEAD_MAX);
    frame_add_json(&frame, json_pack("{s:{s:{s:i}}}", "event", "start", "pid", (int) p->s.pid));
    if (response_begin_stream(q) == 0 && fd_write_all(q->fd, frame.data, frame.len) == 0)
        p->clients[p->n_clients++] = steal_fd(&q->fd);
    buf_fini(&frame);
    return 0;
}

int process_start(struct request *q, struct err *err) {
    struct process p = {.start = q->message, .deadline_ms = request_deadline_ms(q)};
    struct buf frames;
    int r = spawn_command(q, &p.s, err);
    if (r < 0) return r;
    pthread_mutex_lock(&lock);
    list_add_tail(&processes, &p.link);
    (void) attach_client(&p, q, err);
    pthread_mutex_unlock(&lock);

    buf_init(&frames, 8 * OUTPUT_BYTES);
    relay_until_end(&p, &frames);
    pthread_mutex_lock(&lock);
    list_del(&p.link);
    pthread_mutex_unlock(&lock);
    for (int i = 0; i < 2; i++) relay_remaining_output(&p, i, &frames);
    add_exit_frames(&p, &frames);
    p.deadline_ms = INT64_MAX; /* the PID may be reused, so it must not be killed */
    broadcast(&p, &frames);
    buf_fini(&frames);
    for (size_t i = 0; i < p.n_clients; i++) fd_close(&p.clients[i]);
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
    list_each (it, &processes) {
        struct process *p = list_entry(it, struct process, link);
        if (*tag ? str_eq(tag, json_text(p->start, "tag")) : pid == p->s.pid) return p;
    }
    pthread_mutex_unlock(&lock);
    (void) (*tag ? err_say(err, -ENOENT, "process with tag %.100s not found", tag)
                 : err_say(err, -ENOENT, "process with pid %lld not found", pid));
    return NULL;
}

int process_connect(struct request *q, struct err *err) {
    struct process *p = find_process_and_lock(q, err);
    if (!p) return -ENOENT;
    int r = attach_client(p, q, err);
    pthread_mutex_unlock(&lock);
    return r;
}

/* --- control --- */

int process_list(struct request *q, struct err *err) {
    json_t *all = json_array();
    (void) err;
    pthread_mutex_lock(&lock);
    list_each (it, &processes) {
        const struct process *p = list_entry(it, struct process, link);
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
    int r = base64_decode(json_text(input, to_terminal ? "pty" : "stdin"), &data);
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
