// SPDX-License-Identifier: Apache-2.0
/* cli/images/image_filter.h - which images `--filter` means, in Docker's words.
 *
 *   dangling=true|false   reference=PATTERN   label=KEY[=VALUE]   label!=KEY[=VALUE]
 *   before=IMAGE   since=IMAGE   until=TIME
 *
 * Role     one of several patterns is enough, all else has to be true.
 * Thread   one. Pure.
 */
#ifndef ORLOP_CLI_IMAGE_FILTER_H
#define ORLOP_CLI_IMAGE_FILTER_H

#include "api.pb-c.h"
#include "cli/args.h"
#include "proto/arena.h"

#define IMAGE_FILTER_WORDS "dangling, reference, label, before, since, until"

/* 0 or EXIT_USAGE, with a sentence. UNNAMED: images without a name are meant anyway, so only `until` and
 * `label` say more. */
must_use int image_filter_check(const struct usage *u, const struct strv *texts, bool unnamed);

/* Leave in LIST what TEXTS, which were checked, are true of; of an image's names those that a pattern means. 0, or
 * EXIT_NOT_FOUND: LIST has not the image that `before` or `since` names. */
must_use int image_filter_apply(const struct strv *texts, int64_t now_unix_ms,
                                Orlop__ImageListAnswer *list);

/* Q removes no others than MEANT, which is what filters have left of ALL, in its order. */
void image_filter_prune(const Orlop__ImageListAnswer *all, const Orlop__ImageListAnswer *meant,
                        struct arena *a, Orlop__ImagePruneRequest *q);

#endif
