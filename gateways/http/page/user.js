// SPDX-License-Identifier: Apache-2.0
// The current user, and the sign-in button that is shown if lockd-web has a user file.
import { look, signIn } from "./api.js";
import { element, find, write } from "./dom.js";

/** @type {{name: string|null, has_visitors: boolean, may_act: boolean, why_not: string|null}} */
export let visitor = { name: null, has_visitors: false, may_act: false, why_not: "permissions have not been loaded" };

/** @param {string} why */
function askToken(why) {
	const dialog = find("ask"), field = element("input"), said = element("p", "", why);
	const form = element("form", "", element("h2", "", "Sign in"), said, field, element("div", "buttons", element("button", "primary", "Sign in")));
	field.type = "password";
	field.required = true;
	field.autocomplete = "off";
	field.setAttribute("aria-label", "Bearer token");
	form.method = "dialog";
	form.addEventListener("submit", () => {
		signIn(field.value.trim());
		location.reload();
	});
	dialog.replaceChildren(form);
	if (!dialog.open) dialog.showModal();
	field.focus();
}

/** Loads the current user and sets up the sign-in button. */
export async function greet() {
	const button = find("visitor");
	try {
		visitor = await look("visitor");
	} catch (error) {
		if (error.code !== 401) throw error;
		signIn(null);
		button.hidden = false; // reopens the dialog after Escape
		write(button, "Sign in");
		button.addEventListener("click", () => askToken("Enter your bearer token."));
		askToken(`Enter your bearer token (${error.message}).`);
		return;
	}
	button.hidden = !visitor.has_visitors;
	write(button, visitor.name === null ? "Sign in" : `${visitor.name} · sign out`);
	button.addEventListener("click", () => {
		if (visitor.name === null) {
			askToken("Enter your bearer token to recall and revoke locks. The cluster's access rules apply.");
			return;
		}
		signIn(null);
		location.reload();
	});
}
