// SPDX-License-Identifier: Apache-2.0
// The detail panel of one lock: holders, queue, history and admin operations.
import { Refusal, act, look, repeat } from "./api.js";
import { bar, duration, element, explain, fill, find, number, plural, radio, roughly, who, write } from "./dom.js";
import { Palette, SPANS, draw, holdsOf, spanOf } from "./timeline.js";
import { visitor } from "./user.js";

const LOOK_MS = 500;
const EVENTS = 300;
const EVENTS_LISTED = 12;
const QUEUE_LISTED = 50;

const words = {
	granted: "acquired the lock", released: "released the lock", lost: "lost the lock (session expired)",
	broken: "lost the lock (revoked)", recalled: "was asked to release the lock",
	resting: "cooldown started", woken: "cooldown ended",
};

/** Renders the value published by a holder or waiter. */
function carried(value) {
	if (!value) return [];
	const made = element("span", "carries", value);
	explain(made, value);
	return [made];
}

function person(one, palette, ...more) {
	const label = one.label ? element("span", "label", one.label) : "";
	return element("li", "", element("i", `dot ${palette.of(one)}`), element("div", "", element("strong", "", who(one)), label, ...more));
}

function holder(one, value, palette) {
	const lease = bar("Lease"), text = element("span", "left");
	const known = one.lease_ms !== null;
	fill(lease, known ? one.lease_ms / one.ttl_ms : null, known ? duration(one.lease_ms) : "unknown");
	write(text, known ? `lease ${duration(one.lease_ms)} of ${duration(one.ttl_ms).replace(".0", "")}` : "lease unknown");
	const notes = [one.pid === 0 ? "lease" : `pid ${one.pid}`, `session ${one.session}`];
	if (one.barred) notes.push("renewal blocked");
	if (one.detached) notes.push("ended, awaiting handover");
	if (one.waits_for.length > 0) notes.push(`waiting for ${one.waits_for.join(", ")}`);
	return person(one, palette, ...carried(value), element("div", "lease", lease, text), element("small", "", notes.join(" · ")));
}

function summary(lock) {
	if (lock.grants === 0) return `In cooldown, ${duration(lock.rest_left_ms)} left`;
	const held = lock.permits > 0 ? `${lock.permits_taken} of ${lock.permits} permits in use` : lock.shared ? `Shared by ${number(lock.grants)}` : "Held";
	return `${held} for ${duration(lock.held_ms)}${lock.recalled ? ", recalled" : ""}`;
}

function tokenText(lock) {
	if (!lock?.token || lock.grants === 0) return "";
	if (lock.kept) return `Fencing tokens from ${lock.token} (cached; the client issues them)`;
	return `Fencing token ${lock.token}${lock.grants > 1 ? " (first holder)" : ""}`;
}

