/* SPDX-License-Identifier: Apache-2.0 */
/* While a CA is being replaced, a node's new certificate names the old CA in a further URI among its subject alternative
 * names: this prefix, and the first 16 hexadecimal digits of the SHA-256 digest of the CA's public key. The URI only
 * causes warnings, and has no effect on trust. */
#ifndef API_REPLACED_CA_H
#define API_REPLACED_CA_H

#define REPLACED_CA_URI "lockd:replaces-ca:"

#endif
