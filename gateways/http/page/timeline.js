// SPDX-License-Identifier: Apache-2.0
// A timeline of one lock's holders, with the Raft leaders below them on the same axis.
import { duration, elapsed, element, explain, identify, labelledProcess, who } from "./dom.js";

export const SPANS = new Map([["30 s", 30e3], ["2 min", 120e3], ["10 min", 600e3], ["1 h", 3600e3], ["1 day", 86400e3]]);
const HOLDS_SEEN = 10; // holds that the default time range should cover
const LANES_MAX = 4;
const COLOURS = 8; // defined in page.css; further holders are grey

const endings = { released: "released", lost: "session expired", broken: "revoked" };

/** Builds holds from the events of /v1/history (newest first). Times are ages. A hold whose grant event is missing is
 * omitted, except for the current one, which comes from `lock`. @param {any[]} events @param {any} lock */
export function holdsOf(events, lock) {
	const holds = [], open = new Map();
	for (const event of [...events].reverse()) {
		const key = `${event.session} ${event.token}`;
		if (event.event === "granted") {
			const hold = { person: event, from: event.age_ms, isMinimum: event.age_is_minimum, to: 0, end: null };
			open.set(key, hold);
			holds.push(hold);
		} else if (open.has(key) && event.event in endings) {
			Object.assign(open.get(key), { to: event.age_ms, endIsMinimum: event.age_is_minimum, end: event.revoked ? "broken" : event.event });
			open.delete(key);
		}
	}
	if (open.size === 0 && lock?.holders.length > 0) holds.push({ person: lock.holders[0], from: lock.held_ms, isMinimum: lock.held_is_minimum, to: 0, end: null });
	return holds;
}

/** Assigns a colour to each user and host in order of appearance, so that adjacent holders differ. */
export class Palette {
	#known = new Map();

	of(person) {
		const key = who(person);
		if (!this.#known.has(key)) this.#known.set(key, this.#known.size);
		const i = this.#known.get(key);
		return i < COLOURS ? `c${i}` : "other";
	}
}

/** Returns the shortest time range that covers the last HOLDS_SEEN holds, or all holds if there are fewer. */
export function spanOf(holds) {
	const oldest = holds.at(-HOLDS_SEEN)?.from ?? holds[0]?.from ?? 0;
	return [...SPANS.values()].find((span) => span >= oldest) ?? SPANS.get("1 day");
}

function place(made, from, to, span) {
	const left = Math.max(0, 1 - from / span), right = Math.min(1, 1 - to / span);
	made.style.left = `${left * 100}%`;
	made.style.width = `${Math.max(0, right - left) * 100}%`;
	return right - left;
}

/** Assigns overlapping holds to separate lanes. */
function lanesOf(holds) {
	const ends = [];
	return holds.map((hold) => {
		let lane = ends.findIndex((end) => end >= hold.from);
		if (lane < 0) lane = Math.min(ends.length, LANES_MAX - 1);
		ends[lane] = hold.to;
		return lane;
	});
}

function segment(hold, span, palette) {
	const made = element("div", `hold ${palette.of(hold.person)} ${hold.end ?? "now"}`);
	const part = place(made, hold.from, hold.to, span);
	const { host, program = hold.person.owner } = labelledProcess(hold.person) ?? hold.person;
	// The host comes first, because a narrow bar cuts off the end and holders often have the same user name.
	if (part > 0.09) made.append(element("span", "", [host, program].filter(Boolean).join(" · ") || "unknown"));
	const length = hold.endIsMinimum ? "an unknown time" : elapsed(hold.from - hold.to, hold.isMinimum);
	explain(made, `${identify(hold.person)} for ${length}${hold.end ? `; ${endings[hold.end]} ${elapsed(hold.to, hold.endIsMinimum)} ago` : ", still held"}`);
	return made;
}

/** "7.5 s", "45 min" */
function short(ms) {
	const [size, unit] = ms < 60e3 ? [1e3, "s"] : ms < 3600e3 ? [60e3, "min"] : [3600e3, "h"];
	return `${+(ms / size).toFixed(1)} ${unit}`;
}

/** @param {HTMLElement} into @param {any[]} holds @param {any[]} terms @param {number} span @param {Palette} palette */
export function draw(into, holds, terms, span, palette) {
	const seen = holds.filter((hold) => hold.to < span), lanes = lanesOf(seen);
	const rows = Array.from({ length: Math.max(1, ...lanes.map((lane) => lane + 1)) }, () => element("div", "lane"));
	seen.forEach((hold, i) => rows[lanes[i]].append(segment(hold, span, palette)));

	const leaders = element("div", "lane leaders"), marks = element("div", "marks");
	terms.forEach((term, i) => {
		const until = i === 0 ? 0 : terms[i - 1].age_ms + (terms[i - 1].vacant_ms ?? 0);
		if (until >= span) return;
		const reign = element("div", `reign n${term.leader % 3}`);
		if (place(reign, term.age_ms, until, span) > 0.1) reign.append(element("span", "", `node ${term.leader}`));
		reign.title = `Node ${term.leader} was leader in term ${term.term}`;
		leaders.append(reign);
		if (term.vacant_ms === null || term.age_ms >= span) return;
		const change = element("div", "change");
		change.style.left = `${(1 - term.age_ms / span) * 100}%`;
		change.title = `Node ${term.leader} became leader after ${duration(term.vacant_ms)} with no known leader`;
		marks.append(change);
	});

	const axis = element("div", "axis");
	for (const part of [0, 0.25, 0.5, 0.75, 1]) {
		const tick = element("span", "", part === 1 ? "now" : `−${short((1 - part) * span)}`);
		tick.style.left = `${part * 100}%`;
		axis.append(tick);
	}
	into.replaceChildren(...rows, leaders, marks, axis);
}
