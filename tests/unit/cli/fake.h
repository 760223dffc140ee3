// SPDX-License-Identifier: Apache-2.0
/* tests/unit/cli/fake.h - a scheduler that answers as it is told, on a thread and bus of its own.
 */
#ifndef TEST_CLI_FAKE_H
#define TEST_CLI_FAKE_H

#include <stddef.h>
#include <stdint.h>

struct fake; /* one at a time; RUN is its directory */

struct fake *fake_start(const char *run);
void fake_stop(struct fake *f);
void fake_be_loud(
    struct fake *f); /* the node's reasons have an ESC from now on, its image many names */
enum { FAKE_LONGEST = 40 * 65536, FAKE_INVENTED_LEN = 2000 };
/* What the fake saw. */
unsigned fake_polls(struct fake *f);
/* The tenant that was made last has micro-VMs; there are nodes with them. */
bool fake_isolated(struct fake *f);
unsigned fake_untenanted(struct fake *f); /* requests for no tenant */
unsigned fake_held(struct fake *f);       /* those that named the answer before and may be held */
unsigned fake_recreated(struct fake *f);  /* services that `up` asked to replace, unchanged */
unsigned fake_retried(struct fake *f);    /* the same, but for what runs as wanted */
unsigned fake_stalls(struct fake *f);     /* how often the logs of app "big" had to wait */
unsigned fake_rows(struct fake *f);       /* of the window that exec told last */
enum { FAKE_BIG_LINES = 200000, FAKE_BIG_LINE = 100, FAKE_END_ROWS = 50, FAKE_END_CODE = 9 };
uint64_t fake_imported(struct fake *f);     /* bytes of the last import */
uint64_t fake_imported_sum(struct fake *f); /* of these bytes */
const char *fake_restored(struct fake *f);  /* the last backup that came */

#endif
