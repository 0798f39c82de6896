/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/base/workers.h"
#include "gateways/http/base/limits.h"

#include <bsd/sys/queue.h>
#include <pthread.h>
#include <stdlib.h>

struct job {
	STAILQ_ENTRY(job) next;
	void (*work)(void *user);
	void *user;
};

struct workers {
	pthread_mutex_t mutex; /* protects all members */
	pthread_cond_t changed;
	STAILQ_HEAD(, job) queue;
	unsigned n_jobs; /* queued or running */
	bool stopping;
	unsigned n_threads, threads_max;
	pthread_t threads[];
};

static void *run(void *user) {
	struct workers *workers = user;

	(void)pthread_mutex_lock(&workers->mutex);
	while (!workers->stopping || !STAILQ_EMPTY(&workers->queue)) {
		struct job *job = STAILQ_FIRST(&workers->queue);

		if (!job) {
			(void)pthread_cond_wait(&workers->changed, &workers->mutex);
			continue;
		}
		STAILQ_REMOVE_HEAD(&workers->queue, next);
		(void)pthread_mutex_unlock(&workers->mutex);
		job->work(job->user);
		free(job);
		(void)pthread_mutex_lock(&workers->mutex);
		workers->n_jobs--;
	}
	(void)pthread_mutex_unlock(&workers->mutex);
	return NULL;
}

struct workers *workers_new(unsigned threads_max) {
	struct workers *workers = calloc(1, sizeof *workers + threads_max * sizeof *workers->threads);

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

bool workers_submit(struct workers *workers, void (*work)(void *user), void *user) {
	struct job *job = malloc(sizeof *job);
	bool queued;

	if (!job)
		return false;
	*job = (struct job){.work = work, .user = user};
	(void)pthread_mutex_lock(&workers->mutex);
	if (workers->n_jobs >= workers->n_threads && workers->n_threads < workers->threads_max)
		add_thread(workers);
	queued = workers->n_threads > 0;
	if (queued) {
		STAILQ_INSERT_TAIL(&workers->queue, job, next);
		workers->n_jobs++;
		(void)pthread_cond_signal(&workers->changed);
	}
	(void)pthread_mutex_unlock(&workers->mutex);
	if (!queued)
		free(job);
	return queued;
}
