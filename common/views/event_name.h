/* SPDX-License-Identifier: Apache-2.0 */
/* Names of lock events, as printed by lockctl and lockd-web. */
#ifndef COMMON_VIEWS_EVENT_NAME_H
#define COMMON_VIEWS_EVENT_NAME_H

/* The value that programs compare. `kind` is an enum lockd_news_kind. Returns a static string. */
const char *event_kind_name(int kind);
/* The same in the terms of the manual, for tables. */
const char *event_kind_term(int kind);

#endif
