// SPDX-License-Identifier: Apache-2.0
/* Folders that are changed by chance, and what is in one, as a text that owes nothing to the store. */
#ifndef ORLOP_TESTS_SNAPSHOT_FOLDERS_H
#define ORLOP_TESTS_SNAPSHOT_FOLDERS_H

#include <stddef.h>
#include <stdint.h>

void folders_seed(uint64_t seed);
uint64_t folders_chance(uint64_t below);
void folders_write(const char *path, uint64_t at, size_t len); /* bytes that nothing else has */
void folders_change(const char *top, unsigned times);
char *folders_describe(const char *top); /* mem_free */

#endif
