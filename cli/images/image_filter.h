// SPDX-License-Identifier: Apache-2.0
/* Docker's image `--filter` expressions: dangling=true|false, reference=PATTERN, label=KEY[=VALUE],
 * label!=KEY[=VALUE], before=IMAGE, since=IMAGE, until=TIME. Patterns are combined with OR, everything else with
 * AND. */
#ifndef ORLOP_CLI_IMAGE_FILTER_H
#define ORLOP_CLI_IMAGE_FILTER_H

#include "api.pb-c.h"
#include "cli/core/args.h"
#include "proto/codec/arena.h"

#define IMAGE_FILTER_WORDS "dangling, reference, label, before, since, until"

/* Returns 0, or EXIT_USAGE after printing the error. UNNAMED: only dangling images are selected, so only `until` and
 * `label` narrow the result. */
must_use int image_filter_check(const struct usage *u, const struct strv *texts, bool unnamed);

/* Keeps the images and names in LIST that match the validated TEXTS. Returns 0, or EXIT_NOT_FOUND if the image of
 * `before` or `since` is not in LIST. */
must_use int image_filter_apply(const struct strv *texts, int64_t now_unix_ms,
                                Orlop__ImageListAnswer *list);

/* Restricts Q to the images in MEANT. */
void image_filter_fill_prune_request(const Orlop__ImageListAnswer *meant, struct arena *a,
                                     Orlop__ImagePruneRequest *q);

#endif
