// SPDX-License-Identifier: Apache-2.0
'use strict';
const {createHash, randomUUID} = require('node:crypto');
const dns = require('node:dns');
const {now} = require('./clock');

const LOOKUP_INTERVAL_MS = 1000; // while attempts fail or connections are opened
const REFRESH_INTERVAL_MS = 10000; // while the client sends requests
const ADDRESS_LIFETIME_MS = 30000;
const LOOKUP_PATIENCE_MS = 1000; // lookups that fail or hang for this time are a DNS outage
const HINTS = process.platform === 'win32' ? 0 : dns.ADDRCONFIG; // as in net.connect()

/**
 * Keeps the addresses of a DNS name. dns.lookup() needs libuv's thread pool, which the application can fill, so a
 * connection waits for it only if no address is known. Addresses expire unless a lookup or an answer of the gateway
 * confirms them, because another host may get them.
 */
class Resolver {
  /** @param {string} name */
  constructor(name) {
    this.name = name;
    this.salt = randomUUID(); // gives this client its own order of the addresses
    /** @type {dns.LookupAddress[]} */
    this.found = [];
    this.expiry = -Infinity;
    this.lookedUp = -Infinity; // when the latest lookup ended; Infinity while one is running
    this.outageFrom = Infinity; // is finite until a lookup succeeds
    /** @type {Promise<Error | null>} the failure of the latest lookup */
    this.outcome = Promise.resolve(null);
  }

  get addresses() {
    return now() < this.expiry ? this.found : [];
  }

  noteAnswer() {
    if (now() < this.expiry) this.expiry = now() + ADDRESS_LIFETIME_MS;
  }

  /**
   * Restores expired addresses if a DNS outage would otherwise cost a holder its lock.
   * @param {boolean} ofHolder
   */
  noteFailure(ofHolder) {
    this.refresh(LOOKUP_INTERVAL_MS);
    if (ofHolder && now() >= this.outageFrom) this.expiry = now() + ADDRESS_LIFETIME_MS;
  }

  /** Starts a lookup in the background, unless one has ended within the interval. */
  refresh(intervalMs = REFRESH_INTERVAL_MS) {
    if (now() < this.lookedUp + intervalMs) return;
    if (this.outageFrom === Infinity || now() >= this.lookedUp + ADDRESS_LIFETIME_MS) // an old failure says nothing
      this.outageFrom = now() + LOOKUP_PATIENCE_MS;
    this.lookedUp = Infinity;
    this.outcome = new Promise(resolve => dns.lookup(this.name, {all: true, hints: HINTS}, (error, addresses) => {
      this.lookedUp = now();
      if (!error) {
        const keyOf = (/** @type {dns.LookupAddress} */ {address, family}) =>
          `${family !== addresses[0].family ? 1 : 0}${createHash('sha256').update(this.salt + address).digest('hex')}`;
        this.found = [...new Map(addresses.map(entry => [keyOf(entry), entry]))].sort().map(([, entry]) => entry);
        this.expiry = now() + ADDRESS_LIFETIME_MS;
        this.outageFrom = Infinity;
      }
      resolve(error);
    }));
  }

  /**
   * Takes the place of dns.lookup() for a new connection.
   * @param {{all?: boolean}} options
   * @param {(error: Error | null, result?: any, family?: any) => void} callback
   */
  async lookup({all}, callback) {
    this.refresh(LOOKUP_INTERVAL_MS);
    const error = await (this.addresses.length > 0 ? null : this.outcome);
    if (error) callback(error);
    else if (all) callback(null, this.found);
    else callback(null, this.found[0].address, this.found[0].family);
  }
}

exports.Resolver = Resolver;
