// SPDX-License-Identifier: Apache-2.0
'use strict';
const {Scope, sleep} = require('./cancellation');
const {at, now} = require('./clock');
const {statusOf} = require('./error');
const {call, hedgeDelayFor} = require('./failover');
const {RENEW} = require('./gateway');

const LIST_LEASES_MAX = 1000;
const LIST_BYTES_MAX = (128 << 10) - '{"leases":[]}'.length;
const RELIST_MS = 50; // between the lists of a lease that has no answer yet
const FALLBACK_MS = 60000; // without lists, after one was refused
const WATCH_MS = 1000; // a later wake-up shows a pause of the process
const SCANNED_PER_MS = 5000; // limits the share of the time that the wake-ups take with many leases

/** @typedef {import('./gateway').Request} Request */

/**
 * The scheduler's view of a lease.
 * @typedef {object} Entry
 * @property {{name: string, token: string, request_id: string | undefined}} identity
 * @property {number} ttlMs
 * @property {number} validUntil the end of the lease less the margin, on the clock of now()
 * @property {number} due when the next renewal is due; Infinity during a renewal
 * @property {Scope} renewal aborted when the lease needs no more renewals
 * @property {import('./evidence').Evidence} evidence
 * @property {() => boolean} isValid fires the signals of a lease that has expired
 * @property {(response: import('./gateway').Response) => void} extend
 * @property {(policy: Partial<Request>) => Promise<number>} renewAlone resolves to the time of the sending
 */

/**
 * A gateway can refuse the user by mistake, so only the given status ends the attempts.
 * @param {Entry[]} list
 * @param {number} finalStatus
 */
function policyFor(list, finalStatus) {
  const hedgeDelayMs = hedgeDelayFor(Math.min(...list.map(entry => entry.ttlMs)));
  return {
    hedgeDelayMs, maxBackoffMs: hedgeDelayMs / 4, persistent: true,
    isFinal: (/** @type {{httpStatus?: number}} */ error) => error.httpStatus === finalStatus,
    validUntil: () => Math.min(...list.filter(entry => !entry.renewal.aborted && now() < entry.validUntil)
      .map(entry => entry.validUntil)),
  };
}

/**
 * Renews the leases of a client in lists, and watches for their expiry, with one timer. Renewals continue after a lock
 * counts as lost. If the lease has survived, the next holder then does not start while this one is still stopping.
 */
class Scheduler {
  /** @param {import('./cluster').Cluster} cluster */
  constructor(cluster) {
    this.cluster = cluster;
    /** @type {Set<Entry>} */
    this.watched = new Set();
    /** @type {Set<Entry>} these keep the process alive */
    this.renewed = new Set();
    this.attempts = new Scope(); // ends copies of lists, and a ping, when no lease is renewed any more
    this.wakeUp = Infinity;
    this.cancelTimer = () => {};
    this.totalPauseMs = 0;
    this.listsFrom = -Infinity;
  }

  /** The time by which all wake-ups so far were late, including the next one. */
  pausedMs() {
    return this.totalPauseMs + Math.max(now() - this.wakeUp, 0);
  }

  /**
   * @param {Entry} entry
   * @param {Scope} ended ends the watch
   * @param {number} began when the lease began
   */
  add(entry, ended, began) {
    this.watched.add(entry);
    if (this.renewed.add(entry).size === 1 || entry.validUntil < this.wakeUp) this.setTimer(entry.validUntil);
    ended.onAbort(() => this.watched.delete(entry));
    entry.renewal.onAbort(() => this.stopRenewing(entry));
    this.schedule(entry, began);
  }

  /** @param {Entry} entry */
  stopRenewing(entry) {
    if (!this.renewed.delete(entry) || this.renewed.size > 0) return;
    this.attempts.abort();
    this.attempts = new Scope();
    this.setTimer(this.wakeUp);
  }

  /** @param {number} time applies unless the timer is set for an earlier one */
  setTimer(time) {
    this.cancelTimer();
    const isIdle = this.watched.size + this.renewed.size === 0;
    this.wakeUp = isIdle ? Infinity : Math.min(time, this.wakeUp, now() + WATCH_MS);
    // A loss does not wait for pending I/O, because the holder's code could run first and would miss the signal.
    if (!isIdle) this.cancelTimer = at(this.wakeUp, () => this.run(), {ref: this.renewed.size > 0});
  }

  /**
   * The time is rounded down, so that single renewals share batches.
   * @param {Entry} entry
   * @param {number} previous when the previous renewal was sent
   */
  schedule(entry, previous) {
    const {ttlMs, validUntil} = entry;
    const time = now();
    const due = Math.min(previous + ttlMs / 5, entry.isValid() ? time + (validUntil - time) / 3 : Infinity);
    const rounded = due - due % (ttlMs / 200);
    entry.due = rounded > time ? rounded : Math.max(due, time);
    if (entry.due < this.wakeUp) this.setTimer(entry.due);
    // An overdue renewal does not wait for the timer, because the next iteration of the event loop may be far away.
    if (due <= time) process.nextTick(() => entry.due <= time && this.renewed.has(entry) && this.run());
  }

