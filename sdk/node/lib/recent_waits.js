// SPDX-License-Identifier: Apache-2.0
'use strict';
const {now} = require('./clock');
const {SHORT_POLL_MS} = require('./gateway');

const COUNT_MAX = 32;
const AGE_MS_MAX = 1000;
// A first poll is a few times as long as the previous wait. It stays short, because it delays a failover.
const FIRST_POLL_FACTOR = 4;
const FIRST_POLL_MS_MAX = 200;

/**
 * The acquires that were granted during a long poll. Each has left an idle connection, and shows that its lock is
 * contended. One further acquire of that lock can therefore skip the short poll.
 */
class RecentWaits {
  /** @type {{name: string, lengthMs: number, ended: number}[]} oldest first */
  waits = [];

  /**
   * @param {string} name
   * @param {number} began
   */
  add(name, began) {
    if (this.waits.length === COUNT_MAX) this.waits.shift();
    this.waits.push({name, lengthMs: now() - began, ended: now()});
  }

  /**
   * Returns how long the first request of an acquire may wait for the lock.
   * @param {string} name
   */
  takeFirstPollMs(name) {
    const {waits} = this;
    while (waits.length > 0 && now() - waits[0].ended > AGE_MS_MAX) waits.shift();
    const index = waits.findIndex(wait => wait.name === name);
    if (index < 0) return SHORT_POLL_MS;
    const [{lengthMs}] = waits.splice(index, 1);
    return Math.max(Math.min(FIRST_POLL_FACTOR * lengthMs, FIRST_POLL_MS_MAX), SHORT_POLL_MS);
  }
}

exports.RecentWaits = RecentWaits;
