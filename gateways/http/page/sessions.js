// SPDX-License-Identifier: Apache-2.0
// The list of sessions, one page at a time.
import { endSession } from "./admin.js";
import { look, repeat } from "./api.js";
import { arrange, button, duration, element, explain, find, labelledProcess, number, sessionLink, who, write } from "./dom.js";
import { Freshness } from "./freshness.js";
import { globalPermissions, visitor } from "./user.js";

const LOOK_MS = 2000;
const PAGE_ROWS = 100;

function cellsOf(session) {
	return [who(session), session.label ?? "", session.id, session.pid === 0 ? labelledProcess(session)?.pid ?? "lease" : String(session.pid), duration(session.ttl_ms).replace(".0", ""), number(session.held), number(session.waiting)];
}

/** A user can end the sessions of the same principal, and an administrator all. */
function mayEnd(session) {
	return visitor.may_act && globalPermissions !== null && (globalPermissions.admin || session.principal === globalPermissions.principal);
}

/** Creates the row of one session. It is never reused for another, so its button cannot change its target.
 * @param {string} id @param {(session: any) => void} end */
function newRow(id, end) {
	let latest;
	const link = Object.assign(element("a"), { href: sessionLink(id) });
	const cells = ["", "", "", "number", "number", "number", "number"].map((classes) => element("td", classes));
	const actions = element("div", "actions"), endButton = button("End …", "", () => end(latest));
	const texts = cells.map((cell, i) => (i === 2 ? cell.appendChild(link) : cell));

	function update(session) {
		latest = session;
		arrange(actions, mayEnd(session) ? [endButton] : []);
		cellsOf(session).forEach((text, i) => {
			write(texts[i], text);
			explain(texts[i], texts[i] === link ? "Show the locks of this session" : text);
		});
	}
	return { row: element("tr", "", ...cells, element("td", "", actions)), update };
}

export function showSessions() {
	const section = find("sessions"), rows = find("session-rows"), count = find("session-count"), search = find("find");
	const previous = find("previous"), next = find("next"), said = find("session-said"), table = section.querySelector(".table");
	let offset = 0, shown = new Map(), word = ""; // `word` is the search that the rows belong to
	const freshness = new Freshness(section, find("sessions-age"), () => word === search.value.trim() || clear("Searching …"));

	/** @param {string} text */
	function clear(text) {
		rows.replaceChildren();
		previous.hidden = next.hidden = true;
		freshness.emptied();
		write(count, text);
	}

	async function end(session) {
		const result = await endSession(session);
		write(said, result ?? "");
		if (result !== null) table.focus(); // the button is about to be removed
		refresh();
	}

	function show(answer) {
		const { sessions, total, missing_groups: groups } = answer;
		shown = new Map(sessions.map(({ id }) => [id, shown.get(id) ?? newRow(id, end)]));
		for (const session of sessions) shown.get(session.id).update(session);
		arrange(rows, [...shown.values()].map(({ row }) => row));
		const range = total > PAGE_ROWS ? `${number(answer.offset + 1)}–${number(answer.offset + sessions.length)} of ` : "";
		const missing = groups.length ? ` (incomplete: no response from group ${groups.join(", ")})` : "";
		write(count, `${range}${number(total)} ${word ? "matching" : "open"}${missing}`);
		const focused = document.activeElement;
		previous.hidden = answer.offset === 0;
		next.hidden = answer.offset + PAGE_ROWS >= total;
		if ([previous, next].some((each) => each === focused && each.hidden)) [previous, next, table].find((each) => !each.hidden).focus();
	}

	const refresh = repeat(LOOK_MS, async () => {
		if (section.hidden) return;
		const asked = search.value.trim();
		try {
			const answer = await look("sessions", { find: asked, offset, limit: PAGE_ROWS, partial: true });
			word = asked;
			freshness.loaded();
			if (answer.offset > 0 && answer.sessions.length === 0) turnTo(0);
			else show(answer);
		} catch (error) {
			freshness.failed();
			if (error.status === "DENIED" || asked !== word) clear(error.message);
			else write(count, error.message);
		}
	});

	function turnTo(first) {
		offset = Math.max(0, first);
		refresh();
	}

	previous.addEventListener("click", () => turnTo(offset - PAGE_ROWS));
	next.addEventListener("click", () => turnTo(offset + PAGE_ROWS));
	search.addEventListener("input", () => turnTo(0));

	return {
		/** @param {boolean} open */
		toggle(open) {
			section.hidden = !open;
			write(said, "");
			refresh();
		},
	};
}
