// SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only
/* The host's libnftables, using the agent's netlink socket and seeing only Orlop's tables. */
#ifndef ORLOP_NFT_LIBRARY_H
#define ORLOP_NFT_LIBRARY_H

#include "protocol.h"

/* Returns NULL, or the reason why the library cannot be used. */
const char *library_load(void);

/* Runs COMMANDS as one transaction. *RET_TEXT is valid until the next call. */
enum nft_result library_run_nft_commands(enum nft_mode mode, const char *commands,
                                         const char **ret_text);

#endif
