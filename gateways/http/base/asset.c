/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/base/asset.h"

#include <string.h>

/* Symbols defined in asset_files.S. */
#define EMBEDDED(name) extern const char name##_begin[], name##_end[]
EMBEDDED(page_html);
EMBEDDED(page_css);
EMBEDDED(main_js);
EMBEDDED(admin_js);
EMBEDDED(api_js);
EMBEDDED(dom_js);
EMBEDDED(freshness_js);
EMBEDDED(lock_js);
EMBEDDED(locks_js);
EMBEDDED(nodes_js);
EMBEDDED(sessions_js);
EMBEDDED(timeline_js);
EMBEDDED(visitor_js);
EMBEDDED(icon_svg);
EMBEDDED(openapi_json);

static const char script[] = "text/javascript; charset=utf-8";

static const struct asset assets[] = {
	{"/", "text/html; charset=utf-8", page_html_begin, page_html_end},
	{"/page.css", "text/css; charset=utf-8", page_css_begin, page_css_end},
	{"/main.js", script, main_js_begin, main_js_end},
	{"/admin.js", script, admin_js_begin, admin_js_end},
	{"/api.js", script, api_js_begin, api_js_end},
	{"/dom.js", script, dom_js_begin, dom_js_end},
	{"/freshness.js", script, freshness_js_begin, freshness_js_end},
	{"/lock.js", script, lock_js_begin, lock_js_end},
	{"/locks.js", script, locks_js_begin, locks_js_end},
	{"/nodes.js", script, nodes_js_begin, nodes_js_end},
	{"/sessions.js", script, sessions_js_begin, sessions_js_end},
	{"/timeline.js", script, timeline_js_begin, timeline_js_end},
	{"/user.js", script, visitor_js_begin, visitor_js_end},
	{"/icon.svg", "image/svg+xml", icon_svg_begin, icon_svg_end},
	{"/v1/openapi.json", "application/json", openapi_json_begin, openapi_json_end},
};

const struct asset *asset_find(const char *path) {
	for (size_t i = 0; i < sizeof assets / sizeof *assets; i++)
		if (!strcmp(path, assets[i].path))
			return &assets[i];
	return NULL;
}
