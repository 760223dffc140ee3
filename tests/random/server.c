// SPDX-License-Identifier: Apache-2.0
/* The only program in the random test's image. It uses threads, so that a request costs no process.
 *
 *   server store VERSION               /write/N appends a row to /data/rows; /rows lists them
 *   server web RELEASE STATUS [HOST]   responds with STATUS, or with 500 if HOST does not respond
 *   server get HOST PATH               sends one request: the job and the health check
 *   server exit CODE                   a migration, and a release that crashes
 *   server once                        a one-off container
 *
 * A response body starts with the line "HOSTNAME RELEASE" or "HOSTNAME VERSION".
 * A container's main process reports "PROCESS MODE $DEFINITION SECRET..." to $REPORT_HOST, at its start and twice a second. */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <glob.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/sendfile.h>
#include <sys/signalfd.h>
#include <unistd.h>

static char hostname[65];
static const char *release = "0", *web_status = "200", *upstream;
static int rows = -1;
static atomic_int active;
static atomic_bool drop_next_write;

/* Not SO_RCVTIMEO or SO_SNDTIMEO: with those, a call fails when a snapshot pauses the container. */
static const int timeout_ms = 15000;

static const char *mode;

/* By UDP, so that a broken network does not delay the container. */
static void report(void) {
    static uint32_t process;
    const char *definition = getenv("DEFINITION"), *host = getenv("REPORT_HOST");
    if (!definition || !host) errx(2, "DEFINITION and REPORT_HOST must be set");
    if (!process && getrandom(&process, sizeof process, 0) < 0) err(1, "getrandom");

    char text[512];
    size_t used =
        (size_t) snprintf(text, sizeof text, "%x %.16s %.64s ", process, mode, definition);
    glob_t secrets = {0};
    glob("/run/secrets/*", 0, NULL, &secrets);
    for (size_t i = 0; i < secrets.gl_pathc; i++) {
        FILE *file = fopen(secrets.gl_pathv[i], "re");
        if (!file) err(1, "%s", secrets.gl_pathv[i]);
        used += fread(text + used, 1, sizeof text - used, file);
        fclose(file);
    }
    globfree(&secrets);

    struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(9), .sin_addr = {inet_addr(host)}};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) err(1, "socket");
    sendto(fd, text, used, MSG_DONTWAIT, (struct sockaddr *) &to, sizeof to);
    close(fd);
}

static void *keep_reporting(void *unused) {
    for (;;) {
        poll(NULL, 0, 500);
        report();
    }
    return unused;
}

static bool read_header(int fd, char *text, size_t size) {
    for (size_t used = 0; used < size - 1;) {
        if (poll(&(struct pollfd){fd, POLLIN, 0}, 1, timeout_ms) == 0) break;
        ssize_t n = read(fd, text + used, size - 1 - used);
        if (n <= 0) break;
        used += (size_t) n;
        text[used] = 0;
        if (strstr(text, "\r\n\r\n")) return true;
    }
    return false;
}

static bool get(const char *host, const char *path) {
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *address;
    if (getaddrinfo(host, "80", &hints, &address) != 0) return false;
    char text[512];
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) err(1, "socket");
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
    bool ok = connect(fd, address->ai_addr, address->ai_addrlen) == 0 &&
              dprintf(fd, "GET %s HTTP/1.0\r\n\r\n", path) > 0 &&
              read_header(fd, text, sizeof text) && strstr(text, " 200 ");
    close(fd);
    freeaddrinfo(address);
    return ok;
}

static const char *execute(const char *path) {
    if (strcmp(path, "/page") == 0) return !upstream || get(upstream, "/") ? web_status : "500";
    if (strcmp(path, "/drop-next-write") == 0) drop_next_write = true;
    /* The first newline ends a row that a full disk or a power cut has truncated. */
    if (strncmp(path, "/write/", 7) == 0 && !atomic_exchange(&drop_next_write, false))
        return dprintf(rows, "\n%s\n", path + 7) > 0 && fdatasync(rows) == 0 ? "200" : "500";
    return "200";
}

static void *respond(void *argument) {
    int fd = (int) (intptr_t) argument;
    char text[2048], path[64];
    if (read_header(fd, text, sizeof text) && sscanf(text, "GET %63s", path) == 1) {
        off_t sent = 0, size = strcmp(path, "/rows") == 0 ? lseek(rows, 0, SEEK_END) : 0;
        long length = snprintf(text, sizeof text, "%s %s\n", hostname, release) + size;
        dprintf(fd, "HTTP/1.0 %s -\r\nContent-Length: %ld\r\n\r\n%s", execute(path), length, text);
        while (sent < size && sendfile(fd, rows, &sent, (size_t) (size - sent)) > 0) continue;
    }
    close(fd);
    active--;
    return NULL;
}

/* After SIGTERM it accepts connections for another second, and then finishes its requests. */
static int serve(void) {
    struct sockaddr_in6 any = {.sin6_family = AF_INET6, .sin6_port = htons(80)};
    int listener = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *) &any, sizeof any) || listen(listener, 512))
        err(1, "listen");
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGALRM);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    pthread_t reporter;
    if (pthread_create(&reporter, NULL, keep_reporting, NULL)) errx(1, "pthread_create");
    struct pollfd fds[] = {{listener, POLLIN, 0}, {signalfd(-1, &signals, SFD_CLOEXEC), POLLIN, 0}};
    for (;;) {
        struct signalfd_siginfo info;
        if (poll(fds, 2, -1) < 0) continue;
        if (fds[0].revents) {
            pthread_t thread;
            intptr_t fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
            if (fd < 0) continue;
            active++;
            if (pthread_create(&thread, NULL, respond, (void *) fd)) errx(1, "pthread_create");
            pthread_detach(thread);
        } else if (read(fds[1].fd, &info, sizeof info) > 0) {
            if (info.ssi_signo == SIGALRM) break;
            alarm(1);
        }
    }
    close(listener);
    while (active) poll(NULL, 0, 20);
    return 0;
}

int main(int argc, char **argv) {
    signal(SIGPIPE, SIG_IGN);
    gethostname(hostname, sizeof hostname - 1);
    if (argc < 2) errx(2, "unknown arguments");
    mode = argv[1];
    if (getpid() == 1) report();
    if (strcmp(mode, "once") == 0) return 0;
    if (argc == 3 && strcmp(argv[1], "exit") == 0) return strcmp(argv[2], "0") != 0;
    if (argc == 4 && strcmp(argv[1], "get") == 0) return !get(argv[2], argv[3]);
    if (argc >= 4 && strcmp(argv[1], "web") == 0) {
        release = argv[2];
        web_status = argv[3];
        upstream = argv[4];
        return serve();
    }
    if (argc != 3 || strcmp(argv[1], "store") != 0) errx(2, "unknown arguments");
    release = argv[2];
    rows = open("/data/rows", O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    if (rows < 0) err(1, "/data/rows");
    const int data = open("/data", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (data < 0 || fsync(data) < 0) err(1, "/data");
    return serve();
}
