// SPDX-License-Identifier: Apache-2.0
'use strict';

/** @typedef {import('./gateway').Gateway} Gateway */
/** @typedef {{gateway: Gateway, address?: string}} Target a gateway's URL, or one of the addresses of its DNS name */

/** @type {(a: Target, b: Target) => boolean} */
const isSame = (a, b) => a.gateway === b.gateway && a.address === b.address;

/** Chooses the target of each attempt. */
class Targets {
  /** @param {Gateway[]} gateways */
  constructor(gateways) {
    this.gateways = gateways;
    /** @type {Target} of the next request */
    this.preferred = {gateway: gateways[0]};
  }

  /**
   * Returns the URLs, followed by the addresses of those that have several.
   * @returns {Target[]}
   */
  all() {
    const addressesOf = (/** @type {Gateway} */ gateway) => {
      // The URL itself usually leads to the first address, so that one comes last.
      const [first, ...others] = gateway.resolver?.addresses ?? [];
      return others.length > 0 ? [...others, first].map(({address}) => ({gateway, address})) : [];
    };
    return [...this.gateways.map(gateway => ({gateway})), ...this.gateways.flatMap(addressesOf)];
  }

  first() {
    const {gateway, address} = this.preferred;
    if (address && !gateway.resolver?.addresses.some(entry => entry.address === address)) this.preferred = {gateway};
    for (const {resolver} of this.gateways) resolver?.refresh();
    return this.preferred;
  }

  /** @param {Target} target */
  after(target) {
    const all = this.all();
    return all[(all.findIndex(other => isSame(other, target)) + 1) % all.length];
  }

  /**
   * @param {Target} target
   * @param {boolean} prefer
   */
  noteAnswer(target, prefer) {
    if (prefer) this.preferred = target;
    target.gateway.hasAnswered = true;
    target.gateway.resolver?.noteAnswer();
  }

  /**
   * Directs further requests away from a target that has failed.
   * @param {Target} target
   */
  avoid(target) {
    if (isSame(target, this.preferred)) this.preferred = this.after(target);
  }
}

exports.Targets = Targets;
exports.isSame = isSame;
