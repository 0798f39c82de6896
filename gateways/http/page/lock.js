// SPDX-License-Identifier: Apache-2.0
// The detail panel of one lock: holders, queue, history and admin operations.
import { endCooldown, hasSeveralTokens, recall, revoke } from "./admin.js";
import { look, lookAtLock, repeat } from "./api.js";
import { arrange, bar, button, duration, elapsed, element, fill, find, identify, labelText, number, pidText, plural, radio, roughly, sessionLink, who, write } from "./dom.js";
import { Freshness } from "./freshness.js";
import { Palette, SPANS, draw, holdsOf, spanOf } from "./timeline.js";
import { visitor } from "./user.js";

const LOOK_MS = 500;
const WAITS_MS = 2000; // the pause between searches for waits, each of which reads all Raft groups
const PERMISSIONS_MS = 2000;
const EVENTS = 300;
const EVENTS_LISTED = 12;
const QUEUE_LISTED = 50;

const words = {
	granted: "acquired the lock", released: "released the lock", lost: "lost the lock (session expired)",
	broken: "lost the lock (revoked)", recalled: "was asked to release the lock",
	resting: "cooldown started", woken: "cooldown ended",
};

const revokedWords = {
	recalled: "had the lock revoked", released: "released the lock (revoked)", lost: "lost the lock (revoked)",
};

function eventItem(event) {
	const what = (event.revoked && revokedWords[event.event]) || (words[event.event] ?? event.event);
	const said = event.session ? `${identify(event)} ${what}${event.token ? `, token ${event.token}` : ""}` : what;
	const ago = event.age_ms < 1000 && !event.age_is_minimum ? "now" : `${event.age_is_minimum ? ">" : ""}${roughly(event.age_ms)} ago`;
	const clock = event.time ? element("small", "", event.age_is_minimum ? "before " : "", new Date(event.time).toLocaleTimeString()) : "";
	return element("li", event.revoked ? "broken" : event.event, element("time", "", ago, clock), element("span", "", said));
}

function person(one, palette, ...more) {
	const label = one.label ? element("span", "label", labelText(one)) : "";
	return element("li", "", element("i", `dot ${palette.of(one)}`), element("div", "", element("strong", "", who(one)), label, ...more));
}

/** Creates the entry of a holder. It is updated in place, so that its link and buttons stay usable.
 * @param {(lock: () => any, holder: () => any) => Element[]} newButtons */
function newHolder(first, palette, newButtons) {
	let lock, one;
	const lease = bar("Lease"), left = element("span", "left"), value = element("span", "carries"), notes = element("span");
	const session = Object.assign(element("a", "", `session ${first.session}`), { href: sessionLink(first.session) });
	const actions = element("div", "actions", ...newButtons(() => lock, () => one));
	const item = person(first, palette, value, element("div", "lease", lease, left),
		element("small", "", `${first.pid === 0 ? "lease" : `pid ${first.pid}`} · `, session, notes));

	/** @param {boolean} mayAct */
	function update(ofLock, holder, mayAct) {
		[lock, one] = [ofLock, holder];
		const known = one.lease_ms !== null, more = [], separate = hasSeveralTokens(lock) && one.token !== null;
		fill(lease, known ? one.lease_ms / one.ttl_ms : null, known ? duration(one.lease_ms) : "unknown");
		write(left, known ? `lease ${duration(one.lease_ms)} of ${duration(one.ttl_ms).replace(".0", "")}` : "lease unknown");
		const published = one.token === lock.token ? lock.value ?? "" : ""; // a lock reports the value of its first holder
		write(value, published);
		if (separate) more.push(`token ${one.token}`);
		if (one.principal) more.push(`authenticated as ${one.principal}`);
		if (one.connection_closed) more.push("connection closed");
		if (one.barred) more.push("renewal blocked");
		if (one.detached) more.push("ended, awaiting handover");
		if (one.waits_for.length > 0) more.push(`waiting for ${one.waits_for.join(", ")}`);
		write(notes, more.map((note) => ` · ${note}`).join(""));
		if (!separate || !mayAct) actions.remove();
		else if (!actions.parentNode) item.lastElementChild.append(actions);
	}
	return { item, update };
}

function summary(lock) {
	if (lock.grants === 0) return `In cooldown, ${duration(lock.rest_left_ms)} left`;
	const held = lock.permits > 0 ? `${lock.permits_taken} of ${lock.permits} permits in use` : lock.shared ? `Shared by ${number(lock.grants)}` : "Held";
	return `${held} for ${elapsed(lock.held_ms, lock.held_is_minimum)}${lock.recalled ? ", recalled" : ""}`;
}

