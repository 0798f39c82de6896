// SPDX-License-Identifier: Apache-2.0
// The state of the cluster: its health, one card per node, and the Raft groups.
import { look, repeat } from "./api.js";
import { bar, capitalize, duration, element, fill, find, number, plural, roughly, write } from "./dom.js";
import { Freshness } from "./freshness.js";

const LOOK_MS = 250;
const NO_ANSWER = "lockd-web has not answered yet";
const OUTAGE_MS = 1500; // an election is usually over by then, and does not need the outage notice

/** Describes the node's problem, or returns null if it is healthy. */
function ailment(node) {
	if (node.status !== "OK" && node.problem?.includes(" not participating")) return node.problem.replace(/^node \d+ is /, "");
	if (node.status !== "OK") return node.reason || "not responding";
	if (node.restoring) return "restoring its data from other nodes";
	if (node.disk_full) return "disk full";
	return node.problem ? node.problem.replace(/^node \d+ is /, "") : null;
}

function newCard() {
	const card = element("article", "node");
	const parts = {
		name: element("h2"), role: element("span", "role"), lease: bar("Leader lease"),
		near: element("p", "near"), rest: element("p", "rest"),
	};
	card.append(element("div", "head", parts.name, parts.role), parts.near, parts.lease, parts.rest);
	return { card, ...parts };
}

function fillCard(parts, node, leaseMax, groups) {
	const ill = ailment(node), answers = node.status === "OK";
	const led = groups.filter((group) => answers && group.leader === node.node).map((group) => group.group);
	const sharded = groups.length > 1, leads = sharded ? led.length > 0 : node.role === "leader";
	const role = !answers ? "unreachable" : node.member === "learner" ? "learner" : leads ? "leader" : node.role;
	parts.card.className = `node ${!answers ? "gone" : ill ? "ill" : "well"} ${leads ? "leads" : ""}`;
	write(parts.name, node.node === null ? node.endpoint : `Node ${node.node}`);
	write(parts.role, role);
	parts.lease.hidden = !leads || sharded; // nodes report only the lease of group 1
	if (!parts.lease.hidden) fill(parts.lease, node.lease_ms === null ? 1 : node.lease_ms / leaseMax, node.lease_ms === null ? "unlimited" : duration(node.lease_ms));
	if (ill) write(parts.near, ill);
	else if (leads && sharded) write(parts.near, `leads ${led.length === 1 ? "group" : "groups"} ${led.join(", ")}`);
	else if (leads) write(parts.near, `leader in term ${node.term}`);
	else if (node.lag === null) write(parts.near, "waiting for a leader");
	else write(parts.near, `${node.lag === 0 ? "up to date" : `${plural(node.lag, "entry", "entries")} behind`}${node.rtt_us ? ` · ${(node.rtt_us / 1000).toFixed(1)} ms RTT` : ""}`);
	write(parts.rest, answers ? `${node.endpoint} · up ${roughly(node.uptime_ms)} · ${node.version}` : node.endpoint);
}

function sentence(cluster) {
	const answering = cluster.nodes.filter((node) => node.status === "OK").length;
	if (cluster.health === "unknown") return `The state of the cluster is unknown: ${cluster.reason}`;
	if (cluster.nodes.length === 0) return `No node is reachable: ${cluster.reason ?? cluster.status}`;
	const others = answering === cluster.nodes.length ? "" : `, ${answering} of ${cluster.nodes.length} nodes reachable`;
	const totals = `${plural(cluster.sessions, "session", "sessions")} · ${number(cluster.waiting)} waiting`;
	if (cluster.health === "unavailable") return capitalize(cluster.problems[0].split("; ")[0]);
	const tolerance = `${cluster.failure_tolerance === 0 ? "no more nodes" : plural(cluster.failure_tolerance, "more node", "more nodes")} can fail`;
	if (cluster.groups.length > 1) return `All ${cluster.groups.length} groups have a leader${others} · ${totals} · ${tolerance}`;
	return `Node ${cluster.leader} is the leader${others} · ${totals} · ${tolerance}`;
}

