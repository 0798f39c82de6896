/* SPDX-License-Identifier: Apache-2.0 */
/* nng 1.5.2 has numbers looked up like names, with AI_ADDRCONFIG: on a machine whose only IPv6 address is ::1 that is no
 * address to it, and no node can listen there. A program's own functions come before those of the C library, also for
 * the libraries that it uses: here a number is an address wherever it is asked for. */
#include <dlfcn.h>
#include <netdb.h>
#include <stddef.h>

typedef int getaddrinfo_fn(const char *, const char *, const struct addrinfo *, struct addrinfo **);

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): theirs are reserved */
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
