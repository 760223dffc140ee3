// SPDX-License-Identifier: Apache-2.0
/* Entry point of `orlop agent`. */
#ifndef ORLOP_AGENT_MAIN_H
#define ORLOP_AGENT_MAIN_H

/* Options: --run-dir DIR, --state-dir DIR, --node NAME. Returns 0 after SIGTERM (containers keep running) or SIGUSR1
 * (containers and kernel state are removed), and 1 after a logged failure. */
int agent_main(int argc, char **argv);

#endif
