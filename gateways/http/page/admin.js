// SPDX-License-Identifier: Apache-2.0
// Admin operations on locks and sessions. Each fixes its target when its dialog opens, and resolves to a sentence that
// names the target and the result, or to null if there is nothing to report.
import { act, look, lookAtLock } from "./api.js";
import { button, capitalize, duration, element, find, identify, number, plural, write } from "./dom.js";

const FENCING = "This is safe only if the resource checks fencing tokens.";
const HOLDERS_LISTED = 10;

/** Asks for confirmation, and runs the chosen operation. The dialog stays open to show its progress and its failure.
 * @param {string} title @param {(string|Element)[]} content
 * @param {Record<string, () => Promise<string>>} choices by label @returns {Promise<string|null>} */
function confirm(title, content, choices) {
	const dialog = find("ask"), progress = element("p", "progress"), cancel = button("Cancel", "", () => dialog.close());
	const buttons = Object.keys(choices).map((label) => Object.assign(element("button", "danger", label), { value: label }));
	/** @type {Promise<string>|null} */
	let pending = null;

	/** @param {string} label */
	async function run(label) {
		for (const each of buttons) each.disabled = true;
		write(cancel, "Close");
		cancel.focus();
		write(progress, "Waiting for the cluster …");
		try {
			await (pending = choices[label]());
			if (progress.isConnected) dialog.close();
		} catch (error) {
			pending = null;
			write(progress, `${capitalize(error.message)}.`);
			for (const each of buttons) each.disabled = error.status === "DENIED";
		}
	}

	// The second half of a double click can land on a button of the dialog that the first half has opened.
	for (const each of buttons) each.addEventListener("click", (event) => event.detail > 1 || run(each.value));
	progress.setAttribute("role", "status");
	dialog.replaceChildren(element("h2", "", title), ...content.map((part) => (typeof part === "string" ? element("p", "", part) : part)),
		progress, element("div", "buttons", cancel, ...buttons));
	dialog.showModal();
	cancel.focus();
	return new Promise((resolve) => dialog.addEventListener("close", () => {
		resolve(pending?.catch((error) => `The request failed at ${new Date().toLocaleTimeString()}: ${error.message}.`) ?? null);
	}, { once: true }));
}

/** @param {string} path @param {object} fields @param {string} done @param {string} gone if the target no longer exists */
async function perform(path, fields, done, gone) {
	try {
		await act(path, fields);
		return done;
	} catch (error) {
		if (["NOT_HOLDER", "NOT_FOUND", "SESSION_EXPIRED"].includes(error.status)) return gone;
		if (error.status !== "DENIED") error.message += "; the operation may still take effect";
		throw error;
	}
}

/** The holders of a semaphore have different tokens, so an operation affects only one of them. */
export const hasSeveralTokens = (lock) => lock.permits > 0 && lock.grants > 1;

/** Describes the grant with the token of `holder`, and returns a function that applies an operation to it. */
function targetOf(lock, holder) {
	const { name } = lock, { token } = holder;
	const holdersIn = (found) => found?.holders.filter((one) => one.token === token) ?? [];
	const named = holdersIn(lock), count = lock.shared ? lock.grants : 1;
	const list = element("ul", "targets", ...named.slice(0, HOLDERS_LISTED).map((one) => element("li", "", `${identify(one)}, token ${token}`)));
	if (count > list.children.length) list.append(element("li", "", `and ${number(count - list.children.length)} more`));
	const text = `${count > 1 ? `the ${number(count)} holders` : identify(holder)} with token ${token}`;
	const others = hasSeveralTokens(lock) ? ` The other ${lock.grants === 2 ? "holder is" : `${number(lock.grants - 1)} holders are`} not affected.` : "";

	/** @param {string} path @param {object} fields @param {string} done */
	async function apply(path, fields, done) {
		// The cluster checks the token, but a session that joins a shared lock gets the same one.
		if (holdersIn(await lookAtLock(name)).some((one) => !named.some(({ session }) => session === one.session)))
			return `Nothing was changed: further holders have joined ${text}.`;
		return perform(path, { name, token, ...fields }, done + others, `This request changed nothing: the grant of ${text} had already ended.`);
	}
	return { list, text, others, apply };
}

export function recall(lock, holder) {
	const { list, text, others, apply } = targetOf(lock, holder);
	return confirm("Recall this lock?", [`This recalls ${lock.name} from:`, list, `A holder that is asked to release the lock usually stops its work.${others}`],
		{ Recall: () => apply("recall", {}, `Asked ${text} to release the lock.`) });
}

/** @param {boolean} now */
export function revoke(lock, holder, now) {
	const { list, text, others, apply } = targetOf(lock, holder);
	const risk = lock.permits > 0 ? "Fencing tokens cannot protect the resource of a semaphore." : FENCING;
	const effect = now ? `The holder may still be running when the next holder starts. ${risk}`
		: "The holder is asked to stop and cannot renew its lease. The next waiter can proceed when the holder releases the lock or the lease expires.";
	const session = !now && holder.held > 1 ? " If the lease expires, the holder also loses the other locks of its session." : "";
	const done = `Revoked the grant of ${text}.`;
	return confirm(`Revoke ${others ? "one holder's permits" : "this lock"}${now ? " immediately" : ""}?`,
		[`This revokes ${lock.name} from:`, list, effect + session + others], { [now ? "Revoke now" : "Revoke"]: () => apply("revoke", { now }, done) });
}

/** A cooldown has no token that the cluster could check, so the history must show that it is still the same one.
 * @param {any[]} events of the lock, newest first */
export function endCooldown(lock, events) {
	const { name } = lock, lastEnd = (list) => list.find(({ event }) => ["released", "lost", "broken"].includes(event));
	const former = lastEnd(events), text = former ? `the cooldown after ${identify(former)} with token ${former.token}` : "the cooldown";
	const gone = `This request changed nothing: ${text} had already ended.`;

	async function apply() {
		const latest = lastEnd((await look("history", { name })).events);
		return latest?.token === former?.token ? perform("wake", { name }, `Ended ${text}.`, gone) : gone;
	}
	return confirm("End this cooldown?", [`This ends ${text}, which keeps ${lock.name} free for another ${duration(lock.rest_left_ms)}.`,
		"The next holder can start at once. If the former holder has lost its session, it may still be running."], { "End cooldown": apply });
}

export function endSession(session) {
	const text = `Session ${session.id} of ${identify(session)}`;
	const end = (now, done) => () => perform("end-session", { id: session.id, now }, `${text} ${done}.`, `${text} had already ended.`);
	return confirm("End this session?", [
		`${text} holds ${plural(session.held, "lock", "locks")}.`,
		"“End session” blocks its renewal, so its locks become free when the client releases them or its lease expires.",
		`“End now” frees them while the client may still be running. ${FENCING}`,
	], { "End session": end(false, "will end when its lease expires, at the latest"), "End now": end(true, "has ended") });
}
