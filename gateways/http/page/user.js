// SPDX-License-Identifier: Apache-2.0
// The current user: signing in, permissions, and the removal of all data when the user's access ends.
import { SignInNeeded, access, forgetToken, look, repeat, signIn, storedToken } from "./api.js";
import { button, capitalize, element, find, write } from "./dom.js";

const LOOK_MS = 2000;

/** @typedef {{principal: string, has_rules: boolean, revoke: boolean, admin: boolean}} Permissions */

/** Null until it is loaded.
 * @type {{name: string|null, workload?: string, has_visitors: boolean, may_act: boolean, why_not: string|null}|null} */
export let visitor = null;

/** The user's permissions for the empty prefix. Null until they are loaded. @type {Permissions|null} */
export let globalPermissions = null;

/** @param {string} why */
function askToken(why) {
	const dialog = find("ask"), field = element("input"), said = element("p", "", why);
	const buttons = element("div", "buttons", button("Cancel", "", () => dialog.close()), element("button", "primary", "Sign in"));
	const form = element("form", "", element("h2", "", "Sign in"), said, field, buttons);
	Object.assign(field, { type: "password", required: true, autocomplete: "off" });
	field.setAttribute("aria-label", "Bearer token");
	said.setAttribute("role", "status");
	form.addEventListener("submit", async (event) => {
		event.preventDefault();
		write(said, "Checking the token …");
		try {
			await signIn(field.value.trim());
			location.reload();
		} catch (error) {
			write(said, `${capitalize(error.message)}. Try again.`);
			field.select();
		}
	});
	dialog.replaceChildren(form);
	dialog.showModal();
	field.focus();
}

/** Sets the button in the header, or hides it. @param {string} text @param {(() => void)|null} work */
function offer(text, work) {
	Object.assign(find("visitor"), { hidden: work === null, onclick: work });
	write(find("visitor"), text);
}

const forgetLink = () => history.replaceState(null, "", location.pathname);

function removeData() {
	/** @type {SignInNeeded} */
	const { message, atProxy } = access.signal.reason;
	// A link that was opened before signing in is kept, so that it leads to its lock afterwards.
	if (visitor !== null || storedToken() !== null) forgetLink();
	addEventListener("hashchange", forgetLink); // the Back button
	forgetToken();
	document.title = "lockd";
	for (const part of document.querySelectorAll("body > :not(header, dialog), .search, #identity")) part.remove();
	find("ask").close();
	find("ask").replaceChildren();
	find("state").className = "gone";
	write(find("state"), `Not signed in: ${message}`);
	if (atProxy) {
		offer("Reload", () => location.reload());
		return;
	}
	offer("Sign in", () => askToken("Enter your bearer token."));
	askToken(`Enter your bearer token (${message}).`);
}

/** The reload shows what an anonymous client may see. */
function signOut() {
	access.abort(new SignInNeeded("you have signed out", false));
	location.reload();
}

/** The page cannot withdraw a client certificate or a proxy's token, so it then offers no sign-out. */
function showUser() {
	if (storedToken() !== null) offer(visitor.name === null ? "Sign out" : `${visitor.name} · sign out`, signOut);
	else if (visitor.name !== null) write(find("identity"), `Signed in as ${visitor.name}${visitor.workload ? ` (${visitor.workload})` : ""}`);
	else if (visitor.has_visitors) offer("Sign in", () => askToken("Enter your bearer token to recall and revoke locks. The cluster's access rules apply."));
}

/** Resolves when the user is known, and keeps checking the credential. Never resolves if it is refused. */
export async function greet() {
	access.signal.addEventListener("abort", removeData);
	await new Promise((resolve) => repeat(LOOK_MS, async () => {
		try {
			const found = await look("visitor");
			if (visitor !== null && found.name !== visitor.name) {
				access.abort(new SignInNeeded("the signed-in user has changed", storedToken() === null));
				return;
			}
			visitor = found;
			showUser();
			resolve(undefined);
		} catch (error) {
			if (visitor === null) write(find("state"), `Cannot load the user (${error.message}); retrying`);
		}
	}, { whileHidden: true })); // the title of a background tab can name a lock
	repeat(LOOK_MS, async () => {
		globalPermissions = await look("permissions").catch(() => globalPermissions);
	});
}
