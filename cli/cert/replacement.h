/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the CA of a directory in steps. The files of each step work together with those of the step before, so hosts
 * and clients can take them in any order. No step needs the old CA's key.
 *
 *   step     issues certificates   also trusted   holders' certificates
 *   begin    the old CA            next/          unchanged
 *   switch   the new CA            previous/      new keys, certified by the new CA
 *   finish   the new CA                           unchanged
 *
 * Each step can be repeated. Functions return 0, or print an error and return an exit status. */
#ifndef CLI_CERT_REPLACEMENT_H
#define CLI_CERT_REPLACEMENT_H

#include "cli/cert/authority.h"

#define REPLACEMENT "replacement" /* the CA's property in the history; its value is the step */

/* Creates the next CA, unless the operator has put one into next/. */
int replacement_begin(struct authority *authority);
int replacement_cancel(struct authority *authority);
int replacement_switch(struct authority *authority);
int replacement_finish(struct authority *authority);

/* Takes the steps that the history has gained from `other`, a copy with the same issuing CA. */
int replacement_follow(struct authority *authority, const struct authority *other);

#endif
