// SPDX-License-Identifier: Apache-2.0
/* Runs nftables commands in the helper orlop-nft, which is started on demand. The netlink socket that owns
 * `orlop_hold` belongs to this object, so that table exists until nft_close, with or without a helper.
 *
 * Thread: [loop]
 */
#ifndef ORLOP_NET_NFT_H
#define ORLOP_NET_NFT_H

#include "proto/base/err.h"
#include "runtime/nft/protocol.h"

struct nft;

must_use int nft_open(struct nft **ret, struct err *err);
void nft_close(struct nft *nft);

/* Runs TEXT as one transaction and waits for it. Returns -EPERM if another process owns the table, and -EIO if
 * nftables rejects the commands. After any other error, it is unknown whether they were applied. */
must_use int nft_run(struct nft *nft, enum nft_mode mode, const char *text, struct err *err);

/* Returns the last successful command's output, valid until the next call. */
const char *nft_last_output(const struct nft *nft);

/* Stops the helper to free its memory. Call when idle. */
void nft_stop_helper(struct nft *nft);

/* Loads the nf_tables modules, if /sbin/modprobe exists. A missing module is reported by the first rule that
 * needs it. Also loads tun and fuse: if kmod was installed after the boot, their device files do not exist
 * yet, so opening them cannot load the modules. */
void nft_load_modules(void);

#endif
