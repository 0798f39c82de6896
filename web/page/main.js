// SPDX-License-Identifier: Apache-2.0
// Entry point of the page. The view and the selected lock are stored in the URL fragment, so that they can be linked.
import { find, visible } from "./dom.js";
import { showLock } from "./lock.js";
import { showLocks } from "./locks.js";
import { showNodes } from "./nodes.js";
import { showSessions } from "./sessions.js";
import { greet } from "./user.js";

const chosen = () => {
	const hash = location.hash;
	try {
		return hash.startsWith("#lock=") ? decodeURIComponent(hash.slice(6)) : null;
	} catch {
		return null; // invalid percent-encoding
	}
};

const choose = (name) => {
	location.hash = name === null ? "" : `lock=${encodeURIComponent(name)}`;
};

await greet().catch(() => {}); // the views below report connection errors
const list = showLocks(choose);
const lock = showLock(() => choose(null));
const sessions = showSessions();

function follow() {
	const name = chosen();
	document.title = name === null ? "lockd" : `${visible(name)} – lockd`;
	document.body.classList.toggle("chosen", name !== null);
	find("locks").hidden = location.hash === "#sessions";
	sessions.toggle(location.hash === "#sessions");
	list.mark(name);
	lock.show(name);
}

showNodes();
addEventListener("hashchange", follow);
follow();

addEventListener("keydown", (event) => {
	const typing = event.target instanceof HTMLInputElement;
	if (event.key === "/" && !typing && !event.ctrlKey && !event.metaKey) {
		event.preventDefault();
		find("find").focus();
	} else if (event.key === "Escape" && !typing && !find("ask").open && chosen() !== null) {
		choose(null);
		find("list").focus();
	}
});
