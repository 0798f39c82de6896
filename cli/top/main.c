/* SPDX-License-Identifier: Apache-2.0 */
/* lockctl-top implements `lockctl top`. It is a separate program, so that other subcommands do not load ncurses. */
#include "cli/args/arguments.h"
#include "cli/args/connection.h"
#include "cli/base/report.h"
#include "cli/top/screen.h"

#include <locale.h>
#include <malloc.h>
#include <ncurses.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum {
	REDRAW_MS = 200, /* lease countdowns advance between replies */
	KEY_ESCAPE = 27,
	KEY_RETURN = '\r',
	KEY_DELETE = 127,
};

static volatile sig_atomic_t ended; /* set by the signal handler */

static void on_signal(int signal) {
	ended = signal;
}

struct top {
	struct model model;
	struct poller nodes, locks, lock;
};

/* Input arrives byte by byte, so a backspace must remove all bytes of the last UTF-8 character. */
static void type_search(struct model *model, int key) {
	size_t n = strlen(model->search);

	if (key == KEY_BACKSPACE || key == KEY_DELETE || key == '\b') {
		while (n > 0 && ((unsigned char)model->search[--n] & 0xc0) == 0x80)
			;
		model->search[n] = '\0';
	} else if (key >= ' ' && key < 256 && n < SEARCH_BYTES_MAX) {
		model->search[n] = (char)key;
		model->search[n + 1] = '\0';
	} else if (key == KEY_ESCAPE) {
		*model->search = '\0';
	}
	if (key == KEY_ESCAPE || key == KEY_RETURN || key == '\n' || key == KEY_ENTER)
		model->searching = false;
	model->place = model->first = 0;
	model_arrange(model);
}

static void look_into(struct top *top, bool inside) {
	if (inside && !*top->model.chosen)
		return;
	top->model.inside = inside;
	poller_turn_to(&top->lock, inside ? top->model.chosen : "");
	if (!inside)
		model_arrange(&top->model);
}

/* Handles a key. Returns false if the user quits. */
static bool press(struct top *top, int key) {
	struct model *model = &top->model;

	if (model->searching) {
		type_search(model, key);
		return true;
	}
	if (key == 'q')
		return false;
	if (model->inside) {
		if (key == KEY_ESCAPE || key == KEY_LEFT || key == KEY_BACKSPACE || key == KEY_DELETE)
			look_into(top, false);
		return true;
	}
	switch (key) {
	case KEY_UP:
	case 'k': model_move(model, -1); break;
	case KEY_DOWN:
	case 'j': model_move(model, 1); break;
	case KEY_PPAGE: model_move(model, -(long)model->page); break;
	case KEY_NPAGE:
	case ' ': model_move(model, (long)model->page); break;
	case KEY_HOME: model_move(model, -(long)model->ranking.n_shown); break;
	case KEY_END: model_move(model, (long)model->ranking.n_shown); break;
	case 's':
		model->order = (model->order + 1) % N_RANKING_ORDERS;
		model_arrange(model);
		break;
	case '/': model->searching = true; break;
	case KEY_ESCAPE: type_search(model, key); break;
	case KEY_RIGHT:
	case KEY_RETURN:
	case KEY_ENTER:
	case '\n': look_into(top, true); break;
	default: break; /* includes KEY_RESIZE: the next redraw uses the new size */
	}
	return true;
}

static void take_answers(struct top *top) {
	struct answer *answer;

	if ((answer = poller_take(&top->nodes)))
		model_take_nodes(&top->model, answer);
	if ((answer = poller_take(&top->locks)))
		model_take_locks(&top->model, answer);
	if ((answer = poller_take(&top->lock)))
		model_take_lock(&top->model, answer);
}

/* Returns when the user quits (OK) or is_shut_out() holds (UNREACHABLE). */
static enum lockd_status watch(struct top *top, struct lockd_client *client) {
	int key = ERR;

	timeout(REDRAW_MS);
	do {
		/* New replies are taken only when no key is pending. */
		if (key == ERR) {
			if (is_shut_out(client))
				return LOCKD_UNREACHABLE;
			take_answers(top);
			screen_draw(&top->model);
		}
		key = getch();
		if (key != ERR && !press(top, key))
			break;
		if (key != ERR)
			screen_draw(&top->model);
	} while (!ended);
	return LOCKD_OK;
}

/* Ends the screen before it reports an error. */
static int run(struct lockd_client *client, const struct arguments *arguments) {
	static struct top top; /* the pollers run until the process exits */
	enum lockd_status status;
	int r = poller_begin(&top.nodes, POLLER_NODES, client, arguments->timeout_ms, NULL);

	if (r == 0)
		r = poller_begin(&top.locks, POLLER_LOCKS, client, arguments->timeout_ms, arguments->operands[0]);
	if (r == 0)
		r = poller_begin(&top.lock, POLLER_LOCK, client, arguments->timeout_ms, NULL);
	if (r) {
		screen_end();
		return report_resource_error("start a thread to poll the cluster", r);
	}
	status = watch(&top, client);
	screen_end();
	return status ? report_status(client, "top", status) : 0;
}

int main(int argc, char **argv) {
	struct sigaction action = {.sa_handler = on_signal};
	struct arguments arguments;
	struct lockd_client *client;
	int r;

	(void)setlocale(LC_ALL, "");
#ifdef M_MMAP_THRESHOLD
	/* By default, glibc raises this threshold and then keeps the memory of earlier lock lists. */
	(void)mallopt(M_MMAP_THRESHOLD, 128 * 1024);
#endif
	r = arguments_parse(argc, argv, &arguments);
	if (r)
		return r;
	if (!arguments.verb || strcmp(arguments.verb->name, "top") != 0) {
		report("do not run this helper program directly; use 'lockctl top'");
		return EXIT_USAGE;
	}
	for (size_t i = 0; i < 3; i++)
		(void)sigaction((const int[]){SIGINT, SIGTERM, SIGHUP}[i], &action, NULL);
	r = connection_open(&arguments, &client);
	if (r)
		return r;
	r = screen_begin();
	if (r == 0)
		r = run(client, &arguments);
	/* Skip lockd_close(), which would wait for queries that no leader answers. There are no locks to release. */
	_exit(r);
}