/** Shows a confirmation dialog. Resolves to true if the user confirms. */
function confirm(title, text, button) {
	const dialog = find("ask"), yes = element("button", "danger", button), no = element("button", "", "Cancel");
	yes.value = "yes";
	const form = element("form", "", element("h2", "", title), element("p", "", text), element("div", "buttons", no, yes));
	form.setAttribute("method", "dialog");
	dialog.replaceChildren(form);
	dialog.returnValue = "";
	dialog.showModal();
	return new Promise((resolve) => dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes"), { once: true }));
}

/** @param {() => void} leave */
export function showLock(leave) {
	const panel = find("lock");
	/** @type {string|null} */
	let name = null;
	let palette = new Palette(), chosenSpan = null, lock = null;

	const parts = {
		close: element("button", "close", "✕"), title: element("h2"), state: element("p", "state"), token: element("p", "token"),
		actions: element("div", "actions"), said: element("p", "said"), holders: element("ol", "people"), queueTitle: element("h3"),
		queue: element("ol", "people queue"), time: element("div", "spans", element("h3", "", "Holders and Raft leaders")), timeline: element("div", "timeline"),
		eventsTitle: element("h3", "", "History"), events: element("ol", "events"),
	};
	parts.close.setAttribute("aria-label", "Close");
	parts.close.addEventListener("click", leave);
	parts.said.setAttribute("role", "status");
	parts.timeline.setAttribute("role", "img");
	const whole = [parts.close, parts.title, parts.state, parts.token, parts.holders, parts.actions, parts.time, parts.timeline, parts.queueTitle, parts.queue, parts.eventsTitle, parts.events];

	async function order(path, fields, done) {
		try {
			await act(path, fields);
			write(parts.said, done);
		} catch (error) {
			write(parts.said, error.status === "NOT_HOLDER" ? "The lock has already been released." : error.message);
		}
		refresh();
	}

	function button(text, classes, work) {
		const made = element("button", classes, text);
		made.type = "button";
		made.addEventListener("click", work);
		return made;
	}

	const holds = () => ({ name, token: lock?.token ?? "0" });
	const buttons = {
		recall: button("Recall", "", () => order("recall", holds(), "The holder was asked to release the lock.")),
		seize: button("Revoke", "", async () => {
			const meant = holds();
			if (await confirm("Revoke this lock?", "The holder is asked to stop and cannot renew its lease. The next waiter gets the lock when the holder releases it or the lease expires.", "Revoke"))
				order("break", meant, "The lock will be free when the holder releases it or its lease expires.");
		}),
		now: button("Revoke now", "danger", async () => {
			const meant = holds();
			if (await confirm("Revoke this lock immediately?", "The holder may still be running when the next holder starts. This is safe only if the resource checks fencing tokens.", "Revoke now"))
				order("break", { ...meant, now: true }, "The lock was revoked.");
		}),
		wake: button("End cooldown", "", () => order("wake", { name }, "The cooldown has ended.")),
	};

	function showState(found) {
		lock = found;
		write(parts.state, found ? summary(found) : "Free");
		write(parts.token, tokenText(found));
		parts.holders.replaceChildren(...(found?.holders ?? []).slice(0, QUEUE_LISTED).map((one) => holder(one, found.value, palette)));
		const waiting = found?.waiting ?? 0;
		write(parts.queueTitle, waiting > 0 ? plural(waiting, "waiter", "waiters") : "No waiters");
		const listed = (found?.waiters ?? []).slice(0, QUEUE_LISTED);
		parts.queue.replaceChildren(...listed.map((one) => person(one, palette, ...carried(one.value))));
		if (waiting > listed.length) parts.queue.append(element("li", "more", `and ${number(waiting - listed.length)} more`));

		const offered = !found ? [] : found.grants > 0 ? [buttons.recall, buttons.seize, buttons.now] : [buttons.wake];
		const wanted = visitor.may_act ? offered : offered.length > 0 ? [element("small", "", `Read-only: ${visitor.why_not}`)] : [];
		if (parts.actions.children.length !== wanted.length + 1 || wanted.some((made, i) => made.textContent !== parts.actions.children[i].textContent))
			parts.actions.replaceChildren(...wanted, parts.said);
	}

	const spans = radio("Time range", [...SPANS.keys()], (text) => {
		chosenSpan = SPANS.get(text);
		refresh();
	});
	parts.time.append(spans.group);

	function showHistory(history, terms) {
		const past = holdsOf(history.events, lock), span = chosenSpan ?? spanOf(past);
		spans.check([...SPANS.keys()].find((text) => SPANS.get(text) === span));
		write(parts.time.firstChild, document.body.classList.contains("sharded") ? `Holders and leaders of group ${terms.group}` : "Holders and Raft leaders");
		draw(parts.timeline, past, terms.terms, span, palette);
		parts.timeline.setAttribute("aria-label", `${plural(past.length, "hold", "holds")} in the last ${duration(span)}; listed below`);
		parts.events.replaceChildren(...history.events.slice(0, EVENTS_LISTED).map((event) => {
			const token = event.event === "granted" && event.token ? ` with token ${event.token}` : "";
			const said = event.session ? `${who(event)} ${words[event.event] ?? event.event}${token}` : words[event.event] ?? event.event;
			return element("li", event.event, element("time", "", event.age_ms < 1000 ? "now" : `${roughly(event.age_ms)} ago`), element("span", "", said));
		}));
		if (history.events.length === 0) parts.events.append(element("li", "", `Node ${history.node} has no recorded events for this lock.`));
	}

	const refresh = repeat(LOOK_MS, async () => {
		const asked = name;
		if (asked === null) return;
		try {
			const [found, history, terms] = await Promise.all([
				look("lock", { name: asked }).catch((error) => {
					if (error instanceof Refusal && error.status === "NOT_FOUND") return null;
					throw error;
				}),
				look("history", { name: asked, count: EVENTS }), look("terms", { name: asked }),
			]);
			if (asked !== name) return;
			panel.classList.remove("stale");
			showState(found);
			showHistory(history, terms);
		} catch (error) {
			panel.classList.add("stale");
			write(parts.state, error.message);
		}
	});

	return {
		/** @param {string|null} next */
		show(next) {
			if (next === name) return;
			name = next;
			lock = null;
			palette = new Palette();
			chosenSpan = null;
			write(parts.said, "");
			write(parts.token, "");
			write(parts.title, next ?? "");
			panel.replaceChildren(...(next === null ? [] : whole));
			if (next === null) return;
			panel.scrollTop = 0;
			refresh();
		},
	};
}
