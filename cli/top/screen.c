/* SPDX-License-Identifier: Apache-2.0 */
/* The screen shows, from top to bottom: the leader and the totals, one row per node, one row per lock, and the key
 * bindings. A narrow terminal shows fewer columns, and a short one shows fewer nodes. All text from users must be drawn
 * through cells_of(). */
#include "cli/top/screen.h"
#include "cli/base/report.h"
#include "cli/base/tty_foreground.h"
#include "cli/output/partial_list.h"
#include "cli/top/display_text.h"
#include "common/system/clock.h"
#include "common/text/duration.h"
#include "common/views/cluster_summary.h"
#include "common/views/event_name.h"
#include "common/views/holder_process.h"

#include <inttypes.h>
#include <ncurses.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { GOOD = 1, WARNING, BAD, QUIET };

enum { ROWS_MIN = 4, COLUMNS_MIN = 24 };

int screen_begin(void) {
	if (!isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO)) {
		report("top: standard input and output must be a terminal; in scripts, use 'lockctl ls' and 'lockctl "
		       "status'");
		return EXIT_USAGE;
	}
	/* On failure, initscr() would print its own message and exit. */
	if (!newterm(NULL, stdout, stdin) || !tigetstr("cup")) {
		report("top: the terminal '%s' is unknown or lacks cursor addressing; set TERM, for example TERM=xterm",
		       getenv("TERM") ? getenv("TERM") : "");
		return EXIT_USAGE;
	}
	(void)cbreak();
	(void)noecho();
	(void)keypad(stdscr, true);
	(void)set_escdelay(50);
	(void)curs_set(0);
	if (has_colors() && !getenv("NO_COLOR")) {
		(void)start_color();
		(void)use_default_colors();
		(void)init_pair(GOOD, COLOR_GREEN, -1);
		(void)init_pair(WARNING, COLOR_YELLOW, -1);
		(void)init_pair(BAD, COLOR_RED, -1);
		(void)init_pair(QUIET, COLOR_CYAN, -1);
	}
	return 0;
}

void screen_end(void) {
	(void)endwin();
}

static int put_cells(int y, int x, int width, attr_t how, const char *text,
		     size_t (*convert)(const char *, size_t, wchar_t[2 * CELLS_MAX + 1])) {
	wchar_t cells[2 * CELLS_MAX + 1];
	int room = width < COLS - x ? width : COLS - x, used;

	if (room <= 0 || y >= LINES)
		return 0;
	used = (int)convert(text, room < CELLS_MAX ? (size_t)room : CELLS_MAX, cells);
	(void)attron(how);
	(void)mvaddwstr(y, x, cells);
	(void)attroff(how);
	return used;
}

/* Draws untrusted text in at most `width` cells. Returns the number of cells used. */
static int put(int y, int x, int width, attr_t how, const char *text) {
	return put_cells(y, x, width, how, text, cells_of);
}

static void put_name(int y, int x, int width, attr_t how, const char *name) {
	(void)put_cells(y, x, width, how, name, cells_of_name);
}

static void put_right(int y, int x, int width, attr_t how, const char *text) {
	int n = (int)strlen(text); /* the text is ASCII, so each byte takes one cell */

	(void)put(y, x + (n < width ? width - n : 0), width, how, text);
}

static void put_line(int y, attr_t how) {
	(void)attron(how);
	(void)mvhline(y, 0, ' ', COLS);
	(void)attroff(how);
}

/* Formats a number with spaces between thousands: "1 234 567". */
static const char *grouped(uint64_t number, char text[32]) {
	char digits[24];
	int n = snprintf(digits, sizeof digits, "%" PRIu64, number), used = 0;

	for (int i = 0; i < n; i++) {
		if (i > 0 && (n - i) % 3 == 0)
			text[used++] = ' ';
		text[used++] = digits[i];
	}
	text[used] = '\0';
	return text;
}

