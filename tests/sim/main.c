/* SPDX-License-Identifier: Apache-2.0 */
/* lockd-sim: runs seeds, in several processes if asked to, and adds up what happened. */
#include "tests/scenarios/runner/scenario.h"
#include "tests/sim/disk/backing.h"
#include "tests/sim/reports/failures.h"
#include "tests/sim/reports/rare_events.h"
#include "tests/sim/sim.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
	JOBS_MAX = 64,
	MEMORY_GIB_MAX = 3,
	EXTRA_MAX = 32,
	PROGRESS_SECONDS = 5,
};

struct options {
	uint64_t first, last;
	uint32_t jobs, seconds;
	bool single, trace, progress, keep_going, overridden, rare_events;
	struct plan_overrides overrides;
	const char *extra[EXTRA_MAX + 1]; /* the options that a replay needs */
	size_t n_extra;
};

/* Shared by the processes: one row each, and who failed first. */
struct shared {
	struct totals totals[JOBS_MAX];
	uint64_t seed[JOBS_MAX]; /* being run */
	char violation[JOBS_MAX][VERDICT_SUMMARY_BYTES];
};

static void usage(FILE *out) {
	fprintf(out,
		"usage: %s [--seeds FROM..TO | --seed N] [OPTION...]\n"
		"       %s --scenario NAME | all | list\n"
		"       %s --switches\n",
		backing_program, backing_program, backing_program);
	fputs("Runs clusters of lockd under virtual time, with faults, and checks their promises after every step.\n"
	      "  --seeds FROM..TO  run these seeds (1..100)\n"
	      "  --seed N          run one seed, and print its last trace lines if it fails\n"
	      "  --jobs N          use so many processes (1)\n"
	      "  --seconds N       virtual seconds with faults; otherwise the seed decides\n"
	      "  --set LIST        override what the seed draws, as in covered,leases,groups=3,rules_every=0\n"
	      "  --switches        list the fault levels and the switches for --set\n"
	      "  --keep-going      continue after a failure, and group the failures by kind\n"
	      "  --rare-events     aim the switches at each rare event, and run the seeds until it occurs\n"
	      "  --trace           with --seed: print every line as it happens\n"
	      "  --progress        every few seconds: seeds done, rate and time left, on standard error\n"
	      "  --scenario NAME   tell the scenarios whose names begin so; list: name them all; all: one line each\n",
	      out);
	backing_usage(out);
	fputs("Exit status: 0 all is well, 1 usage, 2 a safety violation, 3 no progress, 4 a crash, 5 a kind of fault\n"
	      "never struck, 6 a violation could not be replayed.\n",
	      out);
}

static bool parse_number(const char *text, uint64_t max, uint64_t *ret) {
	char *end;
	errno = 0;
	unsigned long long value = strtoull(text, &end, 10);
	if (errno || end == text || *end || value > max)
		return false;
	*ret = value;
	return true;
}

static bool parse_range(const char *text, struct options *options) {
	char first[32];
	const char *dots = strstr(text, "..");
	if (!dots || (size_t)(dots - text) >= sizeof(first))
		return false;
	memcpy(first, text, (size_t)(dots - text));
	first[dots - text] = '\0';
	return parse_number(first, UINT64_MAX - 1, &options->first) &&
	       parse_number(dots + 2, UINT64_MAX - 1, &options->last) && options->first <= options->last;
}

static void list_switches(void) {
	static const char *const kinds[] = {"size", "feature", "fault", "timed fault"};

	puts("Fault levels: calm, covered, unrestricted. Times are in microseconds, unless the name ends in _ms.");
	for (const struct plan_switch *s = switches; s->name; s++)
		printf("%-23s %-12s %3u%%  %s%" PRIu64 "..%" PRIu64 "%s%s\n", s->name, kinds[s->kind], s->percent,
		       s->percent < 100 ? "0 or " : "", s->min, s->max, s->needs ? ", needs " : "",
		       s->needs ? s->needs : "");
}

static bool parse_overrides(const char *list, struct options *options) {
	char *copy = strdup(list), *rest = copy;
	const char *error = NULL;

	options->overridden = true;
	while (rest && !error) {
		char *value = strsep(&rest, ",");
		const char *name = strsep(&value, "=");

		error = plan_override(&options->overrides, name, value);
		if (error)
			fprintf(stderr, "%s: --set %s: %s; see --switches\n", backing_program, name, error);
	}
	free(copy);
	return !error;
}

static bool parse_option(const char *name, const char *value, struct options *options) {
	uint64_t number;
	if (strcmp(name, "--seeds") == 0)
		return parse_range(value, options);
	if (strcmp(name, "--seed") == 0) {
		options->single = parse_number(value, UINT64_MAX - 1, &options->first);
		options->last = options->first;
		return options->single;
	}
	if (strcmp(name, "--jobs") == 0) {
		if (!parse_number(value, JOBS_MAX, &number) || number == 0)
			return false;
		options->jobs = (uint32_t)number;
		return true;
	}
	if (strcmp(name, "--seconds") == 0) {
		if (!parse_number(value, 100000, &number) || number == 0)
			return false;
		options->seconds = (uint32_t)number;
		options->overridden = true;
	} else if (strcmp(name, "--set") == 0 ? !parse_overrides(value, options) : !backing_parse(name, value)) {
		return false;
	}
	if (options->n_extra + 2 > EXTRA_MAX)
		return false;
	options->extra[options->n_extra++] = name;
	options->extra[options->n_extra++] = value;
	return true;
}

