/* SPDX-License-Identifier: Apache-2.0 */
#include "log.h"

#include "api/log_quote.h"
#include "log_json.h"
#include "log_queue.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { LINE_BYTES_MAX = 4095, TIME_BYTES_MAX = 40 }; /* with the terminator */

static struct {
	_Atomic enum log_level level;
	enum log_format format;
	bool journal;
} log_state = {.level = LOG_LEVEL_INFO};

/* $JOURNAL_STREAM alone does not tell: it is inherited by children whose stderr goes elsewhere. */
static bool stderr_is_journal(void) {
	const char *stream = getenv("JOURNAL_STREAM");
	unsigned long long device, inode;
	struct stat st;

	if (!stream || sscanf(stream, "%llu:%llu", &device, &inode) != 2 || fstat(STDERR_FILENO, &st) < 0)
		return false;
	return st.st_dev == device && st.st_ino == inode;
}

void log_init(enum log_level level) {
	log_set_level(level);
	log_state.journal = stderr_is_journal();
}

void log_set_format(enum log_format format) {
	log_state.format = format;
}

bool log_format_parse(const char *text, enum log_format *ret) {
	static const char *const formats[] = {
		[LOG_FORMAT_TEXT] = "text", [LOG_FORMAT_PLAIN] = "plain", [LOG_FORMAT_JSON] = "json"};

	for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
		if (strcmp(text, formats[i]) == 0) {
			*ret = (enum log_format)i;
			return true;
		}
	}
	return false;
}

void log_set_level(enum log_level level) {
	atomic_store_explicit(&log_state.level, level, memory_order_relaxed);
}

static const struct {
	const char *name;
	enum log_level level;
} names[] = {{"error", LOG_LEVEL_ERROR},
	     {"warning", LOG_LEVEL_WARNING},
	     {"info", LOG_LEVEL_INFO},
	     {"debug", LOG_LEVEL_DEBUG}};

const char *log_level_name(enum log_level level) {
	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		if (names[i].level == level)
			return names[i].name;
	}
	return "";
}

bool log_level_parse(const char *text, enum log_level *ret) {
	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		if (strcmp(text, names[i].name) == 0) {
			*ret = names[i].level;
			return true;
		}
	}
	return false;
}

/* RFC 3339 in UTC, with milliseconds. */
static const char *format_time(char text[TIME_BYTES_MAX]) {
	struct timespec now;
	struct tm parts;
	size_t n;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	n = strftime(text, TIME_BYTES_MAX, "%Y-%m-%dT%H:%M:%S", gmtime_r(&now.tv_sec, &parts));
	(void)snprintf(text + n, TIME_BYTES_MAX - n, ".%03dZ", (int)(now.tv_nsec / 1000000));
	return text;
}

/* `size` must allow for the growth of the line in JSON. */
static size_t format_line(enum log_level level, const char *line, char *out, size_t size) {
	char time[TIME_BYTES_MAX];
	size_t n = log_state.journal ? (size_t)snprintf(out, size, "<%d>", (int)level) : 0;

	if (log_state.format == LOG_FORMAT_JSON)
		n += log_json_format(format_time(time), log_level_name(level), line, out + n);
	else if (log_state.format == LOG_FORMAT_TEXT && !log_state.journal)
		n += (size_t)snprintf(out, size, "%s %s %s", format_time(time), log_level_name(level), line);
	else
		n += (size_t)snprintf(out + n, size - n, "%s", line);
	n = log_escape(out, n);
	out[n++] = '\n';
	return n;
}

static size_t format_notice(const struct log_drops *drops, char out[LOG_QUEUE_NOTICE_BYTES_MAX]) {
	char line[(LOG_QUEUE_NOTICE_BYTES_MAX - LOG_JSON_OVERHEAD) / LOG_JSON_GROWTH];

	(void)snprintf(line, sizeof line,
		       "log lines were dropped, because standard error was blocked or failed: lines=%" PRIu64
		       " audit_records=%" PRIu64,
		       drops->lines, drops->audit_records);
	return format_line(LOG_LEVEL_WARNING, line, out, LOG_QUEUE_NOTICE_BYTES_MAX);
}

int log_start_queue(void) {
	return log_queue_start(format_notice);
}

bool log_is_grant_record(const char *line) {
	return strncmp(line, "event=grant", strlen("event=grant")) == 0;
}

static enum log_class class_of(enum log_level level, const char *line) {
	if (strncmp(line, "event=audit ", strlen("event=audit ")) == 0 || log_is_grant_record(line))
		return LOG_CLASS_AUDIT;
	return level == LOG_LEVEL_ERROR ? LOG_CLASS_ERROR : LOG_CLASS_ORDINARY;
}

/* Returns false if the level is disabled. */
__attribute__((format(printf, 2, 0))) static bool put_line(enum log_level level, const char *format, va_list args) {
	char line[LINE_BYTES_MAX], out[LOG_JSON_GROWTH * LINE_BYTES_MAX + LOG_JSON_OVERHEAD];
	const bool is_enabled = level <= atomic_load_explicit(&log_state.level, memory_order_relaxed);

	if ((!is_enabled && level != LOG_LEVEL_INFO) || vsnprintf(line, sizeof line, format, args) < 0 ||
	    !(is_enabled || log_is_grant_record(line)))
		return false;
	log_queue_put(class_of(level, line), out, format_line(level, line, out, sizeof out));
	return true;
}

void log_line(enum log_level level, const char *format, ...) {
	va_list args;

	va_start(args, format);
	if (put_line(level, format, args) && level != LOG_LEVEL_DEBUG)
		log_queue_wait();
	va_end(args);
}

void log_event(const char *format, ...) {
	va_list args;

	va_start(args, format);
	(void)put_line(LOG_LEVEL_INFO, format, args);
	va_end(args);
}

const char *log_clean(const void *text, size_t n, char *out, size_t out_bytes) {
	const unsigned char *in = text;
	size_t i;

	for (i = 0; i < n && i + 1 < out_bytes; i++)
		out[i] = in[i] < 0x20 || in[i] >= 0x7f || in[i] == '"' || in[i] == '\\' ? '?' : (char)in[i];
	out[i] = '\0';
	return out;
}
