// SPDX-License-Identifier: Apache-2.0
/* eslint-env node */
'use strict';
const dns = require('node:dns');
const {now} = require('./clock');

const LOOKUP_INTERVAL_MS = 1000;
const HINTS = process.platform === 'win32' ? 0 : dns.ADDRCONFIG; // as in net.connect()

/**
 * Keeps the addresses of a DNS name. dns.lookup() needs libuv's thread pool, which the application can fill, so a
 * connection waits for it only until the name has been found once.
 */
class Resolver {
  /** @param {string} name */
  constructor(name) {
    this.name = name;
    /** @type {dns.LookupAddress[]} */
    this.addresses = [];
    this.nextLookup = -Infinity;
    /** @type {Promise<Error | null>} the failure of the latest lookup */
    this.outcome = Promise.resolve(null);
  }

  /** Updates the addresses in the background. They stay as they are if the lookup fails. */
  refresh() {
    if (now() < this.nextLookup) return;
    this.nextLookup = Infinity;
    this.outcome = new Promise(resolve => dns.lookup(this.name, {all: true, hints: HINTS}, (error, addresses) => {
      this.nextLookup = now() + LOOKUP_INTERVAL_MS;
      if (!error) this.addresses = [...new Map(addresses.map(entry => [entry.address, entry])).values()];
      resolve(error);
    }));
  }

  /**
   * Takes the place of dns.lookup() for a new connection.
   * @param {{all?: boolean}} options
   * @param {(error: Error | null, result?: any, family?: any) => void} callback
   */
  async lookup({all}, callback) {
    this.refresh();
    const error = await (this.addresses.length > 0 ? null : this.outcome);
    if (error) callback(error);
    else if (all) callback(null, this.addresses);
    else callback(null, this.addresses[0].address, this.addresses[0].family);
  }
}

module.exports = {Resolver};
