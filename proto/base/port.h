// SPDX-License-Identifier: Apache-2.0
/* What proto/base needs from the operating system beyond POSIX. proto/platform implements it. Thread-safe. */
#ifndef ORLOP_PROTO_BASE_PORT_H
#define ORLOP_PROTO_BASE_PORT_H

#include <stdint.h>

/* The untranslated description of a positive errno; NULL if it is unknown. Does not allocate. */
const char *port_error_text(int code);
/* 16 random bytes that stay the same for the life of the process. */
const uint8_t *port_process_random_key(void);
/* Like renameat(2), but returns a negative errno, and -EEXIST instead of replacing TO. */
int port_rename_no_replace(int from_dir, const char *from, int to_dir, const char *to);
/* 1 if PATH is on an overlay file system, 0 if not, or a negative errno. */
int port_is_overlay(const char *path);

/* Hints for the allocator: all threads share one heap; blocks of MAPPED bytes get their own mapping, and TRIMMED free
 * bytes are returned to the kernel. */
void port_use_single_malloc_arena(void);
void port_set_malloc_thresholds(int mapped, int trimmed);

#endif