static void draw_title(const struct model *model) {
	const struct lockd_node_info *leader = model_leader(model);
	const struct cluster_summary *summary = &model->summary;
	char left[128], right[192], a[32], b[32], c[32], d[32];
	attr_t how = A_REVERSE | A_BOLD;
	int n;

	if (!model->nodes && model->nodes_status == LOCKD_OK)
		(void)snprintf(left, sizeof left, " lockd: connecting");
	else if (model->nodes_status)
		(void)snprintf(left, sizeof left, " lockd: %s", lockd_status_text(model->nodes_status));
	else if (!leader)
		(void)snprintf(left, sizeof left, " lockd: NO LEADER");
	else if (summary->n_groups > 1)
		(void)snprintf(left, sizeof left, " lockd: %" PRIu32 " groups", summary->n_groups);
	else
		(void)snprintf(left, sizeof left, " lockd: node %" PRIu32 " leads in term %" PRIu64, leader->node,
			       leader->term);
	if (!leader && (model->nodes || model->nodes_status))
		how |= COLOR_PAIR(BAD);
	put_line(0, how);
	n = put(0, 0, COLS, how, left);
	if (!leader)
		return;
	(void)snprintf(right, sizeof right, "%s grants  %s sessions  %s waiting  %s commits/s ",
		       grouped(summary->locks, a), grouped(summary->sessions, b), grouped(summary->waiting, c),
		       grouped((uint64_t)model->commits_per_s, d));
	if (n + 2 + (int)strlen(right) > COLS)
		(void)snprintf(right, sizeof right, "%s grants  %s sessions  %s waiting ", a, b, c);
	if (n + 2 + (int)strlen(right) <= COLS)
		put_right(0, COLS - (int)strlen(right), (int)strlen(right), how, right);
}

/* Uses at most an eighth of the screen. Returns the next free line. */
static int draw_warnings(int y, const struct warnings *warnings) {
	const size_t n = warnings->n, space = LINES < 8 ? 1 : (size_t)LINES / 8;
	char text[WARNING_BYTES_MAX + 64];

	for (size_t i = 0; i < n && i < space; i++) {
		if (n > space)
			(void)snprintf(text, sizeof text, "warning %zu of %zu: %s", i + 1, n, warnings->texts[i]);
		else
			(void)snprintf(text, sizeof text, "warning: %s", warnings->texts[i]);
		(void)put(y++, 1, COLS - 1, COLOR_PAIR(WARNING), text);
	}
	return y;
}

/* Shows the most serious problem, the warnings, and the leaders of several groups. Returns the next free line. */
static int draw_summary(int y, const struct model *model) {
	const struct cluster_summary *summary = &model->summary;
	char text[32 + LOCKD_GROUPS_MAX * sizeof "  64:4294967295"] = "GROUP:LEADER";

	if (model->nodes_status != LOCKD_OK || LINES < 3 * ROWS_MIN)
		return y;
	if (summary->n_problems > 0)
		(void)put(y++, 1, COLS - 1, COLOR_PAIR(summary->health == CLUSTER_DEGRADED ? WARNING : BAD) | A_BOLD,
			  summary->problems[0].text);
	y = draw_warnings(y, &summary->warnings);
	if (summary->n_groups < 2)
		return y;
	for (uint32_t i = 0; i < summary->n_groups; i++) {
		size_t used = strlen(text);

		(void)snprintf(text + used, sizeof text - used, summary->groups[i].leader ? "  %u:%u" : "  %u:none",
			       i + 1, summary->groups[i].leader);
	}
	(void)put(y++, 1, COLS - 1, A_NORMAL, text);
	return y;
}

/* ---- Nodes ------------------------------------------------------------------------------------------------------ */

static const char *health_of(const struct model *model, const struct lockd_node_info *node, attr_t *ret_how) {
	*ret_how = COLOR_PAIR(node->status || node->disk_full ? BAD : WARNING);
	if (node->status)
		return *node->reason ? node->reason : lockd_status_text(node->status);
	if (node->disk_full)
		return "disk full";
	if (node->restoring)
		return "restoring";
	if (cluster_node_problem(&model->summary, node->node))
		return node->leader == 0 ? "absent" : "behind";
	if (node->leader == 0)
		return "waiting";
	if (!node->fit)
		return "ineligible to lead";
	*ret_how = COLOR_PAIR(GOOD);
	return "ok";
}

