/* SPDX-License-Identifier: Apache-2.0 */
/* Names of lock events, as printed by lockctl and lockd-web. */
#ifndef COMMON_VIEWS_EVENT_NAME_H
#define COMMON_VIEWS_EVENT_NAME_H

#include <lockd/lockd.h>

/* The value that programs compare. `kind` is an enum lockd_news_kind. Returns a static string. */
const char *event_kind_name(int kind);
/* The same in the terms of the manual, for tables. */
const char *event_kind_term(int kind);

/* Formats the time of the event as in RFC 3339, in UTC. In text for people, "<" precedes a time that is only an upper
 * bound, and the milliseconds are omitted. The text is empty for a gap. */
enum { EVENT_TIME_BYTES = 32 };
const char *event_time(const struct lockd_news *event, bool for_programs, char ret[EVENT_TIME_BYTES]);

#endif
