// SPDX-License-Identifier: Apache-2.0
'use strict';
const {sleep} = require('./cancellation');
const {now, onTimeout} = require('./clock');
const {LockdError} = require('./error');
const {Window} = require('./window');

const ADMITTED_MAX = 256;
const ADMITTED_MAX_IF_BEHIND = 8;
const ADMISSION_MS = 1000; // an unanswered acquire then makes room for another
const BEHIND_MS = 2000;
const RETRIES_MAX = 4;
const RETRY_MS = 100;

/** @typedef {() => void} Leave must be called when the acquire has its first answer */

/** Limits the new acquires of a client, so that they cannot take the time that its renewals need. */
class Admission {
  constructor() {
    this.admitted = 0;
    this.admittedWhileBehind = 0;
    this.behindUntil = -Infinity;
    /** @type {Set<(leave: Leave) => void>} in the order of arrival */
    this.queue = new Set();
    this.retries = new Window(RETRIES_MAX);
  }

  /**
   * Admits a further round through the gateways for an acquire that a limit has refused. The back-off of each call
   * alone would let the refused requests grow with the number of calls.
   * @param {import('./cancellation').Scope} call its end makes room at once
   * @param {() => void} start
   */
  retry(call, start) {
    this.retries.enter(() => {
      if (call.aborted) return undefined;
      start();
      return sleep(RETRY_MS, call);
    });
  }

  /** Only for successful renewals. Fewer acquires would not help those that fail in an outage. */
  noteLateRenewal() {
    this.behindUntil = now() + BEHIND_MS;
  }

  /** Returns undefined if the acquire must wait. */
  tryEnter() {
    return this.queue.size === 0 ? this.admit() : undefined;
  }

  /**
   * Waits after tryEnter() has failed. Rejects with UNAVAILABLE if the scope is aborted.
   * @param {string} lockName
   * @param {import('./cancellation').Scope} scope
   * @returns {Promise<Leave>}
   */
  wait(lockName, scope) {
    return new Promise((resolve, reject) => {
      this.queue.add(resolve);
      scope.onAbort(() => {
        if (this.queue.delete(resolve))
          reject(new LockdError('UNAVAILABLE', 'earlier acquires of this client are still unanswered', {lockName}));
      });
    });
  }

  /** @returns {Leave | undefined} */
  admit() {
    if (this.admitted === ADMITTED_MAX) return undefined;
    const isBehind = now() < this.behindUntil;
    if (isBehind && this.admittedWhileBehind === ADMITTED_MAX_IF_BEHIND) return undefined;
    this.admitted++;
    if (isBehind) this.admittedWhileBehind++;
    let hasLeft = false;
    const leave = () => {
      if (hasLeft) return;
      hasLeft = true;
      cancelTimer();
      this.admitted--;
      if (isBehind) this.admittedWhileBehind--;
      this.admitQueued();
    };
    const cancelTimer = onTimeout(ADMISSION_MS, leave);
    return leave;
  }

  admitQueued() {
    for (const resolve of this.queue) {
      const leave = this.admit();
      if (!leave) return;
      this.queue.delete(resolve);
      resolve(leave);
    }
  }
}

exports.Admission = Admission;