/** Describes the effect of an outage and its remedy. */
function outage(cluster) {
	const remedy = capitalize(cluster.problems[0].replace(/^.*?; /, ""));
	if (cluster.nodes.length === 0) return "The locks below may be out of date. Start the nodes, or check the endpoints of lockd-web.";
	if (cluster.failure_tolerance >= 0) return `Requests for locks in the recovered group wait. ${remedy}.`;
	if (cluster.groups.every((group) => group.leader !== null)) return `Requests for locks wait until enough nodes can store them. ${remedy}.`;
	const scope = cluster.leader === null ? "No lock" : "In the affected groups, no lock";
	return `${scope} can be granted or renewed, so holders lose their locks when their leases end. The locks below may be out of date. ${remedy}.`;
}

function showWarnings(warnings) {
	const list = find("warnings");
	list.hidden = warnings.length === 0;
	while (list.children.length > warnings.length) list.lastChild.remove();
	while (list.children.length < warnings.length) list.append(element("li"));
	warnings.forEach((warning, i) => write(list.children[i], capitalize(warning)));
}

function showGroups(groups) {
	const list = find("groups");
	list.hidden = groups.length < 2;
	document.body.classList.toggle("sharded", groups.length > 1);
	while (list.children.length > groups.length) list.lastChild.remove();
	while (list.children.length < groups.length) list.append(element("li", "", element("strong"), element("span")));
	groups.forEach((group, i) => {
		const item = list.children[i], leader = group.leader === null ? "no leader" : `led by node ${group.leader}`;
		item.classList.toggle("gone", group.leader === null);
		write(item.firstChild, `Group ${group.group}`);
		write(item.lastChild, `${leader} · ${plural(group.locks, "grant", "grants")} · ${number(group.waiting)} waiting`);
	});
}

export function showNodes() {
	/** @type {Map<string, ReturnType<typeof newCard>>} */
	const cards = new Map();
	const state = find("state"), place = find("nodes");
	let leaseMax = 1, availableAt = performance.now(), failure = NO_ANSWER;

	/** @param {string} classes @param {string} role @param {string} text */
	function markCards(classes, role, text) {
		for (const parts of cards.values()) {
			parts.card.className = classes;
			write(parts.role, role);
			write(parts.near, text);
			parts.lease.hidden = true;
		}
	}

	function showFailure() {
		write(state, `Cannot get the status (${failure}); retrying`);
		state.className = "gone";
		markCards("node", "unknown", "no current data");
	}

	const freshness = new Freshness(document.body, find("nodes-age"), showFailure);

	function show(cluster) {
		const available = cluster.health !== "unavailable", well = cluster.health === "ok" && cluster.nodes.every((node) => !ailment(node));
		write(state, sentence(cluster));
		state.className = well ? "well" : available ? "ill" : "gone";
		if (available) availableAt = performance.now();
		find("outage").hidden = performance.now() - availableAt < OUTAGE_MS;
		document.body.classList.toggle("outage", !find("outage").hidden && cluster.leader === null);
		if (!available) write(find("outage"), outage(cluster));
		showWarnings(cluster.warnings);
		showGroups(cluster.groups);
		for (const node of cluster.nodes) {
			if (node.lease_ms !== null) leaseMax = Math.max(leaseMax, node.lease_ms);
			if (!cards.has(node.endpoint)) cards.set(node.endpoint, newCard());
			fillCard(cards.get(node.endpoint), node, leaseMax, cluster.groups);
		}
		/* If no node responds, keep the existing cards and mark them unreachable. */
		if (cluster.nodes.length === 0) {
			if (cluster.health === "unknown") markCards("node gone", "unknown", "not polled");
			else markCards("node gone", "unreachable", "not responding");
			return;
		}
		for (const [endpoint, parts] of cards)
			if (!cluster.nodes.some((node) => node.endpoint === endpoint)) {
				parts.card.remove();
				cards.delete(endpoint);
			}
		const sorted = [...cluster.nodes].sort((a, b) => (a.node ?? 99) - (b.node ?? 99)).map((node) => cards.get(node.endpoint).card);
		sorted.forEach((card, i) => place.children[i] === card || place.insertBefore(card, place.children[i] ?? null));
	}

	repeat(LOOK_MS, async () => {
		try {
			show(await look("nodes"));
			failure = NO_ANSWER;
			freshness.loaded();
		} catch (error) {
			failure = error.message;
			freshness.failed();
			showFailure();
		}
	});
}
