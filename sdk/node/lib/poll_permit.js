// SPDX-License-Identifier: Apache-2.0
'use strict';
const {waitFor} = require('./cancellation');
const {LONG_POLLS_MAX} = require('./descriptors');

const MANY_WAITERS = 8;

// All clients share these, like the descriptors.
/** @type {Set<PollPermit>} */
const granted = new Set();
/** @type {Set<PollPermit>} in the order of arrival */
const queue = new Set();

/** Lets a waiter occupy its own connection with long polls. Permits are granted in the order of the waiters. */
class PollPermit {
  /** @type {((value?: unknown) => void) | undefined} */
  #onGrant;

  /** Returns whether the permit is granted. Otherwise it stays queued until release(). */
  request() {
    if (!granted.has(this)) (granted.size < LONG_POLLS_MAX ? granted : queue).add(this);
    return granted.has(this);
  }

  /**
   * Waits after request() has failed, until the permit is granted.
   * @param {number} limitMs
   * @param {import('./cancellation').Scope} scope
   */
  wait(limitMs, scope) {
    return waitFor(new Promise(resolve => { this.#onGrant = resolve; }), limitMs, scope);
  }

  release() {
    queue.delete(this);
    if (!granted.delete(this) || queue.size === 0) return;
    const [next] = queue;
    queue.delete(next);
    granted.add(next);
    next.#onGrant?.();
  }
}

/** Returns whether batches of long polls would save more connections than they and their probe need. */
exports.areWaitersMany = () => granted.size >= MANY_WAITERS;
exports.PollPermit = PollPermit;
