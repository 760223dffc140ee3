// SPDX-License-Identifier: Apache-2.0
/* Connects the standard streams, window size and signals to a container process, for exec, run and attach. */
#ifndef ORLOP_CLI_OUTPUT_CONSOLE_H
#define ORLOP_CLI_OUTPUT_CONSOLE_H

#include "cli/client/client.h"

struct console {
    bool tty;           /* raw terminal: all keys go to the process */
    bool no_stdin;      /* send no input; Ctrl-C on a terminal detaches */
    bool keeps_signals; /* signals detach instead of being forwarded */
    int in, out;        /* descriptors; 0: stdin and stdout */
    int told;           /* an error that is reported elsewhere; 0: none */
    bool *ret_told;     /* set if that error occurred; may be NULL */
    bool *ret_unread;   /* set on a broken output pipe; may be NULL */
    const char *leave;  /* detach keys: "ctrl-p,ctrl-q"; NULL: none */
};

enum console_end {
    CONSOLE_FAILED,   /* the reason is printed */
    CONSOLE_EXITED,   /* with *ret_code */
    CONSOLE_CLOSED,   /* output closed; the task's status has the exit code */
    CONSOLE_DETACHED, /* detached; the process keeps running */
};

/* *ret_code is the process's exit code, or Orlop's. */
enum console_end console_run(struct client *c, const struct console *how, uint32_t method,
                             const ProtobufCMessage *request, int *ret_code);
/* Decides whether to use a TTY, from -t (WANTED) and -T (REFUSED). Returns an exit code. */
must_use int console_choose_tty(bool wanted, bool refused, bool *ret);
/* Parses detach keys such as "ctrl-p,ctrl-q". False if invalid. */
bool console_parse_detach_keys(const char *text, char *ret, size_t size, size_t *ret_n);

#endif
