// SPDX-License-Identifier: Apache-2.0
// Client for the API described in openapi.json.

/** An error response, with its lockd status, message and HTTP status code. */
export class Refusal extends Error {
	constructor(error, code) {
		super(error.message);
		this.status = error.status;
		this.code = code;
	}
}

const TOKEN = "lockd-token"; // sessionStorage key; the token is kept until the tab is closed

/** @param {string|null} token */
export function signIn(token) {
	if (token === null) sessionStorage.removeItem(TOKEN);
	else sessionStorage.setItem(TOKEN, token);
}

/** @returns {Record<string, string>} */
function headers() {
	const token = sessionStorage.getItem(TOKEN);
	return token === null ? {} : { Authorization: `Bearer ${token}` };
}

async function answer(response) {
	const document = await response.json();
	if (document.error) throw new Refusal(document.error, response.status);
	return document;
}

/** @param {string} path @param {Record<string, string|number|boolean>} [fields] @returns {Promise<any>} */
export async function look(path, fields = {}) {
	const query = new URLSearchParams(Object.entries(fields).map(([name, value]) => [name, String(value)]));
	// @ts-ignore: The declarations of TypeScript 4.8 lack this function.
	const signal = AbortSignal.timeout(10000);
	return answer(await fetch(`v1/${path}?${query}`, { headers: headers(), signal }));
}

/** @param {string} path @param {object} fields */
export async function act(path, fields) {
	const all = { ...headers(), "Content-Type": "application/json" };
	return answer(await fetch(`v1/${path}`, { method: "POST", headers: all, body: JSON.stringify(fields) }));
}

/** Runs `work` with pauses of `ms` while the page is visible. Returns a function that runs it immediately. */
export function repeat(ms, work) {
	let timer = 0, running = false, again = false;
	async function run() {
		clearTimeout(timer);
		if (running) {
			again = true;
			return;
		}
		running = true;
		do {
			again = false;
			await work();
		} while (again);
		running = false;
		if (!document.hidden) timer = setTimeout(run, ms);
	}
	document.addEventListener("visibilitychange", () => document.hidden || run());
	run();
	return run;
}
