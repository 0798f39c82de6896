# SPDX-License-Identifier: Apache-2.0
# Reads dependencies as lines "FROM TO" of source paths, and prints those that violate a component's layer order.
# A directory may depend on itself and on the directories before it. An unlisted directory may depend only on itself.
BEGIN {
	order("lockd/node", "base members log boot write serve shard .")
	order("client-lib/src", "base transport rpc session read admin . driver")
	order("cli", "base output args format run dev verbs .")
	order("cli", "base output args format run singleton")
	order("cli", "base output args static")
	order("cli", "base output args top")
	order("cli", "base output args cert setup")
	order("gateways/http", "base cache protocol tunnel handlers .")
	order("gateways/redis", "protocol commands .")
}

function order(component, names,    layer, n, i, j) {
	components[component "/"]
	n = split(names, layer)
	for (i = 1; i <= n; i++) {
		layer[i] = layer[i] == "." ? component : component "/" layer[i]
		for (j = 1; j < i; j++)
			allowed[layer[i], layer[j]]
	}
}

# Returns the layer of a file. The subdirectories of a layer belong to that layer.
function directory(path,    prefix) {
	sub(/\/[^\/]*$/, "", path)
	for (prefix in components)
		if (match(path, "^" prefix "[^/]+"))
			return substr(path, 1, RLENGTH)
	return path
}

directory($1) != directory($2) && !((directory($1), directory($2)) in allowed) {
	for (prefix in components)
		if (index($1, prefix) == 1 && index($2, prefix) == 1)
			print
}