  run() {
    const time = now();
    this.totalPauseMs = this.pausedMs();
    this.wakeUp = Infinity;
    let [next, horizon] = [Infinity, time];
    for (const entry of this.watched)
      if (time < entry.validUntil || entry.isValid()) next = Math.min(next, entry.validUntil);
    if (time >= this.listsFrom)
      for (const {due, ttlMs} of this.renewed) if (due <= time) horizon = Math.max(horizon, time + ttlMs / 5);
    const entries = [];
    let due = time;
    for (const entry of this.renewed) {
      if (entry.due > horizon) {
        next = Math.min(next, entry.due);
        continue;
      }
      due = Math.min(due, entry.due);
      entry.due = Infinity;
      entries.push(entry);
    }
    this.setTimer(Math.max(next, time + this.watched.size / SCANNED_PER_MS));
    this.renew(entries, due);
  }

  /**
   * @param {Entry[]} entries
   * @param {number} due
   */
  renew(entries, due) {
    /** @type {Entry[][]} */
    const lists = [];
    const leasesMax = now() < this.listsFrom ? 1 : LIST_LEASES_MAX;
    let bytes = Infinity;
    for (const entry of entries.filter(entry => this.renewed.has(entry))) {
      const size = Buffer.byteLength(JSON.stringify(entry.identity)) + 1;
      if ((bytes += size) > LIST_BYTES_MAX || lists[lists.length - 1].length === leasesMax) {
        lists.push([]);
        bytes = size;
      }
      lists[lists.length - 1].push(entry);
    }
    for (const list of lists) void (list.length > 1 ? this.renewList(list, due) : this.renewAlone(list[0], due));
  }

  /**
   * @param {Entry} entry
   * @param {number} due
   */
  async renewAlone(entry, due) {
    try {
      this.schedule(entry, await entry.renewAlone(policyFor([entry], 409)));
      this.noteRenewed(due, entry.ttlMs);
    } catch (error) {
      if (statusOf(error) === 'RECALLED' || statusOf(error) === 'NOT_HOLDER') this.stopRenewing(entry);
      else this.schedule(entry, now());
    }
  }

  /**
   * @param {Entry[]} list
   * @param {number} due
   */
  async renewList(list, due) {
    const policy = policyFor(list, 400);
    const {name, token} = list[0].identity;
    /** @type {Request} */
    const request = {
      ...policy, path: RENEW, fields: {name, token}, leases: list.map(entry => entry.identity),
      single: true, scopeOfAttempts: this.attempts,
      isAnswer: ({leases_ms: all}) => Array.isArray(all) && all.length === list.length && all.every(Number.isFinite),
      onFailure: (failure, route) => list.forEach(entry => entry.evidence.noteFailure(failure, route)),
    };
    const scope = new Scope();
    let needed = list.length;
    for (const {renewal} of list) scope.onAbort(renewal.onAbort(() => --needed === 0 && scope.abort()));
    const noteSuccesses = list.map(entry => entry.evidence.beginRenewal());
    const response = await call(this.cluster, request, scope).catch(() => {});
    scope.abort();
    if (!response) {
      if (needed > 0) this.listsFrom = now() + FALLBACK_MS;
      this.renew(list, due);
      return;
    }
    const {body: {leases_ms: results}, sent} = response;
    list.forEach((entry, i) => {
      if (results[i] === 0) this.renew([entry], due);
      if (results[i] <= 0 || entry.renewal.aborted) return;
      noteSuccesses[i]();
      entry.extend({body: {lease_ms: results[i]}, sent});
      this.schedule(entry, sent);
    });
    if (Math.max(...results) > 0) this.noteRenewed(due, Math.min(...list.map(entry => entry.ttlMs)));
    const unanswered = list.filter((_, i) => results[i] < 0);
    if (unanswered.length > 0 && now() < sent + RELIST_MS) await sleep(sent + RELIST_MS - now(), this.attempts);
    this.renew(unanswered, due);
  }

  /**
   * @param {number} due
   * @param {number} ttlMs
   */
  noteRenewed(due, ttlMs) {
    const {admission, background, targets} = this.cluster;
    if (now() > due + hedgeDelayFor(ttlMs)) admission.noteLateRenewal();
    else if (this.renewed.size > 0) targets.keepSpare(ttlMs, [this.attempts, background]);
  }
}

exports.Scheduler = Scheduler;
