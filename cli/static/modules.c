/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps glibc and OpenSSL from loading the system's modules, which can crash a static program. */
#include <langinfo.h>
#include <locale.h>
#include <nss.h>
#include <openssl/crypto.h>
#include <string.h>

/* Overrides nsswitch.conf with the services that are part of glibc itself. */
__attribute__((constructor)) static void use_built_in_name_services(void) {
	(void)__nss_configure_lookup("hosts", "files dns");
	(void)__nss_configure_lookup("passwd", "files");
}

/* openssl.cnf can name providers and engines. Only the first call can decline OpenSSL's exit handler, as
 * tls/exit_guard.c does. After a failure, later calls of OpenSSL fail too. */
__attribute__((constructor)) static void ignore_openssl_configuration(void) {
	(void)OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL);
}

/* The linker's option --wrap defines these names. */
char *glibc_setlocale(int category, const char *locale) __asm__("__real_setlocale");
char *restricted_setlocale(int category, const char *locale) __asm__("__wrap_setlocale");

/* Translated messages, and character sets other than ASCII and UTF-8, can need conversion modules. */
char *restricted_setlocale(int category, const char *locale) {
	if (locale && (!glibc_setlocale(LC_CTYPE, locale) || strcmp(nl_langinfo(CODESET), "UTF-8") != 0))
		(void)glibc_setlocale(LC_CTYPE, "C");
	return glibc_setlocale(category, NULL);
}
