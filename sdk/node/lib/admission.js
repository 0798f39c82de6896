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
const START_MS = 30000; // from a client's first acquire
const TURN_MS = 5000; // like ADMISSION_MS, for a turn in the gradual start
const PROMPT_MS = 100;
const SLOW_MS = 400;
const SMALL_BURST = 8;
const WAITING_PER_PLACE = 32; // a large burst must also progress over a link on which no response is prompt

/** @typedef {() => void} Leave must be called when the acquire has its first answer */

/**
 * Limits the new acquires of a client, so that they cannot take the time that its renewals need. Before that, the
 * gradual start adapts the number of a new client's unanswered acquires to the response times. Clients that start
 * together would otherwise repeat thousands of overdue requests, and open a connection for each.
 */
class Admission {
  /** @type {Set<Leave>} */
  admitted = new Set();
  admittedWhileBehind = 0;
  behindUntil = -Infinity;
  /** @type {Set<(leave: Leave) => void>} in the order of arrival */
  queue = new Set();
  retries = new Window(RETRIES_MAX);

  startEnd = Infinity;
  turnsMax = 1;
  fastestMs = Infinity;
  /** @type {Set<Leave>} */
  turns = new Set();
  /** @type {Set<() => void>} in the order of arrival */
  startQueue = new Set();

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
    if (this.admitted.size === ADMITTED_MAX) return undefined;
    const isBehind = now() < this.behindUntil;
    if (isBehind && this.admittedWhileBehind === ADMITTED_MAX_IF_BEHIND) return undefined;
    if (isBehind) this.admittedWhileBehind++;
    const leave = () => {
      if (!this.admitted.delete(leave)) return;
      cancelTimer();
      if (isBehind) this.admittedWhileBehind--;
      this.admitQueued();
    };
    const cancelTimer = onTimeout(ADMISSION_MS, leave);
    this.admitted.add(leave);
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

  /**
   * Waits for the gradual start, or until the scope is aborted. A call that could run out of time does not wait.
   * @param {number} callEnd
   * @param {import('./cancellation').Scope} scope
   * @returns {Promise<(responseMs: number) => void>} takes the duration of the first response
   */
  awaitTurn(callEnd, scope) {
    this.startEnd = Math.min(this.startEnd, now() + START_MS);
    return new Promise(resolve => {
      if (now() >= this.startEnd || callEnd < now() + START_MS + TURN_MS) return resolve(() => {});
      const grant = () => {
        const leave = (responseMs = Infinity) => {
          if (!this.turns.delete(leave)) return;
          cancelTimer();
          if (responseMs < Infinity) this.noteResponse(responseMs);
          this.grantTurns();
        };
        const cancelTimer = onTimeout(TURN_MS, leave);
        this.turns.add(leave);
        scope.onAbort(leave);
        resolve(leave);
      };
      this.startQueue.add(grant);
      scope.onAbort(() => this.startQueue.delete(grant) && resolve(() => {}));
      return this.grantTurns();
    });
  }

  /** @param {number} responseMs */
  noteResponse(responseMs) {
    const isFirst = this.fastestMs === Infinity;
    // A small burst has only waited for the connection. A response as slow as the fastest shows distance, not load.
    if (isFirst && this.startQueue.size < SMALL_BURST) this.turnsMax += this.startQueue.size;
    else if (responseMs < PROMPT_MS || Math.abs(responseMs - this.fastestMs) <= responseMs / 10) this.turnsMax++;
    else if (this.turnsMax > 1) this.turnsMax--;
    else if (responseMs > SLOW_MS && this.startQueue.size > 0) { // even one at a time is too much
      const pause = () => this.turns.delete(pause) && this.grantTurns();
      this.turns.add(pause);
      onTimeout(Math.min(2 * responseMs, TURN_MS), pause);
    }
    this.fastestMs = Math.min(this.fastestMs, responseMs);
  }

  grantTurns() {
    for (const grant of this.startQueue) {
      const limit = Math.max(this.turnsMax, Math.floor(this.startQueue.size / WAITING_PER_PLACE));
      if (this.turns.size >= limit && now() < this.startEnd) return;
      this.startQueue.delete(grant);
      grant();
    }
  }
}

exports.Admission = Admission;
