// SPDX-License-Identifier: Apache-2.0
/* Copies files of guest memory, and leaves holes for their zero pages. Thread-safe. */
#ifndef ORLOP_RUNTIME_VM_SPARSE_COPY_H
#define ORLOP_RUNTIME_VM_SPARSE_COPY_H

#include <sys/types.h>

#include "proto/base/err.h"

/* Copies SIZE bytes to the empty file TO. */
must_use int sparse_copy_file(int from, int to, off_t size);
/* Copies the bytes from START to END, which must be a hole in TO. */
must_use int sparse_copy_range(int from, int to, off_t start, off_t end);

#endif
