// SPDX-License-Identifier: Apache-2.0
// Client for the API described in openapi.json.

const TOKEN = "lockd-token"; // sessionStorage key; the token is kept until the tab is closed
const TIMEOUT_MS = 10000;

/** An error response of lockd-web, with its lockd status. */
class Refusal extends Error {
	/** @param {{message: string, status: string}} error */
	constructor(error) {
		super(error.message);
		this.status = error.status;
	}
}

/** The credential is missing or refused. If a proxy supplies it, a token that the user enters would not be used. */
export class SignInNeeded extends Error {
	/** @param {string} message @param {boolean} atProxy */
	constructor(message, atProxy) {
		super(message);
		this.atProxy = atProxy;
	}
}

/** Aborted with a SignInNeeded when the user signs out or loses the credential. Only a reload undoes that. */
export const access = new AbortController();

export const storedToken = () => sessionStorage.getItem(TOKEN);
export const forgetToken = () => sessionStorage.removeItem(TOKEN);

/** Returns the JSON of lockd-web. A proxy can answer in its place, with a redirect, HTML or JSON of its own.
 * @param {Response} response @param {string} body @param {boolean} sentToken */
function parse(response, body, sentToken) {
	const document = response.headers.get("Content-Type")?.startsWith("application/json") ? JSON.parse(body) : null;
	if (response.ok && document) return document;
	if (document?.error?.status) {
		if (response.status !== 401) throw new Refusal(document.error);
		const hadToken = /invalid_token/.test(response.headers.get("WWW-Authenticate"));
		throw new SignInNeeded(document.error.message, hadToken && !sentToken);
	}
	if (response.type === "opaqueredirect" || [200, 401, 403].includes(response.status))
		throw new SignInNeeded("your session at the proxy has ended", true);
	throw new Error(`a proxy has answered with status ${response.status}`);
}

/** @param {string} path @param {string|null} token @param {object} [fields] the body of a POST request */
async function send(path, token, fields) {
	const headers = new Headers({ Accept: "application/json" });
	// A header consists of bytes, and fetch() throws for a character that does not fit into one.
	if (token !== null) headers.set("Authorization", `Bearer ${String.fromCharCode(...new TextEncoder().encode(token))}`);
	if (fields) headers.set("Content-Type", "application/json");
	const signal = AbortSignal.timeout(TIMEOUT_MS), method = fields ? "POST" : "GET";
	let response, body;
	try {
		response = await fetch(`v1/${path}`, { method, headers, body: JSON.stringify(fields), signal, redirect: "manual", cache: "no-store" });
		body = await response.text();
	} catch (cause) {
		throw new Error(signal.aborted ? `lockd-web has not answered within ${TIMEOUT_MS / 1000} s` : "lockd-web is unreachable", { cause });
	}
	return parse(response, body, token !== null);
}

/** Never settles after the end of access, so that a late response cannot put data back on the page.
 * @param {string} path @param {object} [fields] @returns {Promise<any>} */
function request(path, fields) {
	return new Promise((resolve, reject) => {
		if (access.signal.aborted) return;
		send(path, storedToken(), fields).then((document) => access.signal.aborted || resolve(document), (error) => {
			if (error instanceof SignInNeeded) access.abort(error);
			if (!access.signal.aborted) reject(error);
		});
	});
}

/** @param {string} path @param {Record<string, string|number|boolean>} [fields] */
export function look(path, fields = {}) {
	return request(`${path}?${new URLSearchParams(Object.entries(fields).map(([name, value]) => [name, String(value)]))}`);
}

/** Resolves to null if the lock is free. @param {string} name */
export const lookAtLock = (name) => look("lock", { name }).catch((error) => (error.status === "NOT_FOUND" ? null : Promise.reject(error)));

/** @param {string} path @param {object} fields */
export const act = (path, fields) => request(path, fields);

/** Stores the token if lockd-web accepts it, and throws otherwise. @param {string} token */
export async function signIn(token) {
	await send("visitor", token);
	sessionStorage.setItem(TOKEN, token);
}

/** Runs `work` with pauses of `ms` while the page is visible. Returns a function that runs it immediately.
 * @param {number} ms @param {() => Promise<unknown>} work */
export function repeat(ms, work, { whileHidden = false } = {}) {
	let timer = 0, running = false, again = false;
	async function run() {
		clearTimeout(timer);
		if (access.signal.aborted) return;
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
		if (whileHidden || !document.hidden) timer = setTimeout(run, ms);
	}
	document.addEventListener("visibilitychange", () => document.hidden || run());
	run();
	return run;
}
