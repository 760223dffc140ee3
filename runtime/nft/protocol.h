// SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only
/* The protocol between the agent and orlop-nft, on the helper's standard input and output.
 * A request is an nft_mode byte, nftables commands and a NUL. A response is an nft_result byte, text and a NUL.
 * During an upgrade, an agent may start the helper of the next release, so changes must be compatible. */
#ifndef ORLOP_NFT_PROTOCOL_H
#define ORLOP_NFT_PROTOCOL_H

enum { NFT_NETLINK_FD = 3 }; /* the agent's NETLINK_NETFILTER socket */

enum nft_mode {
    NFT_UPDATE = 'u',  /* the commands refer to Orlop's existing tables */
    NFT_REPLACE = 'r', /* the commands define all that they use, so no existing table is parsed */
};

enum nft_result {
    NFT_RESULT_OUTPUT = 'o',
    NFT_RESULT_ERROR = 'e',
};

#endif
