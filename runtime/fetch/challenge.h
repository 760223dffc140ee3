// SPDX-License-Identifier: Apache-2.0
/* Parses WWW-Authenticate: challenges in any order, with case-insensitive schemes, and several headers joined by ",
 * ". The first Bearer challenge wins; unknown schemes are ignored. Thread-safe. */
#ifndef ORLOP_FETCH_CHALLENGE_H
#define ORLOP_FETCH_CHALLENGE_H

struct fetch_challenge {
    bool bearer, basic;
    char realm[1024], service[256]; /* for Bearer; "" if missing or too long */
};

void fetch_challenge_parse(const char *text, struct fetch_challenge *ret);

#endif
