// SPDX-License-Identifier: Apache-2.0
// The list of sessions, one page at a time.
import { look, repeat } from "./api.js";
import { duration, element, explain, find, number, who, write } from "./dom.js";

const LOOK_MS = 2000;
const PAGE_ROWS = 100;

function cellsOf(session) {
	return [who(session), session.label ?? "", session.id, session.pid === 0 ? "lease" : String(session.pid), duration(session.ttl_ms).replace(".0", ""), number(session.held), number(session.waiting)];
}

const newRow = () => element("tr", "", ...["", "", "", "number", "number", "number", "number"].map((classes) => element("td", classes)));

export function showSessions() {
	const section = find("sessions"), rows = find("session-rows"), count = find("session-count"), search = find("find");
	let offset = 0;

	function show(answer) {
		const { sessions, total, missing_groups: groups } = answer;
		while (rows.children.length > sessions.length) rows.lastChild.remove();
		while (rows.children.length < sessions.length) rows.append(newRow());
		sessions.forEach((session, i) => cellsOf(session).forEach((text, j) => {
			write(rows.children[i].children[j], text);
			explain(rows.children[i].children[j], text);
		}));
		const range = total > PAGE_ROWS ? `${number(answer.offset + 1)}–${number(answer.offset + sessions.length)} of ` : "";
		const missing = groups.length ? ` (incomplete: no response from group ${groups.join(", ")})` : "";
		write(count, `${range}${number(total)} ${search.value.trim() ? "matching" : "open"}${missing}`);
		find("previous").hidden = answer.offset === 0;
		find("next").hidden = answer.offset + PAGE_ROWS >= total;
	}

	const refresh = repeat(LOOK_MS, async () => {
		if (section.hidden) return;
		try {
			const answer = await look("sessions", { find: search.value.trim(), offset, limit: PAGE_ROWS, partial: true });
			if (answer.offset > 0 && answer.sessions.length === 0) turnTo(0);
			else show(answer);
			rows.classList.remove("stale");
		} catch (error) {
			rows.classList.add("stale");
			write(count, error.message);
		}
	});

	function turnTo(first) {
		offset = Math.max(0, first);
		refresh();
	}

	find("previous").addEventListener("click", () => turnTo(offset - PAGE_ROWS));
	find("next").addEventListener("click", () => turnTo(offset + PAGE_ROWS));
	search.addEventListener("input", () => turnTo(0));

	return {
		/** @param {boolean} shown */
		toggle(shown) {
			section.hidden = !shown;
			refresh();
		},
	};
}