static void draw_node(int y, const struct model *model, const struct lockd_node_info *node) {
	const struct lockd_node_info *leader = model_leader(model);
	const struct lockd_peer_info *peer = cluster_find_member(leader, node->node);
	bool leads = leader == node;
	char text[32];
	attr_t how;
	const char *health = health_of(model, node, &how);

	(void)put(y, 1, 1, how | A_BOLD, node->status ? "x" : terminal_is_utf8() ? "●" : "*");
	(void)snprintf(text, sizeof text, "%" PRIu32, node->node);
	put_right(y, 3, 4, leads ? A_BOLD : A_NORMAL, node->node ? text : "-");
	(void)put(y, 9, 13, leads ? A_BOLD : A_NORMAL, node->status ? "unreachable" : node->role);
	if (node->status) {
		(void)put(y, 22, COLS - 23, how, health);
		return;
	}
	if (peer && !leads) {
		(void)snprintf(text, sizeof text, "%" PRIu64,
			       leader->log_last > peer->match ? leader->log_last - peer->match : 0);
		put_right(y, 20, 8, A_NORMAL, text);
		(void)snprintf(text, sizeof text, "%.2fms", (double)peer->rtt_us / 1000);
		put_right(y, 29, 8, A_NORMAL, peer->rtt_us ? text : "-");
	}
	if (COLS < 60)
		return;
	put_right(y, 38, 8, A_NORMAL, duration_describe(node->uptime_ms).text);
	(void)put(y, 48, COLS > 76 ? 24 : COLS - 49, A_NORMAL, node->endpoint);
	if (COLS > 76)
		(void)put(y, 73, COLS - 73, how, health);
}

/* Returns the next free line. */
static int draw_nodes(int y, const struct model *model) {
	int room = (LINES - y) / 3, n = model->nodes ? (int)model->nodes->nodes->n : 0;
	char text[64];

	if (room < 2 || n == 0)
		return y;
	(void)put(y, 3, 25, COLOR_PAIR(QUIET), "NODE  ROLE        BEHIND");
	(void)put(y, 34, 3, COLOR_PAIR(QUIET), "RTT");
	if (COLS >= 60) {
		(void)put(y, 40, 6, COLOR_PAIR(QUIET), "UPTIME");
		(void)put(y, 48, 8, COLOR_PAIR(QUIET), "ADDRESS");
	}
	if (COLS > 76)
		(void)put(y, 73, 6, COLOR_PAIR(QUIET), "HEALTH");
	y++;
	for (int i = 0; i < n; i++) {
		if (i + 1 == room - 1 && n > room - 1) {
			(void)snprintf(text, sizeof text, "and %d more nodes", n - i);
			(void)put(y++, 3, COLS, A_NORMAL, text);
			break;
		}
		draw_node(y++, model, &model->nodes->nodes->nodes[i]);
	}
	return y + 1;
}

/* ---- Leases ----------------------------------------------------------------------------------------------------- */

struct lease_times {
	uint32_t left_ms, ttl_ms;
	bool detached;
};

/* Draws the remaining lease time as a bar and as text. It counts down between replies. The selected row is drawn
 * without colours. */
static void draw_lease(int y, int x, int width, bool chosen, struct lease_times lease, int64_t age_ms) {
	int64_t left = (int64_t)lease.left_ms - age_ms, ttl = lease.ttl_ms;
	attr_t how = A_REVERSE, rest = A_REVERSE;
	int bar = width - 7, full;

	if (lease.left_ms == 0 || ttl <= 0) {
		put_right(y, x, width, chosen ? A_REVERSE : A_NORMAL, lease.detached ? "orphaned" : "-");
		return;
	}
	left = left < 0 ? 0 : left > ttl ? ttl : left;
	if (!chosen) {
		how = COLOR_PAIR(left * 2 > ttl ? GOOD : left * 4 > ttl ? WARNING : BAD);
		rest = COLOR_PAIR(QUIET) | A_DIM;
	}
	full = (int)((left * bar + ttl / 2) / ttl);
	for (int i = 0; i < bar && x + i < COLS; i++)
		(void)put(y, x + i, 1, i < full ? how : rest,
			  i < full             ? (terminal_is_utf8() ? "━" : "#")
			  : terminal_is_utf8() ? "─"
					       : "-");
	put_right(y, x + bar, 7, how, duration_describe((uint64_t)left).text);
}

