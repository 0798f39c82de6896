// SPDX-License-Identifier: Apache-2.0
// DOM and formatting functions. Client-supplied strings enter the page only through visible() and textContent.

const HIDDEN = /[\p{Default_Ignorable_Code_Point}\p{Control}\u2028\u2029\ufff9-\ufffb]/gu;
const SHAPERS = /\u200c|\u200d|[\ufe00-\ufe0f]|[\u{e0100}-\u{e01ef}]/u; // Persian words and emoji need them
const KEYCAP = /^[\d#*]\ufe0f\u20e3$/u; // the only emoji that begins with an ASCII character

/** Escapes invisible and bidirectional control characters as \xNN per byte, like lockctl.
 * @param {string} text */
export function visible(text) {
	return text.replace(HIDDEN, (character, at) => {
		const before = text.slice(0, at);
		if (KEYCAP.test(text.slice(at - 1, at + 2))) return character;
		if (SHAPERS.test(character) && /[^\0-\x7f]$/u.test(before) && !before.endsWith(character)) return character;
		return [...new TextEncoder().encode(character)].map((byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("");
	});
}

/** @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag @param {string} [classes] @param {...(Node|string)} children */
export function element(tag, classes = "", ...children) {
	const made = document.createElement(tag);
	if (classes) made.className = classes;
	made.append(...children.map((child) => (typeof child === "string" ? visible(child) : child)));
	return made;
}

/** Sets the text only if it changed, to avoid disturbing screen readers and selections. @param {Element} at */
export function write(at, text) {
	const shown = visible(text);
	if (at.textContent !== shown) at.textContent = shown;
}

/** Sets the tooltip. @param {HTMLElement} at @param {string} text */
export function explain(at, text) {
	at.title = visible(text);
}

/** @param {string} id @returns {any} */
export const find = (id) => document.getElementById(id);

/** @param {string} text @param {string} classes @param {() => void} work */
export function button(text, classes, work) {
	const made = Object.assign(element("button", classes, text), { type: "button" });
	made.addEventListener("click", work);
	return made;
}

/** Like replaceChildren(), but leaves an unchanged child in place, where it keeps the focus and a click in progress.
 * @param {Element} parent @param {Element[]} children */
export function arrange(parent, children) {
	for (const child of [...parent.children]) if (!children.includes(child)) child.remove();
	children.forEach((child, i) => parent.children[i] === child || parent.insertBefore(child, parent.children[i] ?? null));
}

/** Returns the URL fragment that lists the locks of a session. @param {string} id */
export const sessionLink = (id) => `#session=${encodeURIComponent(id)}`;

/** Creates a meter for a fraction from 0 to 1. */
export function bar(label) {
	const made = element("div", "meter", element("i"));
	made.setAttribute("role", "meter");
	made.setAttribute("aria-label", label);
	made.setAttribute("aria-valuemin", "0");
	made.setAttribute("aria-valuemax", "100");
	return made;
}

/** @param {HTMLElement} meter @param {number|null} part @param {string} text */
export function fill(meter, part, text) {
	const shown = part === null ? 0 : Math.max(0, Math.min(1, part));
	meter.classList.toggle("low", part !== null && part < 1 / 3);
	meter.classList.toggle("unknown", part === null);
	/** @type {HTMLElement} */ (meter.firstChild).style.transform = `scaleX(${shown})`;
	meter.setAttribute("aria-valuenow", String(Math.round(shown * 100)));
	meter.setAttribute("aria-valuetext", text);
	explain(meter, `${meter.getAttribute("aria-label")}: ${text}`);
}

/** "850 ms", "4.2 s", "3 min 12 s", "5 h 03 min", "2 d 4 h" */
export function duration(ms) {
	const s = Math.floor(ms / 1000), min = Math.floor(s / 60), h = Math.floor(min / 60);
	if (ms < 1000) return `${Math.round(ms)} ms`;
	if (min === 0) return `${(ms / 1000).toFixed(1)} s`;
	if (h === 0) return s % 60 === 0 ? `${min} min` : `${min} min ${s % 60} s`;
	if (h < 24) return `${h} h ${min % 60} min`;
	return `${Math.floor(h / 24)} d ${h % 24} h`;
}

/** Like duration(), with less precision. */
export function roughly(ms) {
	return ms < 1000 ? "now" : ms < 60000 ? `${Math.floor(ms / 1000)} s` : duration(ms).replace(/ \d+ s$/, "");
}

export const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);
export const number = (n) => n.toLocaleString("en");
export const plural = (n, one, many) => `${number(n)} ${n === 1 ? one : many}`;

/** Parses the default label of the Go, Java and Node.js packages. Returns undefined for any other holder. */
export function labelledProcess(person) {
	return person.pid === 0 ? /^(?<program>.+) \(pid (?<pid>[1-9]\d*) on (?<host>.+)\)$/.exec(person.label ?? "")?.groups : undefined;
}

/** "pid 4242" or "lease" */
export function pidText(person) {
	const pid = labelledProcess(person)?.pid ?? person.pid;
	return pid === 0 ? "lease" : `pid ${pid}`;
}

/** Returns the text that follows who(), or null. */
export function labelText(person) {
	const workload = / \[.*/.exec(person.host ?? "")?.[0] ?? "";
	return labelledProcess(person) ? `${pidText(person)}, gateway user ${person.owner}${workload}` : person.label;
}

/** Formats a duration that may be only a lower bound. */
export function elapsed(ms, isMinimum) {
	return `${isMinimum ? "at least " : ""}${duration(ms)}`;
}

/** "alice on build-1" or "worker.js on build-1" */
export function who(person) {
	const labelled = labelledProcess(person);
	if (labelled) return `${labelled.program} on ${labelled.host}`;
	return person.host ? `${person.owner ?? "unknown"} on ${person.host}` : person.owner ?? "unknown";
}

/** Tells the jobs of one host apart: "alice on build-1 (deploy 17, pid 4242)". */
export function identify(person) {
	const details = labelledProcess(person) ? [labelText(person)] : [person.label, pidText(person)];
	return `${who(person)} (${details.filter(Boolean).join(", ")})`;
}

/** Creates a radio group that is operated by mouse or arrow keys.
 * @param {string[]} texts @param {(text: string) => void} choose */
export function radio(label, texts, choose) {
	const group = element("div"), buttons = texts.map((text) => element("button", "", text));
	group.setAttribute("role", "radiogroup");
	group.setAttribute("aria-label", label);
	group.append(...buttons);

	/** @param {string|undefined} text */
	function check(text) {
		buttons.forEach((button, i) => {
			button.setAttribute("aria-checked", String(texts[i] === text));
			button.tabIndex = texts[i] === text ? 0 : -1;
		});
	}
	buttons.forEach((button, i) => {
		button.setAttribute("role", "radio");
		/** @type {HTMLButtonElement} */ (button).type = "button";
		button.addEventListener("click", () => {
			check(texts[i]);
			choose(texts[i]);
		});
		button.addEventListener("keydown", (event) => {
			const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
			if (!step) return;
			event.preventDefault();
			const next = buttons[(i + step + buttons.length) % buttons.length];
			next.focus();
			next.click();
		});
	});
	return { group, check };
}
