// SPDX-License-Identifier: Apache-2.0
// Marks a view whose data is old, and states the age. A timer does this, because a request can hang instead of failing.
import { repeat } from "./api.js";
import { duration, write } from "./dom.js";

const CHECK_MS = 500;
const OLD_MS = 4000; // twice the longest pause between the requests of a view

/** The style sheet dims a view of the class "stale", and hides its actions. */
export class Freshness {
	#view;
	#notice;
	/** By the wall clock, which also runs while the computer sleeps. @type {number|null} */
	#loadedAt = null;
	#hasFailed = false;

	/** @param {HTMLElement} view @param {HTMLElement} notice @param {() => void} [whileStale] */
	constructor(view, notice, whileStale) {
		this.#view = view;
		this.#notice = notice;
		repeat(CHECK_MS, async () => {
			this.#show();
			if (this.isStale) whileStale?.();
		});
	}

	get isStale() {
		return this.#loadedAt !== null && (this.#hasFailed || Date.now() - this.#loadedAt > OLD_MS);
	}

	#show() {
		this.#view.classList.toggle("stale", this.isStale);
		this.#notice.hidden = !this.isStale;
		if (!this.isStale) return;
		const age = duration(Math.max(1000, Date.now() - this.#loadedAt)).replace(/\.\d/, "");
		write(this.#notice, `Out of date: last updated ${age} ago, at ${new Date(this.#loadedAt).toLocaleTimeString()}.`);
	}

	loaded() {
		this.#loadedAt = Date.now();
		this.#hasFailed = false;
		this.#show();
	}

	failed() {
		this.#hasFailed = true;
		this.#show();
	}

	/** The view shows no data. */
	emptied() {
		this.#loadedAt = null;
		this.#show();
	}
}
