// SPDX-License-Identifier: Apache-2.0
/* The client's side of consequences (proto/model/consequence.h): what this process allows, and how it shows and confirms the
 * rest. client/client.c applies it to every request that has a field `consent`, so a command needs no code of its own. */
#ifndef ORLOP_CLI_CORE_CONSENT_H
#define ORLOP_CLI_CORE_CONSENT_H

#include "proto/model/consequence.h"

/* Later requests accept ALLOW, which is KIND or KIND:OBJECT. */
void consent_allow(const char *allow);
void consent_allow_kind(enum consequence_kind kind);
/* They accept the refused ones among the N items of V too, but the next write applies only to the state that PLAN names. */
void consent_grant(Orlop__Consequence *const *v, size_t n, const char *plan);
/* For a request. NULL: there is nothing to send. */
Orlop__Consent *consent_current(void);
/* A write has ended, so its plan is used up. */
void consent_forget_plan(void);

/* Prints those that are not refused, each once in this process. */
void consent_print_reports(Orlop__Consequence *const *v, size_t n);
/* Prints the refused ones with their remedies. Returns whether there are any. */
bool consent_print_refused(Orlop__Consequence *const *v, size_t n);
/* -ECANCELED, with the options that would allow the refused ones. */
int consent_explain_refusal(Orlop__Consequence *const *v, size_t n, struct err *err);

/* The scheduler has failed a request with ERR, after sending M. Shows M, and on a terminal asks whether to accept it.
 * Returns 0 if the request should be sent again, or else its error, with a message in ERR. */
must_use int consent_handle_failure(const Orlop__Consequences *m, struct err *err);

/* For a source's worker, in which only an approval can allow harm: OBSERVER gets the consequences of each failed request. */
void consent_await_approval(void (*observer)(const Orlop__Consequence *m));

#endif
