// SPDX-License-Identifier: Apache-2.0
'use strict';
const {NoResponse} = require('./error');
const {blockedMs} = require('./event_loop');
const {mostSpecific, rankOf} = require('./failures');

/** @typedef {import('./error').LockdError} LockdError */

// The kinds of failures, with the most informative last. A gateway also stays silent while it waits for the cluster.
const [NOT_CONNECTED, SILENT, ANSWERED] = [0, 1, 2];
const PREFIXES = ['no connection: ', 'no connection or no quorum: ', ''];

/** @param {LockdError | undefined} failure */
const kindOf = failure => failure?.status ? ANSWERED : failure?.cause instanceof NoResponse ? SILENT : NOT_CONNECTED;

/** @param {number} ms */
const seconds = ms => `${(ms / 1000).toFixed(1)} s`;

/** What a lease has observed since its last renewal. */
class Evidence {
  #scheduler;
  #atRenewal;
  /** @type {Map<string, LockdError> | undefined} the latest failure of each target, in the order of their times */
  #failures;

  /** @param {import('./scheduler').Scheduler} scheduler */
  constructor(scheduler) {
    this.#scheduler = scheduler;
    this.#atRenewal = {pausedMs: scheduler.pausedMs(), blockedMs: blockedMs()};
  }

  /**
   * @param {LockdError} failure
   * @param {string} route
   */
  noteFailure(failure, route) {
    const failures = this.#failures ??= new Map();
    // A gateway takes longer than the hedge delay to report an outage again, so its silence does not replace that.
    if (kindOf(failure) === SILENT && kindOf(failures.get(route)) === ANSWERED) return;
    failures.delete(route);
    failures.set(route, failure);
  }

  /** Returns the function to call if the renewal succeeds. A pause before its response still counts afterwards. */
  beginRenewal() {
    const totals = {pausedMs: this.#scheduler.pausedMs(), blockedMs: blockedMs()};
    return () => {
      this.#atRenewal = totals;
      this.#failures = undefined;
    };
  }

  /** @param {number} ttlMs */
  explainExpiry(ttlMs) {
    const blockMs = blockedMs() - this.#atRenewal.blockedMs;
    const pauseMs = Math.max(this.#scheduler.pausedMs() - this.#atRenewal.pausedMs, blockMs);
    let text = 'the lease could not be renewed in time';
    if (blockMs >= Math.max(ttlMs / 5, pauseMs / 2)) {
      text += `; the event loop was blocked for ${seconds(blockMs)} since the last renewal, or this process did not ` +
        'run for that time; raise ttlMs, or move synchronous work to a worker thread';
    } else if (pauseMs >= ttlMs / 5) {
      text += `; this process did not run for ${seconds(pauseMs)} or longer`;
    }
    const failure = mostSpecific(this.#failures?.values() ?? [], each => 3 * rankOf(each) + kindOf(each));
    const kind = kindOf(failure);
    // A long pause makes any request overdue.
    if (!failure || kind !== ANSWERED && pauseMs >= ttlMs / 2) return {text, unavailable: false};
    return {text: `${text}; ${PREFIXES[kind]}${failure.message}`, unavailable: failure.unavailable};
  }
}

exports.Evidence = Evidence;
