/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_resolver.h"

#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <string.h>

typedef int getaddrinfo_fn(const char *, const char *, const struct addrinfo *, struct addrinfo **);

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t released = PTHREAD_COND_INITIALIZER;
static bool held = true;
static unsigned asked;
static const char *_Atomic dynamic;

static void wait_for_release(void) {
	pthread_mutex_lock(&lock);
	asked++;
	while (held)
		pthread_cond_wait(&released, &lock);
	pthread_mutex_unlock(&lock);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): theirs are reserved */
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **ret) {
	getaddrinfo_fn *real = (getaddrinfo_fn *)dlsym(RTLD_NEXT, "getaddrinfo");
	int r;

	if (!host || hints->ai_flags & AI_NUMERICHOST || strpbrk(host, ".:"))
		return real(host, service, hints, ret);
	if (strcmp(host, "both") == 0 || strcmp(host, "pair") == 0) {
		r = real(strcmp(host, "both") == 0 ? "::1" : "127.0.0.2", service, hints, ret);
		return r == 0 ? real("127.0.0.1", service, hints, &(*ret)->ai_next) : r;
	}
	if (strncmp(host, "dynamic", strlen("dynamic")) == 0) {
		host = dynamic;
		if (!host)
			return EAI_AGAIN;
		if (strcmp(host, "stuck") != 0)
			return real(host, service, hints, ret);
	}
	if (strncmp(host, "stuck", strlen("stuck")) != 0)
		return EAI_NONAME;
	wait_for_release();
	return real("127.0.0.1", service, hints, ret);
}

unsigned fake_resolver_asked(void) {
	unsigned n;

	pthread_mutex_lock(&lock);
	n = asked;
	pthread_mutex_unlock(&lock);
	return n;
}

void fake_resolver_set(const char *number) {
	dynamic = number;
}

void fake_resolver_hold(void) {
	pthread_mutex_lock(&lock);
	held = true;
	asked = 0;
	pthread_mutex_unlock(&lock);
}

void fake_resolver_release(void) {
	pthread_mutex_lock(&lock);
	held = false;
	pthread_cond_broadcast(&released);
	pthread_mutex_unlock(&lock);
}
