/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/base/workers.h"
#include "api/share.h"
#include "gateways/http/base/limits.h"
#include "gateways/http/base/usage.h"

#include <bsd/sys/queue.h>
#include <pthread.h>
#include <stdlib.h>

struct job {
	STAILQ_ENTRY(job) next;
	struct user *user; /* counted reference */
	void (*work)(void *arg);
	void *arg;
};

struct workers {
	pthread_mutex_t mutex; /* protects all members */
	pthread_cond_t changed;
	STAILQ_HEAD(, job) queue;
	unsigned n_jobs; /* queued or running */
	bool stopping;
	unsigned n_running, n_threads, threads_max;
	pthread_t threads[];
};

/* Returns the first job that may start, or NULL. */
static struct job *next_job(const struct workers *workers) {
	struct job *job;

	STAILQ_FOREACH (job, &workers->queue, next)
		if (share_admits(workers->threads_max, workers->n_running, job->user->used[USAGE_WORKERS], 1))
			break;
	return job;
}

static void *run(void *user) {
	struct workers *workers = user;

	(void)pthread_mutex_lock(&workers->mutex);
	while (!workers->stopping || !STAILQ_EMPTY(&workers->queue)) {
		struct job *job = next_job(workers);

		if (!job) {
			(void)pthread_cond_wait(&workers->changed, &workers->mutex);
			continue;
		}
		STAILQ_REMOVE(&workers->queue, job, job, next);
		workers->n_running++;
		limit_add(&gateway_limits[USAGE_WORKERS], job->user);
		if (next_job(workers))
			(void)pthread_cond_signal(&workers->changed);
		(void)pthread_mutex_unlock(&workers->mutex);
		job->work(job->arg);
		(void)pthread_mutex_lock(&workers->mutex);
		limit_release(&gateway_limits[USAGE_WORKERS], job->user);
		user_unref(job->user);
		free(job);
		workers->n_running--;
		workers->n_jobs--;
	}
	(void)pthread_cond_broadcast(&workers->changed); /* other threads may wait for the queue to become empty */
	(void)pthread_mutex_unlock(&workers->mutex);
	return NULL;
}

struct workers *workers_new(unsigned threads_max) {
	struct workers *workers = calloc(1, sizeof *workers + share_capacity(threads_max) * sizeof *workers->threads);

	if (!workers)
		return NULL;
	(void)pthread_mutex_init(&workers->mutex, NULL);
	(void)pthread_cond_init(&workers->changed, NULL);
	STAILQ_INIT(&workers->queue);
	workers->threads_max = threads_max;
	return workers;
}

void workers_free(struct workers *workers) {
	if (!workers)
		return;
	(void)pthread_mutex_lock(&workers->mutex);
	workers->stopping = true;
	(void)pthread_cond_broadcast(&workers->changed);
	(void)pthread_mutex_unlock(&workers->mutex);
	for (unsigned i = 0; i < workers->n_threads; i++)
		(void)pthread_join(workers->threads[i], NULL);
	(void)pthread_cond_destroy(&workers->changed);
	(void)pthread_mutex_destroy(&workers->mutex);
	free(workers);
}

static void add_thread(struct workers *workers) {
	pthread_attr_t attributes;

	(void)pthread_attr_init(&attributes);
	(void)pthread_attr_setstacksize(&attributes, WEB_STACK_BYTES);
	if (pthread_create(&workers->threads[workers->n_threads], &attributes, run, workers) == 0)
		workers->n_threads++;
	(void)pthread_attr_destroy(&attributes);
}

bool workers_submit(struct workers *workers, struct user *user, void (*work)(void *arg), void *arg) {
	struct job *job = malloc(sizeof *job);
	bool queued;

	if (!job)
		return false;
	*job = (struct job){.work = work, .arg = arg};
	(void)pthread_mutex_lock(&workers->mutex);
	if (workers->n_jobs >= workers->n_threads && workers->n_threads < share_capacity(workers->threads_max))
		add_thread(workers);
	queued = workers->n_threads > 0;
	if (queued) {
		job->user = user_ref(user);
		STAILQ_INSERT_TAIL(&workers->queue, job, next);
		workers->n_jobs++;
		(void)pthread_cond_signal(&workers->changed);
	}
	(void)pthread_mutex_unlock(&workers->mutex);
	if (!queued)
		free(job);
	return queued;
}