const waitedText = (one) => (one.waited_ms ? `waiting ${elapsed(one.waited_ms, one.waited_is_minimum)}` : "");

/** Renders the result of /v1/lock with `waits`. */
function waitElements({ waits, waits_incomplete: incomplete }) {
	function section(inCycle, title, ...notes) {
		const items = waits.filter((wait) => wait.in_cycle === inCycle).map(({ holds, awaits, waiter }) =>
			element("li", "", `The holder of ${holds} waits for ${awaits}: ${[who(waiter), pidText(waiter), waitedText(waiter)].filter(Boolean).join(", ")}`));
		return items.length > 0 ? [element("div", inCycle ? "cycle" : "", element("strong", "", title), element("ul", "", ...items), ...notes)] : [];
	}
	return [
		...section(false, "Waits by process"),
		...section(true, "These waits form a possible deadlock", "Another thread or holder may still release one of these locks."),
		...(incomplete ? [element("div", "", "Some waits may be missing: the search reached its limit, or a Raft group did not respond.")] : []),
	];
}

function tokenText(lock) {
	if (!lock?.token || lock.grants === 0) return "";
	if (hasSeveralTokens(lock)) return "Each holder has its own token.";
	if (lock.kept) return `Fencing tokens from ${lock.token} (cached; the client issues them)`;
	return `Fencing token ${lock.token}`;
}

/** Creates the content of the panel for one lock. No element is reused for another lock, so a late response cannot
 * appear under the wrong name. @param {string} name @param {() => void} leave @param {() => void} refresh
 * @param {Freshness} freshness @param {HTMLElement} age the notice of `freshness` */
