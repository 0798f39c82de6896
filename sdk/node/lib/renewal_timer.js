// SPDX-License-Identifier: Apache-2.0
// Wakes the renewals that are due in one callback of the event loop, so that they share a batch.
/* eslint-env node */
'use strict';
const {at, now} = require('./clock');

const LATE_MS = 100;

class RenewalTimer {
  constructor() {
    /** @type {Map<number, {sleepers: Set<() => void>, cancel: () => void}>} by the time at which they are due */
    this.timers = new Map();
  }

  /**
   * Waits until now() has reached the time or the scope is aborted.
   * @param {number} time
   * @param {import('./cancellation').Scope} scope
   * @returns {Promise<void>}
   */
  sleepUntil(time, scope) {
    if (scope.aborted) return Promise.resolve();
    const timer = this.timers.get(time) ?? {sleepers: new Set(), cancel: at(time, () => this.fire(time))};
    this.timers.set(time, timer);
    return new Promise(resolve => {
      const wake = () => {
        forget();
        resolve();
        timer.sleepers.delete(wake);
        if (timer.sleepers.size > 0) return;
        timer.cancel();
        this.timers.delete(time);
      };
      const forget = scope.onAbort(wake);
      timer.sleepers.add(wake);
    });
  }

  /**
   * After a blocked event loop, other timers are due too. Separate batches would each need a connection.
   * @param {number} time
   */
  fire(time) {
    const current = now();
    const times = current < time + LATE_MS ? [time] : [...this.timers.keys()].filter(other => other <= current);
    for (const due of times) this.timers.get(due)?.sleepers.forEach(wake => wake());
  }
}

module.exports = {RenewalTimer};