static bool parse(int argc, char **argv, struct options *options) {
	*options = (struct options){.first = 1, .last = 100, .jobs = 1};
	for (int i = 1; i < argc; i++) {
		if (strcmp(argv[i], "--trace") == 0) {
			options->trace = true;
		} else if (strcmp(argv[i], "--progress") == 0) {
			options->progress = true;
		} else if (strcmp(argv[i], "--keep-going") == 0) {
			options->keep_going = true;
		} else if (strcmp(argv[i], "--rare-events") == 0) {
			options->rare_events = true;
		} else if (i + 1 == argc || !parse_option(argv[i], argv[i + 1], options)) {
			fprintf(stderr, "%s: %s: unknown option, or its value is missing or wrong\n", backing_program,
				argv[i]);
			return false;
		} else {
			i++;
		}
	}
	return true;
}

static struct plan draw_plan(uint64_t seed, const struct options *options) {
	struct plan plan;

	plan_draw(&plan, seed, &options->overrides);
	if (options->seconds)
		plan.chaos = (sim_usec)options->seconds * 1000000;
	return plan;
}

/* The command line that meets the same violation again, with a trace. */
static void run_replayable(uint64_t seed, const struct options *options, struct totals *totals) {
	struct plan plan = draw_plan(seed, options);
	char seed_text[32];
	char name[] = "lockd-sim", seed_option[] = "--seed";
	char *argv[3 + EXTRA_MAX + 1] = {name, seed_option, seed_text};
	size_t n = 3;

	snprintf(seed_text, sizeof(seed_text), "%" PRIu64, seed);
	for (size_t i = 0; i < options->n_extra; i++)
		argv[n++] = (char *)options->extra[i];
	setenv("LOCKD_SIM_REPLAY", "1", 1);
	sim_run(seed, &plan, argv, totals);
}

static int run_single(const struct options *options) {
	struct totals totals = {0};
	struct plan plan = draw_plan(options->first, options);
	sim_run(options->first, &plan, NULL, &totals);
	if (getenv("LOCKD_SIM_REPLAY")) {
		printf("VIOLATION unsteady: seed %" PRIu64 " failed, and passes when it is run again\n",
		       options->first);
		return VERDICT_UNSTEADY;
	}
	totals_print(&totals);
	plan_print(&plan, stdout);
	printf("seed %" PRIu64 " passes, %.1f virtual seconds\n", options->first, (double)totals.virtual_us / 1e6);
	return VERDICT_OK;
}

/* All events share the range of seeds, so that none repeats the runs of another. */
static int run_rare_events(const struct options *options) {
	struct totals totals = {0};
	uint64_t seed = options->first;

	for (const struct rare_event *event = rare_events; event->name; event++) {
		struct options aimed = *options;
		uint64_t first = seed;

		if (!parse_option("--set", event->switches, &aimed) ||
		    (event->seconds && !parse_option("--seconds", event->seconds, &aimed)))
			return VERDICT_USAGE;
		for (; !rare_event_has_occurred(event, &totals) && seed <= options->last; seed++)
			run_replayable(seed, &aimed, &totals);
		if (!rare_event_has_occurred(event, &totals)) {
			printf("void: no %s in %" PRIu64 " seeds\n", event->name, seed - first);
			return VERDICT_VOID;
		}
		printf("%-28s after %" PRIu64 " more seeds\n", event->name, seed - first);
	}
	return VERDICT_OK;
}

/* Most runs need some ten megabytes. The reference model keeps a copy of a session for each move, so thousands of moves
 * can take 2 GiB. A run that needs more has a bug. */
static void limit_memory(void) {
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
	(void)setrlimit(RLIMIT_AS, &(struct rlimit){(rlim_t)MEMORY_GIB_MAX << 30, (rlim_t)MEMORY_GIB_MAX << 30});
#endif
}

static pid_t start_worker(struct shared *shared, uint32_t job, uint64_t first, const struct options *options) {
	fflush(stdout);
	pid_t pid = fork();
	if (pid < 0) {
		perror("lockd-sim: fork");
		exit(VERDICT_CRASH);
	}
	if (pid > 0)
		return pid;
	limit_memory();
	snprintf(shared->violation[job], VERDICT_SUMMARY_BYTES, "crash: the process has ended without a report");
	if (options->keep_going)
		verdict_summarize_in(shared->violation[job]);
	for (uint64_t seed = first; seed <= options->last; seed += options->jobs) {
		shared->seed[job] = seed;
		run_replayable(seed, options, &shared->totals[job]);
	}
	_exit(VERDICT_OK);
}

