/* SPDX-License-Identifier: Apache-2.0 */
/* Embeds each file between two symbols. Paths are relative to gateways/http/. */
	.section .rodata

	.macro embed name, file
	.global \name\()_begin, \name\()_end
\name\()_begin:
	.incbin "\file"
\name\()_end:
	.byte 0
	.endm

	embed page_html, "page/index.html"
	embed page_css, "page/page.css"
	embed main_js, "page/main.js"
	embed admin_js, "page/admin.js"
	embed api_js, "page/api.js"
	embed dom_js, "page/dom.js"
	embed freshness_js, "page/freshness.js"
	embed lock_js, "page/lock.js"
	embed locks_js, "page/locks.js"
	embed nodes_js, "page/nodes.js"
	embed sessions_js, "page/sessions.js"
	embed timeline_js, "page/timeline.js"
	embed visitor_js, "page/user.js"
	embed icon_svg, "page/icon.svg"
	embed openapi_json, "openapi.json"

	.section .note.GNU-stack, "", %progbits
