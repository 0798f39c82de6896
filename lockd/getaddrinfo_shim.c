/* SPDX-License-Identifier: Apache-2.0 */
/* Overrides getaddrinfo() so that numeric addresses always resolve.
 *
 * nng 1.5.2 resolves numeric addresses like host names, with AI_ADDRCONFIG. On a machine whose only IPv6 address is
 * ::1, that flag makes the lookup of ::1 fail, so a node could not listen there. A function defined in the executable
 * takes precedence over the one in the C library, also for calls from shared libraries such as nng. */
#include <dlfcn.h>
#include <netdb.h>
#include <stddef.h>

typedef int getaddrinfo_fn(const char *, const char *, const struct addrinfo *, struct addrinfo **);

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the C library's names are reserved */
__attribute__((visibility("default"))) int getaddrinfo(const char *host, const char *service,
						       const struct addrinfo *hints, struct addrinfo **ret) {
	getaddrinfo_fn *look_up = (getaddrinfo_fn *)dlsym(RTLD_NEXT, "getaddrinfo");
	struct addrinfo number;

	if (host && hints && hints->ai_flags & AI_ADDRCONFIG) {
		number = *hints;
		number.ai_flags = (hints->ai_flags & ~AI_ADDRCONFIG) | AI_NUMERICHOST;
		if (look_up(host, service, &number, ret) == 0)
			return 0;
	}
	return look_up(host, service, hints, ret);
}
