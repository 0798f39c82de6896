/* SPDX-License-Identifier: Apache-2.0 */
#include "gateways/http/base/key_download.h"
#include "common/log/log.h"
#include "common/text/text_file.h"
#include "gateways/base/jwt.h"
#include "tls/system_paths.h"

#include <curl/curl.h>
#include <jansson.h>
#include <string.h>

#define ACCOUNT "/var/run/secrets/kubernetes.io/serviceaccount/"

enum { BODY_BYTES_MAX = 1 << 20, TIMEOUT_MS = 10000, POLL_MS = 100, URL_BYTES_MAX = 2048 };

/* libcurl follows no redirects, verifies certificates and reads the proxy variables by default. With `pod_token`, the
 * server must be the API server. Returns false if an option cannot be set. */
static bool configure(CURL *curl, const char *url, const char *pod_token, FILE *body) {
	return !curl_easy_setopt(curl, CURLOPT_URL, url) && !curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "https") &&
	       !curl_easy_setopt(curl, CURLOPT_USERAGENT, program.name) &&
	       !curl_easy_setopt(curl, CURLOPT_WRITEDATA, body) &&
	       !curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)TIMEOUT_MS) &&
	       !curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L) &&
	       !curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L) && /* does not wait for a stalled name lookup */
	       !curl_easy_setopt(curl, CURLOPT_CAINFO, pod_token ? ACCOUNT "ca.crt" : system_ca_file()) &&
	       !curl_easy_setopt(curl, CURLOPT_CAPATH, pod_token ? NULL : system_ca_directory()) &&
	       !curl_easy_setopt(curl, CURLOPT_PROXY_CAINFO, system_ca_file()) &&
	       !curl_easy_setopt(curl, CURLOPT_PROXY, pod_token ? "" : NULL) &&
	       (!pod_token || (!curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER) &&
			       !curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, pod_token)));
}

/* Unlike curl_easy_perform(), it notices `stopping` at once. */
static CURLcode perform(CURL *curl, const atomic_bool *stopping) {
	CURLM *multi = curl_multi_init();
	const CURLMsg *message;
	CURLcode result;
	int n = !curl_multi_add_handle(multi, curl);

	while (n > 0 && !*stopping && !curl_multi_poll(multi, NULL, 0, POLL_MS, NULL) && !curl_multi_perform(multi, &n))
		continue;
	message = curl_multi_info_read(multi, &n);
	result = message ? message->data.result : CURLE_ABORTED_BY_CALLBACK;
	(void)curl_multi_remove_handle(multi, curl);
	(void)curl_multi_cleanup(multi);
	return result;
}

static const char *describe(CURLcode result) {
	switch (result) {
	case CURLE_OK: return "expected a JSON document with status 200, and no redirect; check the issuer's URL";
	case CURLE_WRITE_ERROR: return "the answer exceeds 1 MiB; check the issuer's URL";
	case CURLE_UNSUPPORTED_PROTOCOL: return "only HTTPS is allowed; correct the issuer's jwks_uri";
	case CURLE_PEER_FAILED_VERIFICATION:
		return "the server's certificate is not trusted; check its name, or set SSL_CERT_FILE to its CA";
	default: return curl_easy_strerror(result);
	}
}

static json_t *get(const char *url, const char *pod_token, const atomic_bool *stopping, char fault[KEY_FAULT_BYTES]) {
	char *text = malloc(BODY_BYTES_MAX), clean[200], status_text[32] = "";
	FILE *body = text ? fmemopen(text, BODY_BYTES_MAX, "w") : NULL; /* a write beyond its end fails */
	CURL *curl = body && setvbuf(body, NULL, _IONBF, 0) == 0 ? curl_easy_init() : NULL;
	const CURLcode result =
		curl && configure(curl, url, pod_token, body) ? perform(curl, stopping) : CURLE_FAILED_INIT;
	json_t *document = NULL;
	long status = 0;

	if (result == CURLE_OK && !curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status))
		(void)snprintf(status_text, sizeof status_text, " (status %ld)", status);
	if (status == 200)
		document = json_loadb(text, (size_t)ftell(body), JSON_REJECT_DUPLICATES, NULL);
	if (!document)
		(void)snprintf(fault, KEY_FAULT_BYTES, "%s%s: %s", log_clean(url, strlen(url), clean, sizeof clean),
			       status_text, describe(result));
	curl_easy_cleanup(curl);
	if (body)
		(void)fclose(body);
	free(text);
	return document;
}

static json_t *discover(const char *issuer_url, const atomic_bool *stopping, char fault[KEY_FAULT_BYTES]) {
	const int n = (int)strlen(issuer_url);
	char url[URL_BYTES_MAX], clean[200];
	json_t *document, *set = NULL;
	const char *issuer, *keys_url;

	(void)snprintf(url, sizeof url, "%.*s/.well-known/openid-configuration", n - (issuer_url[n - 1] == '/'),
		       issuer_url);
	document = get(url, NULL, stopping, fault);
	if (!document)
		return NULL;
	if (json_unpack(document, "{s:s, s:s}", "issuer", &issuer, "jwks_uri", &keys_url) < 0)
		(void)snprintf(fault, KEY_FAULT_BYTES,
			       "its discovery document lacks issuer or jwks_uri; check the URL");
	else if (strcmp(issuer, issuer_url) != 0)
		(void)snprintf(fault, KEY_FAULT_BYTES,
			       "its discovery document names the issuer %s; the configured URL must be the same",
			       log_clean(issuer, strlen(issuer), clean, sizeof clean));
	else
		set = get(keys_url, NULL, stopping, fault);
	json_decref(document);
	return set;
}

json_t *key_download(const char *issuer_url, const atomic_bool *stopping, char fault[KEY_FAULT_BYTES]) {
	const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT");
	size_t n;
	char *token = host && port ? text_file_read(ACCOUNT "token", &n) : NULL, url[URL_BYTES_MAX];
	json_t *set;

	if (token) {
		token[n] = '\0';
		token[strcspn(token, " \t\r\n")] = '\0';
		(void)snprintf(url, sizeof url,
			       strchr(host, ':') ? "https://[%s]:%s/openid/v1/jwks" : "https://%s:%s/openid/v1/jwks",
			       host, port);
	}
	set = token && jwt_has_issuer(token, issuer_url) ? get(url, token, stopping, fault)
							 : discover(issuer_url, stopping, fault);
	free(token);
	return set;
}
