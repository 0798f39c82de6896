/* SPDX-License-Identifier: Apache-2.0 */
#include "repair.h"

#include "common/log/log.h"

#include <errno.h>

/* NULL: it may be set aside. */
static const char *why_not(const struct config *config) {
	if (config->n_peers < 2) /* a peer list includes this node, and no ID twice */
		return "the data directory was left unchanged, because a repair needs another node and no peer is "
		       "configured. If the cluster has other members, add `peer` lines for them and restart the node. "
		       "Without a usable copy of the data, run `lockd reset` and restore a backup with `lockd restore`";
	if (!config->repair)
		return "the data directory was left unchanged because of `repair = no`. To repair it, start the node "
		       "with `repair = yes`. Alternatively, run `lockd reset` and `lockctl cluster remove`, and "
		       "add the node again";
	return NULL;
}

int repair_folder(const struct config *config, const char *found, struct store **ret, struct loop_error *error) {
	const char *obstacle = why_not(config);
	struct store_error cause;
	struct store_past past;
	int r;

	if (obstacle)
		return loop_fail(error, "%s; %s", found, obstacle);
	log_error("damaged: node=%u data=%s reason=\"%s\"", config->node.node, config->data, found);
	r = store_set_aside(config->data, found, &cause);
	if (r != 0)
		return loop_fail(error, "%s; %s",
				 r == -ENODATA || r == -EDQUOT ? found : "the corrupt data directory could not be set aside",
				 cause.text);
	r = store_open(config->data, ret, &cause);
	if (r < 0)
		return loop_fail(error, "the corrupt data directory was set aside, but a new one could not be created; %s",
				 cause.text);
	store_get_past(*ret, &past);
	log_warning("set aside: node=%u files=%s/damaged-%u next=\"the corrupt files were moved away; the node now "
		    "restores its data from its peers\"",
		    config->node.node, config->data, past.repairs);
	return 0;
}
