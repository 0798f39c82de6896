/* SPDX-License-Identifier: Apache-2.0 */
/* Embeds the files, and defines their table of struct asset. File names are relative to gateways/http/. */
	.macro asset path, type, file
	.dc.a 1f, 2f, 3f, 4f
	.pushsection .rodata
1:	.asciz "\path"
2:	.asciz "\type"
3:	.incbin "\file"
4:	.byte 0
	.popsection
	.endm

	.section .data.rel.ro, "aw"
	.balign 16
	.global assets
assets:
	asset "/", "text/html; charset=utf-8", "page/index.html"
	asset "/page.css", "text/css; charset=utf-8", "page/page.css"
	asset "/main.js", "text/javascript; charset=utf-8", "page/main.js"
	asset "/admin.js", "text/javascript; charset=utf-8", "page/admin.js"
	asset "/api.js", "text/javascript; charset=utf-8", "page/api.js"
	asset "/dom.js", "text/javascript; charset=utf-8", "page/dom.js"
	asset "/freshness.js", "text/javascript; charset=utf-8", "page/freshness.js"
	asset "/lock.js", "text/javascript; charset=utf-8", "page/lock.js"
	asset "/locks.js", "text/javascript; charset=utf-8", "page/locks.js"
	asset "/nodes.js", "text/javascript; charset=utf-8", "page/nodes.js"
	asset "/sessions.js", "text/javascript; charset=utf-8", "page/sessions.js"
	asset "/timeline.js", "text/javascript; charset=utf-8", "page/timeline.js"
	asset "/user.js", "text/javascript; charset=utf-8", "page/user.js"
	asset "/icon.svg", "image/svg+xml", "page/icon.svg"
	asset "/v1/openapi.json", "application/json", "openapi.json"
	.dc.a 0, 0, 0, 0

	.section .note.GNU-stack, "", %progbits
