// SPDX-License-Identifier: Apache-2.0
// Admin operations on locks and sessions, with their confirmation dialogs. Each resolves to a sentence that states its
// result, or to null if the user cancels.
import { act } from "./api.js";
import { element, find, number, plural, who } from "./dom.js";

const FENCING = "This is safe only if the resource checks fencing tokens.";

/** Resolves to the label of the button that the user chose, or to null for Cancel.
 * @param {string} title @param {string[]} paragraphs @param {string[]} labels @returns {Promise<string|null>} */
function confirm(title, paragraphs, labels) {
	const dialog = find("ask");
	const choices = labels.map((label) => Object.assign(element("button", "danger", label), { value: label }));
	const form = element("form", "", element("h2", "", title), ...paragraphs.map((text) => element("p", "", text)),
		element("div", "buttons", element("button", "", "Cancel"), ...choices));
	form.setAttribute("method", "dialog");
	dialog.replaceChildren(form);
	dialog.returnValue = "";
	dialog.showModal();
	return new Promise((resolve) => dialog.addEventListener("close", () => resolve(dialog.returnValue || null), { once: true }));
}

/** @param {string} path @param {object} fields @param {string} done @returns {Promise<string>} */
async function perform(path, fields, done) {
	try {
		await act(path, fields);
		return done;
	} catch (error) {
		if (error.status === "NOT_HOLDER") return "Nothing was changed: that holder no longer holds the lock.";
		return error.status === "SESSION_EXPIRED" ? "The session has already ended." : error.message;
	}
}

/** The holders of a semaphore have different tokens, so an operation affects only one of them. */
export const hasSeveralTokens = (lock) => lock.permits > 0 && lock.grants > 1;

const holdersOf = (lock, holder) => (lock.shared && lock.grants > 1 ? `all ${number(lock.grants)} holders` : who(holder));

/** @returns {Promise<string>} */
export function recall(lock, holder) {
	return perform("recall", { name: lock.name, token: holder.token }, `Asked ${holdersOf(lock, holder)} to release the lock.`);
}

/** @param {boolean} now @returns {Promise<string|null>} */
export async function revoke(lock, holder, now) {
	const from = holdersOf(lock, holder), one = hasSeveralTokens(lock);
	const others = one ? ` The other ${lock.grants === 2 ? "holder is" : `${number(lock.grants - 1)} holders are`} not affected.` : "";
	const risk = lock.permits > 0 ? "Fencing tokens cannot protect the resource of a semaphore." : FENCING;
	const effect = now ? `The holder may still be running when the next holder starts. ${risk}`
		: "The holder is asked to stop and cannot renew its lease. The next waiter can proceed when the holder releases the lock or the lease expires.";
	const title = `Revoke ${one ? "one holder's permits" : "this lock"}${now ? " immediately" : ""}?`;
	if (!(await confirm(title, [`This revokes ${lock.name} from ${from}${one ? ` (session ${holder.session})` : ""}.${others}`, effect], [now ? "Revoke now" : "Revoke"]))) return null;
	const subject = one ? `The permits of ${from}` : "The lock";
	const result = now ? `${subject} ${one ? "were" : "was"} revoked.` : `${subject} will be free when the holder releases the lock or its lease expires.`;
	return perform("revoke", { name: lock.name, token: holder.token, now }, result + others);
}

/** @param {string} name @returns {Promise<string>} */
export const endCooldown = (name) => perform("wake", { name }, "The cooldown has ended.");

/** @returns {Promise<string|null>} */
export async function endSession(session) {
	const choice = await confirm("End this session?", [
		`Session ${session.id} of ${who(session)} holds ${plural(session.held, "lock", "locks")}.`,
		"“End session” blocks its renewal, so its locks become free when the client releases them or its lease expires.",
		`“End now” frees them while the client may still be running. ${FENCING}`,
	], ["End session", "End now"]);
	if (choice === null) return null;
	const now = choice === "End now";
	return perform("end-session", { id: session.id, now }, `Session ${session.id} ${now ? "has ended" : "will end when its lease expires, at the latest"}.`);
}
