// SPDX-License-Identifier: Apache-2.0
// Entry point of the page. The view and the selected lock are stored in the URL fragment, so that they can be linked.
import { access } from "./api.js";
import { find, sessionLink, visible } from "./dom.js";
import { showLock } from "./lock.js";
import { showLocks } from "./locks.js";
import { showNodes } from "./nodes.js";
import { showSessions } from "./sessions.js";
import { greet } from "./user.js";

/** Parses "#lock=NAME", "#session=ID" and "#session=ID&lock=NAME".
 * @returns {{session: string|null, name: string|null}} */
function chosen() {
	const [, ...parts] = /^#(?:session=([^&]+)&?)?(?:lock=(.+))?$/s.exec(location.hash) ?? [];
	try {
		const [session = null, name = null] = parts.map((part) => part && decodeURIComponent(part));
		return { session, name };
	} catch {
		return { session: null, name: null }; // invalid percent-encoding
	}
}

/** @param {string|null} name */
function choose(name) {
	const { session } = chosen();
	location.hash = [session && sessionLink(session), name && `lock=${encodeURIComponent(name)}`].filter(Boolean).join("&");
}

function close() {
	choose(null);
	find(find("list").hidden ? "find" : "list").focus();
}

await greet();
const list = showLocks(choose);
const lock = showLock(close);
const sessions = showSessions();

function follow() {
	const { session, name } = chosen();
	document.title = name === null ? "lockd" : `${visible(name)} – lockd`;
	document.body.classList.toggle("chosen", name !== null);
	find("locks").hidden = location.hash === "#sessions";
	sessions.toggle(location.hash === "#sessions");
	list.filter(session);
	list.refresh(); // the list is not loaded while it is hidden
	list.mark(name);
	lock.show(name);
}

showNodes();
addEventListener("hashchange", follow, { signal: access.signal });
follow();

addEventListener("keydown", (event) => {
	const typing = event.target instanceof HTMLInputElement;
	if (event.key === "/" && !typing && !event.ctrlKey && !event.metaKey) {
		event.preventDefault();
		find("find").focus();
	} else if (event.key === "Escape" && !typing && !find("ask").open && chosen().name !== null) {
		close();
	}
}, { signal: access.signal });
