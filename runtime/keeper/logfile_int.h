// SPDX-License-Identifier: Apache-2.0
/* Log reader internals, shared by logfile.c, logfile_skip.c and logfile_tail.c. */
#ifndef ORLOP_KEEPER_LOGFILE_INT_H
#define ORLOP_KEEPER_LOGFILE_INT_H

#include <sys/types.h>

#include "logfile.h"

enum {
    BLOCK = 16 * 1024,               /* a request may read a thousand tasks at once */
    SEARCH_BLOCK = LOGFILE_LINE_MAX, /* after log_reader_use_large_blocks() */
    RECORDS_BATCH = 256,
    DAMAGE_SIZE = 160,
};

struct assembler {
    char *text;
    size_t len, cap; /* cap: at most LOGFILE_LINE_MAX */
    struct log_mark begin;
    int64_t time;
    bool handed_out; /* by the last call: empty it at the next */
    bool within;     /* part of the current line was already returned or skipped */
    bool left_out;   /* the current or last line is skipped */
    int64_t first;   /* value of `begun` at its first line */
};

/* The read cache, freed while idle. */
struct window {
    struct log_record batch[RECORDS_BATCH];
    char block[]; /* of the reader's `block_size` */
};

struct log_reader {
    int dir;
    uint32_t number; /* 0: no file yet */
    int data, index;
    uint64_t size;  /* last known size of the data file */
    bool last;      /* no higher number was there when SIZE was asked */
    bool stops;     /* at STOP_SIZE of file STOP_NUMBER, whatever comes behind */
    bool completes; /* it has stopped there in a line, and goes on to that line's end */
    uint32_t stop_number;
    uint64_t stop_size;
    uint64_t pos;
    uint64_t record;       /* that covers POS, if it has any bytes */
    struct window *window; /* NULL while idle; holds batch and block */
    struct log_record *batch;
    uint64_t batch_first;
    size_t batch_n;
    char *block;
    uint64_t block_at;
    size_t block_len, block_size;
    struct assembler lines[2];
    char *kept;      /* the line preserved by log_reader_trim */
    unsigned ending; /* bit set of streams whose open line ends here */
    int64_t since;
    int64_t skip;             /* lines not handed out: what lies before the tail */
    int64_t tail;             /* lines in the tail when the reader was opened */
    int64_t begun;            /* lines started since the last seek, in both streams */
    struct log_place from;    /* resume position; earlier bytes are skipped */
    struct log_mark searched; /* no match lies wholly between POS and here */
    struct log_mark obstacle; /* nothing can be skipped until POS has passed it */
    bool missed;
    char damage[DAMAGE_SIZE];
};

/* The lowest number above ABOVE, 0 = none; *ret_highest of all. */
uint32_t logfile__next_number(const struct log_reader *r, uint32_t above, uint32_t *ret_highest);
must_use int logfile__open_number(struct log_reader *r, uint32_t number);
/* Ask how far the current file goes now. Whether there is something new. */
bool logfile__refresh(struct log_reader *r);
/* Record N, or NULL when it is not there. */
const struct log_record *logfile__record_at(struct log_reader *r, uint64_t n);

/* Allocates the window, unless the reader has it. -ENOMEM. */
must_use int logfile__wake(struct log_reader *r);
/* Returns the number of bytes from POS on in the block, which is read if there are none; or a negative errno. */
ssize_t logfile__fill_block(struct log_reader *r);

/* Seeks in the open file. */
void logfile__seek_to(struct log_reader *r, uint64_t pos);
/* Seeks in file NUMBER, discarding partial lines. */
must_use int logfile__stand_at(struct log_reader *r, uint32_t number, uint64_t pos);
/* Records the current end as the stop position. */
void logfile__note_end(struct log_reader *r);

/* Seeks to the last TAIL lines. */
must_use int logfile__seek_tail(struct log_reader *r, int64_t tail);

#endif
