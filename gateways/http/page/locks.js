// SPDX-License-Identifier: Apache-2.0
// The list of locks. It can be very long, so only the visible rows are fetched and rendered.
import { look, repeat } from "./api.js";
import { bar, duration, element, explain, fill, find, labelText, number, plural, radio, roughly, visible, who, write } from "./dom.js";
import { Freshness } from "./freshness.js";
import { globalPermissions } from "./user.js";

const LOOK_MS = 1000;
const OLD_MS = 30000; // show the age of the cached list when it is older than this
const MARGIN = 6; // extra rows rendered above and below the viewport
const ROWS_MAX = 400000; // browsers limit the height of an element
const TAIL_CHARACTERS = 16;
const ORDERS = { Hottest: "hot", "Longest held": "held", Name: "name" };

function newRow() {
	const row = element("div", "row");
	const parts = {
		name: element("strong", "name", element("span"), element("span")), holder: element("span", "holder"), held: element("span", "held"), lease: bar("Lease"),
		queue: element("span", "queue"), next: element("span", "next"),
	};
	row.setAttribute("role", "option");
	row.append(element("div", "what", parts.name, parts.holder), element("div", "time", parts.lease, parts.held), element("div", "wait", parts.queue, parts.next));
	return { row, ...parts };
}

/** Describes the holders in one line, after the permits of a semaphore or the value of an election. */
export function holderText(lock) {
	const holder = lock.holders[0];
	if (!holder) return lock.rest_ms > 0 ? "in cooldown" : "free";
	const label = holder.label ? ` (${labelText(holder)})` : "";
	const others = lock.grants > 1 ? ` and ${plural(lock.grants - 1, "other", "others")}` : "";
	const mode = lock.permits > 0 ? `${number(lock.permits_taken)} of ${number(lock.permits)} permits: ` : lock.shared ? "shared: " : "";
	const value = lock.value && !mode ? `${lock.value} · ` : "";
	return `${mode}${holder.connection_closed ? "connection closed · " : ""}${value}${who(holder)}${label}${others}`;
}

/** Counts held locks like `lockctl ls`, and grants like `lockctl top`. */
function countText(answer) {
	const held = answer.held - answer.in_cooldown;
	const grants = answer.grants > held ? ` (${number(answer.grants)} grants)` : "";
	return `${number(held)} held${grants}${answer.in_cooldown > 0 ? ` · ${number(answer.in_cooldown)}\u00a0in\u00a0cooldown` : ""}`;
}

/** Depends only on whether the cluster has rules, so it does not reveal whether a hidden lock exists. */
function emptyText(word, session) {
	const seesAll = globalPermissions?.has_rules === false;
	if (word) return `Nothing ${seesAll ? "" : "that you may see "}matches “${word}”`;
	if (session) return `The session neither holds nor waits for a lock${seesAll ? "" : " that you may see"}`;
	return seesAll ? "No lock is held" : "No locks that you may see";
}

/** Splits a name so that the style sheet shortens its middle, because long names often differ only at the end. */
function writeName(at, name) {
	const characters = visible(name).match(/\P{M}\p{M}*|\p{M}+/gu) ?? [];
	const cut = Math.max(0, characters.length - TAIL_CHARACTERS);
	[characters.slice(0, cut), characters.slice(cut)].forEach((part, i) => {
		if (at.children[i].textContent !== part.join("")) at.children[i].textContent = part.join("");
	});
}

function fillRow(parts, lock) {
	const holder = lock.holders[0];
	writeName(parts.name, lock.name);
	explain(parts.name, lock.name);
	const holders = holderText(lock);
	write(parts.holder, holders);
	explain(parts.holder, holders);
	const lease = holder?.lease_ms ?? null;
	parts.lease.classList.toggle("none", !holder);
	fill(parts.lease, holder && lease !== null ? lease / holder.ttl_ms : null, lease === null ? "unknown" : duration(lease));
	write(parts.held, !holder ? (lock.rest_ms > 0 ? `${duration(lock.rest_left_ms)} left` : "") : `${lock.recalled ? "recalled, held" : "held"} ${lock.held_is_minimum ? ">" : ""}${lock.held_ms < 60000 ? duration(lock.held_ms) : roughly(lock.held_ms)}`);
	write(parts.queue, lock.waiting > 0 ? number(lock.waiting) : "");
	parts.queue.title = lock.waiting > 0 ? `${number(lock.waiting)} waiting` : "";
	write(parts.next, lock.waiters[0] ? `next: ${who(lock.waiters[0])}` : "");
	explain(parts.next, lock.waiters[0] ? who(lock.waiters[0]) : "");
	parts.row.classList.toggle("free", !holder);
	parts.row.classList.toggle("wanted", lock.waiting > 0);
}

