// SPDX-License-Identifier: Apache-2.0
'use strict';
const {isIP} = require('node:net');
const {now} = require('./clock');

const SPARE_INTERVAL_MS = 20000;
const SPARE_TTL_MS = 50000; // with this TTL, renewals are too rare to keep a connection, and leave time for a handshake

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
    this.spareDue = -Infinity;
    this.inUse = this.preferred; // after the latest timely renewal
    for (const gateway of gateways) gateway.countTargets = () => this.all().length;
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

  /**
   * @param {Target} target
   * @param {boolean} [renews] a renewal skips the URL after its first address, to which the URL would lead again
   */
  after(target, renews) {
    const all = this.all();
    const next = (all.findIndex(other => isSame(other, target)) + 1) % all.length;
    return all[renews && next === 0 && target.address && target.gateway === all[0].gateway ? 1 : next];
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
   * Keeps a connection to the gateway that would get the renewals next, so that a crash needs no handshake.
   * @param {number} ttlMs of a lease that has been renewed in time
   * @param {import('./cancellation').Scope[]} scopes
   */
  keepSpare(ttlMs, scopes) {
    if (ttlMs >= SPARE_TTL_MS) return;
    const used = this.first();
    // The random time spreads the handshakes of clients that have started together.
    if (now() > this.spareDue + SPARE_INTERVAL_MS) this.spareDue = now() + Math.random() * SPARE_INTERVAL_MS;
    // After a move, the next gateway may be the one that is draining, and a connection to it would be wasted.
    else if (!isSame(used, this.inUse)) this.spareDue = now() + (1 + Math.random()) * SPARE_INTERVAL_MS;
    this.inUse = used;
    if (now() < this.spareDue) return;
    this.spareDue = now() + SPARE_INTERVAL_MS;
    const {gateway, address} = this.after(used, true);
    const isOther = gateway !== used.gateway || address && isIP(address) === gateway.resolver?.addresses[0].family;
    if (isOther && gateway.url.startsWith('https:')) gateway.ping(address, scopes).catch(() => {});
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