function newDetails(name, leave, refresh, freshness, age) {
	const palette = new Palette();
	let chosenSpan = null, lock = null, holders = new Map(), events = [], waitsDue = 0, permissionsDue = 0;
	/** @type {import("./user.js").Permissions|null} */
	let permissions = null;
	let permissionsNote = "", isOpen = true;
	const mayAct = () => visitor.may_act && permissions?.revoke === true;

	const parts = {
		close: element("button", "close", "✕"), title: element("h2", "", name), state: element("p", "state", "Loading …"), token: element("p", "token"),
		actions: element("div", "actions"), said: element("p", "said"), holders: element("ol", "people"), queueTitle: element("h3"),
		queue: element("ol", "people queue"), time: element("div", "spans", element("h3", "", "Holders and Raft leaders")), timeline: element("div", "timeline"),
		eventsTitle: element("h3", "", "History"), events: element("ol", "events"), waits: element("div", "waits"),
	};
	parts.close.setAttribute("aria-label", "Close");
	parts.close.addEventListener("click", leave);
	parts.said.setAttribute("role", "status");
	parts.timeline.setAttribute("role", "img");
	parts.said.tabIndex = -1;
	const data = element("div", "data", parts.token, parts.holders, parts.actions, parts.said, parts.waits, parts.time, parts.timeline, parts.queueTitle, parts.queue, parts.eventsTitle, parts.events);

	/** @param {Promise<string|null>} operation */
	async function report(operation) {
		const result = await operation;
		write(parts.said, result ?? "");
		if (result !== null) parts.said.focus(); // the button may be about to be removed
		refresh();
	}

	const newButtons = (ofLock, holder) => [
		button("Recall", "", () => report(recall(ofLock(), holder()))),
		button("Revoke", "", () => report(revoke(ofLock(), holder(), false))),
		button("Revoke now", "danger", () => report(revoke(ofLock(), holder(), true))),
	];
	const heldButtons = newButtons(() => lock, () => lock.holders[0]);
	const cooldownButton = button("End cooldown", "", () => report(endCooldown(lock, events)));
	const readOnly = element("small");

	function offeredActions() {
		if (!lock) return [];
		write(readOnly, visitor.may_act ? permissionsNote : `Read-only: ${visitor.why_not}`);
		if (!mayAct()) return [readOnly];
		if (lock.grants === 0) return [cooldownButton];
		return hasSeveralTokens(lock) ? [] : heldButtons;
	}

	function showHolders() {
		const before = holders;
		holders = new Map();
		for (const one of (lock?.holders ?? []).slice(0, QUEUE_LISTED)) {
			const key = `${one.session} ${one.token}`, entry = before.get(key) ?? newHolder(one, palette, newButtons);
			entry.update(lock, one, mayAct());
			holders.set(key, entry);
		}
		const unlisted = (lock?.grants ?? 0) - holders.size;
		const more = unlisted > 0 ? [element("li", "more", `and ${number(unlisted)} more`)] : [];
		arrange(parts.holders, [...[...holders.values()].map((entry) => entry.item), ...more]);
	}

	function showState(found) {
		lock = found;
		write(parts.state, found ? summary(found) : "Free");
		write(parts.token, tokenText(found));
		showHolders();
		const waiting = found?.waiting ?? 0;
		write(parts.queueTitle, waiting > 0 ? plural(waiting, "waiter", "waiters") : "No waiters");
		const listed = (found?.waiters ?? []).slice(0, QUEUE_LISTED);
		parts.queue.replaceChildren(...listed.map((one) => person(one, palette, element("span", "carries", one.value ?? ""), element("small", "", waitedText(one), one.connection_closed ? " · connection closed" : ""))));
		if (waiting > listed.length) parts.queue.append(element("li", "more", `and ${number(waiting - listed.length)} more`));
		arrange(parts.actions, offeredActions());
	}

	const spans = radio("Time range", [...SPANS.keys()], (text) => {
		chosenSpan = SPANS.get(text);
		refresh();
	});
	parts.time.append(spans.group);

	function showHistory(history, terms) {
		const past = holdsOf(history.events, lock), span = chosenSpan ?? spanOf(past);
		spans.check([...SPANS.keys()].find((text) => SPANS.get(text) === span));
		write(parts.time.firstElementChild, document.body.classList.contains("sharded") ? `Holders and leaders of group ${terms.group}` : "Holders and Raft leaders");
		draw(parts.timeline, past, terms.terms, span, palette);
		parts.timeline.setAttribute("aria-label", `${plural(past.length, "hold", "holds")} in the last ${duration(span)}; listed below`);
		events = history.events;
		parts.events.replaceChildren(...events.slice(0, EVENTS_LISTED).map(eventItem));
		if (history.incomplete && history.events.length <= EVENTS_LISTED) parts.events.append(element("li", "note", `Older events may be missing: node ${history.node} keeps only recent events.`));
		else if (history.events.length === 0) parts.events.append(element("li", "note", `Node ${history.node} has no recorded events for this lock.`));
	}

	async function loadWaits() {
		waitsDue = Infinity;
		const found = await look("lock", { name, waits: true }).catch((error) => ({ waits: [], waits_incomplete: error.status !== "NOT_FOUND" }));
		parts.waits.replaceChildren(...waitElements(found));
		waitsDue = performance.now() + WAITS_MS;
	}

	/** After a failure, the last known permissions stay in use. */
	async function loadPermissions() {
		permissionsDue = Infinity;
		try {
			permissions = await look("permissions", { name });
			permissionsNote = "Read-only: the access rules do not give you the permission “revoke” for this lock";
		} catch (error) {
			if (!permissions) permissionsNote = `Read-only: cannot read your permissions (${error.message})`;
		}
		permissionsDue = performance.now() + PERMISSIONS_MS;
	}

	async function load() {
		if (performance.now() >= permissionsDue) loadPermissions(); // not awaited, because group 1 may be down
		try {
			const [found, history, terms] = await Promise.all([lookAtLock(name), look("history", { name, count: EVENTS }), look("terms", { name })]);
			if (!isOpen) return;
			if (!data.isConnected) age.after(data);
			freshness.loaded();
			showState(found);
			showHistory(history, terms);
			if (!found) parts.waits.replaceChildren();
			else if (performance.now() >= waitsDue) loadWaits(); // not awaited, because another group may be down
		} catch (error) {
			if (!isOpen) return;
			write(parts.state, `Cannot read the lock: ${error.message}.`);
			freshness.failed();
			if (error.status !== "DENIED") return;
			data.remove();
			freshness.emptied();
		}
	}

	return { name, load, close: () => (isOpen = false), elements: [parts.close, parts.title, parts.state, age] };
}

/** @param {() => void} leave */
export function showLock(leave) {
	const panel = find("lock"), age = element("p", "age"), freshness = new Freshness(panel, age);
	let details = null, stopWaiting = () => {};
	// A slow request for the previous lock must not delay the first one for the next.
	const refresh = repeat(LOOK_MS, () => new Promise((resolve) => {
		stopWaiting = () => resolve(undefined);
		Promise.resolve(details?.load()).then(resolve);
	}));

	return {
		/** @param {string|null} name */
		show(name) {
			if (name === (details?.name ?? null)) return;
			details?.close();
			freshness.emptied();
			details = name === null ? null : newDetails(name, leave, refresh, freshness, age);
			panel.replaceChildren(...(details?.elements ?? []));
			panel.scrollTop = 0;
			stopWaiting();
			refresh();
		},
	};
}