/* ---- Locks ------------------------------------------------------------------------------------------------------ */

/* Column widths of the lock table. 0: the column does not fit. */
struct columns {
	int name, holder, held, lease, queue;
};

static struct columns columns_for(int width) {
	struct columns columns = {.queue = 7};
	int left = width - 2 - columns.queue;

	if (width >= 60) {
		columns.lease = width >= 90 ? 22 : 15;
		left -= columns.lease + 1;
	}
	if (width >= 72) {
		columns.held = 7;
		left -= columns.held + 1;
	}
	if (width >= 40) {
		columns.holder = left * 2 / 5;
		left -= columns.holder + 1;
	}
	columns.name = left;
	return columns;
}

/* Writes a short description of the lock's holders. */
static void name_holder(const struct row *row, char text[1024]) {
	const struct lock_summary *lock = row->summary;

	if (!lock)
		(void)snprintf(text, 1024, "(free)");
	else if (!lock->held)
		(void)snprintf(text, 1024, "(cooldown)");
	else if (lock->permits > 0)
		(void)snprintf(text, 1024, "%" PRIu64 " of %" PRIu32 " permits", lock->taken, lock->permits);
	else if (lock->grants > 1)
		(void)snprintf(text, 1024, "%s@%s and %" PRIu32 " more", lock->owner, lock->host, lock->grants - 1);
	else if (lock->pid == 0)
		(void)snprintf(text, 1024, "%s@%s (lease)", lock->owner, lock->host);
	else
		(void)snprintf(text, 1024, "%s@%s:%" PRIu32, lock->owner, lock->host, lock->pid);
}

static void draw_lock(int y, const struct model *model, const struct row *row, bool chosen) {
	struct columns columns = columns_for(COLS);
	const struct lock_summary *lock = row->summary;
	int64_t age_ms = clock_ms() - model->locks->at_ms;
	attr_t how = chosen ? A_REVERSE : lock ? A_NORMAL : A_DIM;
	char text[1024];
	int x = 1;

	if (chosen)
		put_line(y, how);
	put_name(y, x, columns.name, how, row->name);
	x += columns.name + 1;
	if (columns.holder) {
		name_holder(row, text);
		(void)put(y, x, columns.holder, how, text);
		x += columns.holder + 1;
	}
	if (columns.held) {
		*text = '>';
		duration_format(row->time_ms + (lock && lock->held ? (uint64_t)age_ms : 0), text + 1, sizeof text - 1);
		put_right(y, x, columns.held, how, lock ? text + !lock->held_is_minimum : "-");
		x += columns.held + 1;
	}
	if (columns.lease) {
		if (lock && lock->held)
			draw_lease(y, x + 1, columns.lease - 1, chosen,
				   (struct lease_times){row->lease_ms, lock->ttl_ms, lock->detached}, age_ms);
		x += columns.lease + 1;
	}
	(void)snprintf(text, sizeof text, "%" PRIu64, lock ? lock->waiting : 0);
	put_right(y, x, columns.queue - 1, lock && lock->waiting > 0 ? how | A_BOLD : how, text);
}

static void draw_locks_header(int y, const struct model *model) {
	struct columns columns = columns_for(COLS);
	attr_t how = COLOR_PAIR(QUIET);
	char text[64];
	int x = 1;

	(void)snprintf(text, sizeof text, *model->search ? "LOCK (%zu of %zu)" : "LOCK", model->ranking.n_shown,
		       model->ranking.locks.n);
	(void)put(y, x, columns.name, model->order == BY_NAME ? how | A_BOLD | A_UNDERLINE : how, text);
	x += columns.name + 1;
	if (columns.holder) {
		(void)put(y, x, columns.holder, how, "HOLDER");
		x += columns.holder + 1;
	}
	if (columns.held) {
		put_right(y, x, columns.held, model->order == BY_HELD ? how | A_BOLD | A_UNDERLINE : how, "HELD");
		x += columns.held + 1;
	}
	if (columns.lease) {
		(void)put(y, x + 1, columns.lease, model->order == BY_LEASE ? how | A_BOLD | A_UNDERLINE : how,
			  "LEASE");
		x += columns.lease + 1;
	}
	put_right(y, x, columns.queue - 1, model->order == BY_HEAT ? how | A_BOLD | A_UNDERLINE : how, "QUEUE");
}