static double seconds_of(const struct timespec *begin) {
	struct timespec end;
	clock_gettime(CLOCK_MONOTONIC, &end);
	return (double)(end.tv_sec - begin->tv_sec) + (double)(end.tv_nsec - begin->tv_nsec) / 1e9;
}

static void report_progress(const struct shared *shared, const struct options *options, const struct timespec *begin) {
	uint64_t all = options->last - options->first + 1, done = 0;
	double seconds = seconds_of(begin);
	for (uint32_t job = 0; job < options->jobs; job++)
		done += shared->totals[job].seeds;
	if (done == 0)
		return;
	uint64_t left = (uint64_t)(seconds * (double)(all - done) / (double)done);
	fprintf(stderr,
		"lockd-sim: %" PRIu64 " of %" PRIu64 " seeds, %.1f seeds/s, %" PRIu64 " min %" PRIu64 " s left\n", done,
		all, (double)done / seconds, left / 60, left % 60);
}

static void on_alarm(int number) {
	(void)number;
}

/* The alarm does nothing but interrupt the wait for workers. */
static void start_alarm(void) {
	const struct timeval pace = {.tv_sec = PROGRESS_SECONDS};
	(void)sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm}, NULL);
	(void)setitimer(ITIMER_REAL, &(struct itimerval){pace, pace}, NULL);
}

/* Waits for all. Without --keep-going, the first failure ends the others, so that one violation is reported. */
static int wait_for(struct shared *shared, pid_t *workers, const struct options *options,
		    const struct timespec *begin) {
	struct failures failures = {0};
	int failure = VERDICT_OK;
	uint32_t jobs = options->jobs;
	for (uint32_t left = jobs; left > 0; left--) {
		int status;
		pid_t pid;
		while ((pid = wait(&status)) < 0 && errno == EINTR)
			report_progress(shared, options, begin);
		if (pid < 0)
			return VERDICT_CRASH;
		for (uint32_t job = 0; job < jobs; job++) {
			if (workers[job] != pid)
				continue;
			workers[job] = 0;
			if (status != 0 && options->keep_going) {
				failure = failure ? failure : WIFEXITED(status) ? WEXITSTATUS(status) : VERDICT_CRASH;
				printf("seed %" PRIu64 ": VIOLATION %s\n", shared->seed[job], shared->violation[job]);
				failures_add(&failures, shared->seed[job], shared->violation[job]);
				shared->totals[job].seeds++;
				workers[job] = start_worker(shared, job, shared->seed[job] + jobs, options);
				left++;
			} else if (status != 0 && failure == VERDICT_OK) {
				failure = WIFEXITED(status) ? WEXITSTATUS(status) : VERDICT_CRASH;
				printf("lockd-sim: seed %" PRIu64 " failed\n", shared->seed[job]);
				for (uint32_t other = 0; other < jobs; other++) {
					if (workers[other])
						kill(workers[other], SIGKILL);
				}
			}
		}
	}
	failures_finish(&failures);
	return failure;
}

static int report(const struct shared *shared, const struct options *options, double seconds) {
	struct totals totals = {0};
	for (uint32_t job = 0; job < options->jobs; job++)
		totals_add(&totals, &shared->totals[job]);
	totals_print(&totals);
	printf("%" PRIu64 " seeds, %.2f virtual hours, %.1f s, %.1f seeds/s\n", totals.seeds,
	       (double)totals.virtual_us / 3.6e9, seconds, (double)totals.seeds / seconds);
	const char *zero = options->overridden ? NULL : totals_find_zero(&totals);
	if (!zero)
		zero = backing_find_zero(&totals);
	if (zero) {
		printf("void: no %s in all these seeds\n", zero);
		return VERDICT_VOID;
	}
	return VERDICT_OK;
}

static int run_many(const struct options *options) {
	struct shared *shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pid_t workers[JOBS_MAX];
	struct timespec begin;

	if (shared == MAP_FAILED) {
		perror("lockd-sim: mmap");
		return VERDICT_CRASH;
	}
	clock_gettime(CLOCK_MONOTONIC, &begin);
	for (uint32_t job = 0; job < options->jobs; job++)
		workers[job] = start_worker(shared, job, options->first + job, options);
	if (options->progress)
		start_alarm();
	int failure = wait_for(shared, workers, options, &begin);
	return failure ? failure : report(shared, options, seconds_of(&begin));
}

int main(int argc, char **argv) {
	struct options options;

	if (argc == 2 && strcmp(argv[1], "--help") == 0) {
		usage(stdout);
		return VERDICT_OK;
	}
	if (argc == 2 && strcmp(argv[1], "--switches") == 0) {
		list_switches();
		return VERDICT_OK;
	}
	if (argc == 3 && strcmp(argv[1], "--scenario") == 0)
		return scenario_main(argv[2]);
	if (!parse(argc, argv, &options)) {
		usage(stderr);
		return VERDICT_USAGE;
	}
	verdict_init(options.single && options.trace);
	verdict_set_options(options.extra);
	if (options.rare_events)
		return run_rare_events(&options);
	return options.single ? run_single(&options) : run_many(&options);
}