/** @param {(name: string|null) => void} choose */
export function showLocks(choose) {
	const list = find("list"), rows = find("rows"), empty = find("empty"), count = find("count"), search = find("find");
	/** Rows by position. @type {Map<number, ReturnType<typeof newRow> & {lock?: any}>} */
	const shown = new Map();
	let order = "hot", total = 0, marked = null, at = 0, session = null;
	let word = ""; // the search that the rows belong to
	let opensResult = false; // Enter was pressed before the result of the search had arrived
	const isCurrent = () => word === search.value.trim();
	const freshness = new Freshness(find("locks"), find("locks-age"), () => isCurrent() || clear("Searching …"));

	/** @param {string} text is shown in place of the rows */
	function clear(text) {
		rows.replaceChildren();
		rows.style.setProperty("--n", "0");
		shown.clear();
		freshness.emptied();
		write(count, "");
		write(empty, text);
		empty.hidden = false;
	}

	function open() {
		opensResult = !isCurrent();
		if (!opensResult && shown.get(at)?.lock) choose(shown.get(at).lock.name);
	}

	const height = () => parseFloat(getComputedStyle(list).getPropertyValue("--row")) || 56;

	function window_() {
		const h = height(), first = Math.max(0, Math.floor(list.scrollTop / h) - MARGIN);
		return { first, n: Math.ceil(list.clientHeight / h) + 2 * MARGIN };
	}

	function mark(name) {
		marked = name;
		for (const [i, parts] of shown) {
			const selected = parts.lock !== undefined && parts.lock.name === marked;
			parts.row.setAttribute("aria-selected", String(selected));
			parts.row.classList.toggle("at", i === at);
			parts.row.id = `row-${i}`;
		}
		if (shown.has(at)) list.setAttribute("aria-activedescendant", `row-${at}`);
		else list.removeAttribute("aria-activedescendant");
	}

	function show(answer, first) {
		total = Math.min(answer.total, ROWS_MAX);
		rows.style.setProperty("--n", String(total));
		answer.locks.forEach((lock, i) => {
			const position = first + i;
			if (!shown.has(position)) {
				const parts = newRow();
				parts.row.style.setProperty("--at", String(position));
				parts.row.setAttribute("aria-posinset", String(position + 1));
				parts.row.addEventListener("click", () => {
					at = position;
					choose(shown.get(position)?.lock?.name ?? null);
				});
				shown.set(position, parts);
				rows.append(parts.row);
			}
			const parts = shown.get(position);
			parts.lock = lock;
			parts.row.setAttribute("aria-setsize", String(total));
			fillRow(parts, lock);
		});
		for (const [position, parts] of shown)
			if (position < first || position >= first + answer.locks.length) {
				parts.row.remove();
				shown.delete(position);
			}
		const old = answer.age_ms > OLD_MS ? `, ${roughly(answer.age_ms)} ago` : "";
		const groups = answer.missing_groups;
		const missing = groups.length ? ` (incomplete: no response from group ${groups.join(", ")})` : answer.incomplete ? " (may be incomplete)" : "";
		const counted = word || session ? `${number(answer.total)} of ${number(answer.held)}` : countText(answer);
		write(count, counted + old + missing);
		empty.hidden = answer.total > 0;
		if (answer.total === 0 && document.activeElement === list) search.focus();
		list.hidden = answer.total === 0;
		if (answer.total === 0) write(empty, `${emptyText(word, session)}${missing}.`);
		mark(marked);
	}

	const refresh = repeat(LOOK_MS, async () => {
		if (find("locks").hidden) return;
		const { first, n } = window_(), asked = session;
		try {
			const query = { order, find: search.value.trim(), offset: first, limit: n, partial: true, ...(asked && { session: asked }) };
			const answer = await look("locks", query);
			if (asked !== session) return;
			word = query.find;
			show(answer, first);
			freshness.loaded();
			if (opensResult) open();
		} catch (error) {
			opensResult = false;
			freshness.failed();
			if (shown.size === 0 || !isCurrent()) clear(error.status === "DEADLINE" ? "Loading locks …" : `Cannot list the locks: ${error.message}.`);
		}
	});

	function fromTop() {
		list.scrollTop = 0;
		at = 0;
		refresh();
	}

	const choice = radio("Order", Object.keys(ORDERS), (text) => {
		order = ORDERS[text];
		fromTop();
	});
	choice.check("Hottest");
	find("orders").append(choice.group);

	let typing = 0;
	function applySearch() {
		clearTimeout(typing);
		typing = 0;
		fromTop();
	}
	search.addEventListener("input", () => {
		opensResult = false;
		clearTimeout(typing);
		typing = setTimeout(applySearch, 120);
	});
	search.addEventListener("keydown", (event) => {
		if (event.key !== "ArrowDown" && event.key !== "Enter") return;
		// A search that is applied later would reset the position that the next keys select.
		if (typing) applySearch();
		if (!isCurrent()) list.hidden = false; // the previous search may have found nothing
		list.focus();
	});

	let scrolling = 0;
	list.addEventListener("scroll", () => {
		cancelAnimationFrame(scrolling);
		scrolling = requestAnimationFrame(() => refresh());
	});

	list.addEventListener("keydown", (event) => {
		const page = Math.max(1, Math.floor(list.clientHeight / height()) - 1);
		const to = { ArrowDown: at + 1, ArrowUp: at - 1, PageDown: at + page, PageUp: at - page, Home: 0, End: total - 1 }[event.key];
		if (to !== undefined) {
			event.preventDefault();
			at = Math.max(0, Math.min(total - 1, to));
			const top = at * height(), bottom = top + height();
			if (top < list.scrollTop) list.scrollTop = top;
			else if (bottom > list.scrollTop + list.clientHeight) list.scrollTop = bottom - list.clientHeight;
			mark(marked);
		} else if (event.key === "Enter" || event.key === " ") {
			event.preventDefault();
			open();
		}
	});

	/** Lists only the locks that this session holds or waits for; null lists all. @param {string|null} id */
	function filter(id) {
		if (id === session) return;
		session = id;
		if (id !== null) search.value = ""; // the search for the session would hide its locks
		find("filter").hidden = id === null;
		write(find("filter").firstChild, id === null ? "" : `Locks that session ${id} holds or waits for`);
		clear("Loading …");
		fromTop();
	}

	return { mark, filter, refresh };
}