static void draw_locks(int y, struct model *model) {
	int room = LINES - 1 - (y + 1);
	char text[128], age[32];

	if (!model->locks) {
		(void)put(y, 1, COLS, A_NORMAL,
			  model->locks_status ? lockd_status_text(model->locks_status) : "loading locks");
		return;
	}
	if (model->locks_status && room > 1) {
		duration_format((uint64_t)(clock_ms() - model->locks->at_ms), age, sizeof age);
		(void)snprintf(text, sizeof text, "as of %s ago: %s", age, lockd_status_text(model->locks_status));
		(void)put(y++, 1, COLS - 1, COLOR_PAIR(BAD) | A_BOLD, text);
		room--;
	}
	if (model->locks->missing) {
		char warning[PARTIAL_TEXT_BYTES];

		(void)put(y++, 1, COLS - 1, COLOR_PAIR(BAD) | A_BOLD, partial_describe(model->locks->missing, warning));
		room--;
	}
	draw_locks_header(y++, model);
	model->page = room > 0 ? (size_t)room : 1;
	if (model->place < model->first)
		model->first = model->place;
	if (model->place >= model->first + model->page)
		model->first = model->place - model->page + 1;
	for (size_t i = model->first; i < model->ranking.n_shown && i < model->first + model->page; i++)
		draw_lock(y++, model, &model->ranking.locks.rows[model->ranking.shown[i]], i == model->place);
	if (model->ranking.n_shown == 0)
		(void)put(y, 1, COLS, A_NORMAL, *model->search ? "no matching lock or holder" : "no lock is held");
}

/* ---- One lock --------------------------------------------------------------------------------------------------- */

static int draw_people(int y, const struct lockd_view *view, int64_t age_ms) {
	int lease = COLS >= 60 ? 17 : 0;
	char text[2048], number[32];

	(void)put(y++, 1, COLS, COLOR_PAIR(QUIET), "HELD BY");
	for (size_t i = 0; i < view->n_holders && y < LINES - 1; i++) {
		const struct lockd_person *holder = view->holders[i];

		(void)put(y, 3, COLS - 4 - lease, A_BOLD, holder_process(holder).full);
		if (lease)
			draw_lease(y, COLS - lease, lease - 1, false,
				   (struct lease_times){holder->lease_ms, holder->ttl_ms, holder->detached != 0},
				   age_ms);
		y++;
		for (size_t j = 0; j < view->holders[i]->n_waits_for && y < LINES - 1; j++) {
			(void)put(y, 5, 12, COLOR_PAIR(WARNING), "waiting for ");
			put_name(y++, 17, COLS - 17, COLOR_PAIR(WARNING), view->holders[i]->waits_for[j]);
		}
	}
	if (view->n_holders == 0)
		(void)put(y++, 3, COLS, A_NORMAL, "no holder (in cooldown)");
	(void)snprintf(text, sizeof text, "QUEUE (%" PRIu64 ")", view->waiting);
	(void)put(y++, 1, COLS, COLOR_PAIR(QUIET), text);
	for (size_t i = 0; i < view->n_waiters && y < LINES - 1; i++) {
		/* The history gets the lower half. */
		if (y > LINES / 2 && i + 1 < view->n_waiters) {
			(void)snprintf(text, sizeof text, "and %" PRIu64 " more", view->waiting - i);
			(void)put(y++, 5, COLS, A_NORMAL, text);
			break;
		}
		(void)snprintf(number, sizeof number, "%zu.", i + 1);
		put_right(y, 1, 4, A_NORMAL, number);
		(void)put(y++, 6, COLS - 6, A_NORMAL, holder_process(view->waiters[i]).full);
	}
	return y;
}

static attr_t color_of_event(int kind) {
	switch (kind) {
	case LOCKD_NEWS_GRANTED: return COLOR_PAIR(GOOD);
	case LOCKD_NEWS_RELEASED: return A_NORMAL;
	case LOCKD_NEWS_LOST:
	case LOCKD_NEWS_BROKEN: return COLOR_PAIR(BAD);
	default: return COLOR_PAIR(WARNING);
	}
}

