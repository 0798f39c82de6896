/* SPDX-License-Identifier: Apache-2.0 */
/* lockd-redis: a stateless gateway that serves the Redis lock idiom from a lockd cluster. */
#include "gateways/base/program.h"
#include "gateways/redis/commands/command.h"
#include "gateways/redis/server.h"

int main(int argc, char **argv) {
	struct redis_options options = {.prefix = "redis/", .master_name = "mymaster", .allowance_percent = 1};

	return program_run(argc, argv, &options.common, server_run);
}
