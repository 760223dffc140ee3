// SPDX-License-Identifier: Apache-2.0
#include "term.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <termios.h>

static struct termios saved;
static int raw_fd = -1;

void term_restore(void) {
    if (raw_fd < 0) return;
    (void) tcsetattr(raw_fd, TCSADRAIN, &saved); /* nothing better could be tried */
    raw_fd = -1;
}

static int change(int fd, void (*to)(struct termios *t)) {
    static bool registered;
    struct termios t;
    if (tcgetattr(fd, &t) < 0) return -errno;
    if (!registered && atexit(term_restore) != 0) return -ENOMEM;
    registered = true;
    saved = t;
    to(&t);
    if (tcsetattr(fd, TCSADRAIN, &t) < 0) return -errno;
    raw_fd = fd;
    return 0;
}

static void hide(struct termios *t) {
    t->c_lflag &= ~(tcflag_t) ECHO;
}

int term_raw(int fd) {
    return change(fd, cfmakeraw);
}

static void restore_and_end(int sig) {
    term_restore();
    (void) raise(sig); /* as it would have been without us: SA_RESETHAND */
}

int term_hide(int fd) {
    const struct sigaction end = {.sa_handler = restore_and_end, .sa_flags = (int) SA_RESETHAND};
    if (sigaction(SIGINT, &end, NULL) < 0 || sigaction(SIGTERM, &end, NULL) < 0) return -errno;
    return change(fd, hide);
}

void term_size(int fd, uint32_t *ret_rows, uint32_t *ret_cols) {
    struct winsize w = {0};
    if (ioctl(fd, TIOCGWINSZ, &w) < 0) w = (struct winsize){0};
    *ret_rows = w.ws_row;
    *ret_cols = w.ws_col;
}