static void draw_history(int y, const struct lockd_history *history, int64_t age_ms) {
	char text[2048];

	(void)put(y++, 1, COLS, COLOR_PAIR(QUIET),
		  history->incomplete ? "HISTORY (older events may be missing)" : "HISTORY");
	for (size_t i = 0; i < history->n && y < LINES - 1; i++) {
		const struct lockd_news *news = history->news[i];

		*text = '>';
		duration_format(news->age_ms + (uint64_t)age_ms, text + 1, sizeof text - 1);
		put_right(y, 1, 8, A_NORMAL, news->age_is_minimum ? text : text + 1);
		(void)put(y, 10, 5, A_NORMAL, "ago");
		(void)put(y, 15, COLS - 15, color_of_event(news->kind), event_kind_term(news->kind));
		if (*news->owner) {
			(void)snprintf(text, sizeof text, "%s%s%s, token %" PRIu64, news->cause,
				       *news->cause ? ": " : "", holder_process(HOLDER_OF(news)).full, news->token);
			(void)put(y, 25, COLS - 25, A_NORMAL, text);
		}
		y++;
	}
}

static void draw_inside(int y, const struct model *model) {
	const struct lockd_view *view;
	char text[128], held[32];
	int64_t age_ms;

	put_name(y, 1, COLS - 1, A_BOLD, model->chosen);
	y++;
	if (!model->lock || strcmp(model->lock->name, model->chosen) != 0) {
		(void)put(y, 1, COLS, A_NORMAL, "loading details");
		return;
	}
	age_ms = clock_ms() - model->lock->at_ms;
	view = model->lock->views && model->lock->views->n > 0 ? model->lock->views->views[0] : NULL;
	if (view) {
		duration_format(view->held_ms + (uint64_t)age_ms, held, sizeof held);
		if (view->n_holders > 0)
			(void)snprintf(text, sizeof text, "%s for %s%s, token %" PRIu64 "%s",
				       view->shared ? "shared" : "held", duration_qualifier(view->held_is_minimum),
				       held, view->token, view->recalled ? ", recalled" : "");
		else
			(void)snprintf(text, sizeof text, "in cooldown");
		(void)put(y++, 1, COLS - 1, A_NORMAL, text);
		if (*view->value && y < LINES - 1) {
			(void)put(y, 1, 7, COLOR_PAIR(QUIET), "value");
			(void)put(y++, 8, COLS - 8, A_NORMAL, view->value);
		}
		y = draw_people(y + 1, view, age_ms) + 1;
	} else {
		(void)put(y, 1, COLS - 1, A_NORMAL, "free");
		y += 2;
	}
	if (model->lock->history && y < LINES - 2)
		draw_history(y, model->lock->history, age_ms);
}

/* ---- Whole screen ----------------------------------------------------------------------------------------------- */

static void draw_keys(const struct model *model) {
	static const char *const orders[] = {
		[BY_HEAT] = "hottest", [BY_HELD] = "longest held", [BY_LEASE] = "shortest lease", [BY_NAME] = "name"};
	char text[256];

	if (model->searching) {
		(void)snprintf(text, sizeof text, " search: %s_", model->search);
	} else if (model->inside) {
		(void)snprintf(text, sizeof text, " Esc back  q quit");
	} else {
		(void)snprintf(text, sizeof text, " q quit  Enter details  / search%s%s  s sort: %s",
			       *model->search ? ": " : "", model->search, orders[model->order]);
	}
	put_line(LINES - 1, A_REVERSE);
	(void)put(LINES - 1, 0, COLS, A_REVERSE, text);
}

void screen_draw(struct model *model) {
	int y = 1;

	(void)erase();
	if (LINES < ROWS_MIN || COLS < COLUMNS_MIN) {
		(void)put(0, 0, COLS, A_NORMAL, "too small");
		(void)refresh();
		return;
	}
	draw_title(model);
	if (model->inside) {
		draw_inside(y, model);
	} else {
		y = draw_nodes(draw_summary(y, model), model);
		draw_locks(y, model);
	}
	draw_keys(model);
	(void)refresh();
}
