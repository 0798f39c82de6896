// SPDX-License-Identifier: Apache-2.0
'use strict';
const {now, onTimeout} = require('./clock');

const START_MS = 30000; // from a client's first acquire
const STAY_MS = 5000; // an unanswered acquire then makes room for another
const PROMPT_MS = 100;
const SMALL_BURST = 8;
const WAITING_PER_PLACE = 32; // a large burst must also progress over a link on which no response is prompt

/**
 * Adapts the number of a new client's unanswered acquires to the response times. Clients that start together would
 * otherwise repeat thousands of overdue requests, and open a connection for each.
 */
class GradualStart {
  end = Infinity;
  limit = 1;
  admitted = 0;
  fastestMs = Infinity;
  /** @type {Set<() => void>} in the order of arrival */
  queue = new Set();

  /**
   * Waits for the turn of an acquire, or until the scope is aborted. A call that could run out of time does not wait.
   * @param {number} callEnd
   * @param {import('./cancellation').Scope} scope
   * @returns {Promise<(responseMs: number) => void>} takes the duration of the first response
   */
  enter(callEnd, scope) {
    this.end = Math.min(this.end, now() + START_MS);
    return new Promise(resolve => {
      if (now() >= this.end || callEnd < now() + START_MS + STAY_MS) return resolve(() => {});
      const admit = () => {
        let hasLeft = false;
        const leave = (responseMs = Infinity) => {
          if (!hasLeft) this.leave(responseMs);
          hasLeft = true;
          cancelTimer();
        };
        const cancelTimer = onTimeout(STAY_MS, leave);
        scope.onAbort(leave);
        resolve(leave);
      };
      this.queue.add(admit);
      scope.onAbort(() => this.queue.delete(admit) && resolve(() => {}));
      return this.admitQueued();
    });
  }

  /** @param {number} responseMs */
  leave(responseMs) {
    this.admitted--;
    if (responseMs < Infinity) {
      const isFirst = this.fastestMs === Infinity;
      // A small burst has only waited for the connection. A response as slow as the fastest shows distance, not load.
      if (isFirst && this.queue.size < SMALL_BURST) this.limit += this.queue.size;
      else if (responseMs < PROMPT_MS || !isFirst && responseMs <= 1.1 * this.fastestMs) this.limit++;
      else if (this.limit > 1) this.limit--;
      this.fastestMs = Math.min(this.fastestMs, responseMs);
    }
    this.admitQueued();
  }

  admitQueued() {
    for (const admit of this.queue) {
      if (this.admitted >= Math.max(this.limit, Math.floor(this.queue.size / WAITING_PER_PLACE)) && now() < this.end)
        return;
      this.queue.delete(admit);
      this.admitted++;
      admit();
    }
  }
}

exports.GradualStart = GradualStart;
