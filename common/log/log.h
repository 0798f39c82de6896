/* SPDX-License-Identifier: Apache-2.0 */
/* Log lines on stderr: a few words, then key=value pairs. Under journald each line begins with its priority, "<6>", and
 * journald adds the time. Each line is one write(), so lines of several threads do not mix. Steady state logs nothing.
 */
#ifndef LOCKD_IO_LOG_H
#define LOCKD_IO_LOG_H

#include <stdbool.h>
#include <stddef.h>

/* The numbers of syslog(3), which journald reads. */
enum log_level { LOG_LEVEL_ERROR = 3, LOG_LEVEL_WARNING = 4, LOG_LEVEL_INFO = 6, LOG_LEVEL_DEBUG = 7 };

enum log_format {
	LOG_FORMAT_TEXT,  /* time, level and line; under journald the same as PLAIN */
	LOG_FORMAT_PLAIN, /* only the line */
	LOG_FORMAT_JSON,  /* one object per line: log_json.h */
};

/* Before other threads exist. Lines above `level` are dropped. The prefix is written if stderr is the journal's stream
 * ($JOURNAL_STREAM names its device and inode). */
void log_init(enum log_level level);
/* Before other threads exist. The default is LOG_FORMAT_TEXT. */
void log_set_format(enum log_format format);
/* Accepts "text", "plain" and "json". */
bool log_format_parse(const char *text, enum log_format *ret);

/* From here on, a log that is not read cannot block the process: lines go through log_queue.h. Call once, before other
 * threads exist. Returns 0 or a negative errno value. */
int log_start_queue(void);

/* Any thread, any time. */
void log_set_level(enum log_level level);
const char *log_level_name(enum log_level level);

/* "error", "warning", "info" or "debug" → *ret; false: none of them. */
bool log_level_parse(const char *text, enum log_level *ret);

/* Waits briefly until the line is written, so that it survives a crash. Debug lines are only queued. */
void log_line(enum log_level level, const char *format, ...) __attribute__((format(printf, 2, 3)));
#define log_error(...) log_line(LOG_LEVEL_ERROR, __VA_ARGS__)
#define log_warning(...) log_line(LOG_LEVEL_WARNING, __VA_ARGS__)
#define log_info(...) log_line(LOG_LEVEL_INFO, __VA_ARGS__)
#define log_debug(...) log_line(LOG_LEVEL_DEBUG, __VA_ARGS__)

/* Nodes and gateways log this when they wake up at least LOG_PAUSE_MS later than they had planned. */
#define LOG_PAUSE_FORMAT "this process was paused or starved: paused_ms=%lld"
enum { LOG_PAUSE_MS = 250 };

/* Queues an event of the node at the level info. Call log_queue_wait() after the last one. */
void log_event(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* A rule has asked for such a line, so it is written at every level. */
bool log_is_grant_record(const char *line);

/* Text of a stranger, fit to stand between quotes in a line: control characters, quotes and bytes above ASCII become
 * '?', what does not fit is cut. Returns `out`. */
const char *log_clean(const void *text, size_t n, char *out, size_t out_bytes);

#endif
