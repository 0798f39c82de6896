// SPDX-License-Identifier: Apache-2.0
'use strict';
const {randomUUID} = require('node:crypto');
const {sleep, waitFor, within} = require('./cancellation');
const {cleanUp} = require('./clean_up');
const {now} = require('./clock');
const {LockdError, because, codeOf, printable, statusOf} = require('./error');
const {call, hedgeDelayFor} = require('./failover');
const {MIN_BACKOFF_MS, isClientError} = require('./failures');
const {ACQUIRE, SHORT_POLL_MS} = require('./gateway');
const {DEFAULT_LABEL} = require('./label');
const {PollPermit} = require('./poll_permit');

/** @typedef {import('./cancellation').Scope} Scope */

const DEFAULT_TTL_MS = 10000;
// The cluster keeps the queue position of a silent waiter for this time or the TTL, whichever is shorter.
const QUEUE_TTL_MS = 10000;
// A waiter with neither a permit nor batches polls at this interval. The cluster keeps an unclaimed grant for 2 s.
const SHORT_POLL_INTERVAL_MS = 1000;
// A limited wait allows this long for a response that is on its way. Any call lasts long enough for a failover.
const WAIT_GRACE_MS = 500;
const MIN_CALL_MS = 5000;
const CLEAN_UP_WAIT_MS = 500; // for a withdrawal, or the release of a lost lease
const MAX_COOLDOWN_MS = 31 * 24 * 60 * 60 * 1000 - 1;

const TIMEOUT_TEXT = 'the wait ended before the lock was granted';
const LATE_GRANT_TEXT = 'the lock was lost: the grant arrived too late to be renewed';

/** @param {any} body */
const isGrant = body => body.held === true && typeof body.token === 'string' && /^\d+$/.test(body.token) &&
  Number.isFinite(body.lease_ms) && body.ttl_ms > 0;

/** @param {number | undefined} ms */
const whole = ms => ms === undefined ? undefined : Math.ceil(ms);

/**
 * Returns the mode as a grant names it, or undefined for an exclusive lock.
 * @param {import('../index').LockOptions} options
 */
function modeOf({shared, permits, of, oncePerMs}) {
  if (permits !== undefined || of !== undefined) {
    if (permits === undefined || of === undefined || ![permits, of].every(Number.isInteger) || permits < 1 ||
        permits > of)
      throw new RangeError(`${permits} of ${of} permits is invalid; set both to integers, and permits from 1 to of`);
    if (shared) throw new TypeError('a lock cannot be both shared and a semaphore; set either shared or permits');
  }
  const mode = shared ? 'shared' : (of ?? 1) > 1 ? 'semaphore' : undefined;
  if (mode && oncePerMs) throw new TypeError('oncePerMs needs an exclusive lock; remove shared and permits');
  return mode;
}

/** A request for one lock. */
class Waiter {
  /**
   * @param {import('./cluster').Cluster} cluster
   * @param {string} name
   * @param {import('../index').LockOptions & {isCampaign?: boolean}} options
   * @param {number} [begin] when the call began, if it has waited for other locks
   */
  constructor(cluster, name, options, begin = now()) {
    this.cluster = cluster;
    this.name = name;
    this.options = options;
    this.expectedTtlMs = Math.max(options.ttlMs ?? DEFAULT_TTL_MS, 0);
    this.mode = modeOf(options);
    this.waitMs = options.oncePerMs ? 0 : Math.max(options.waitMs ?? Infinity, 0);
    this.end = begin + this.waitMs;
    const answerMs = options.oncePerMs && Number.isFinite(options.waitMs) ? Number(options.waitMs) : 0;
    this.callEnd = Math.max(this.end + WAIT_GRACE_MS, begin + Math.max(answerMs, MIN_CALL_MS));
    this.permit = new PollPermit();
    this.id = ''; // with the same ID, every gateway finds the same queue position or grant
    this.mayBeQueued = false; // the cluster may have a queue position or a grant for the ID
    this.mayArrive = false; // a copy of the request is unanswered, and could reach the cluster later
    this.continues = false; // the call holds an earlier name, so this request is not new
    this.scarcePolls = 0; // the consecutive long polls that have lacked a connection
    const {marginMs = 0, oncePerMs} = options;
    if (marginMs < 0 || marginMs > this.expectedTtlMs / 2)
      throw new RangeError(`marginMs is ${marginMs}; use at most half of the TTL`);
    if (oncePerMs !== undefined && (oncePerMs < 0 || oncePerMs > MAX_COOLDOWN_MS))
      throw new RangeError(`oncePerMs is ${oncePerMs}; use 0 to ${MAX_COOLDOWN_MS}`);
  }

  /** @param {number} ttlMs */
  marginMs(ttlMs) {
    return this.options.marginMs ?? ttlMs / 10;
  }

  /**
   * Resolves to the grant.
   * @param {Scope} scope
   */
  acquire(scope) {
    return within([scope], Math.max(this.callEnd - now(), 0), async limited => {
      for (;;) {
        try {
          const grant = await this.poll(limited).finally(() => this.permit.release());
          scope.throwIfAborted();
          return grant;
        } catch (error) {
          if (this.mayBeQueued) await waitFor(this.withdraw(), CLEAN_UP_WAIT_MS);
          scope.throwIfAborted();
          const status = statusOf(error);
          if (codeOf(error) === 'UNAVAILABLE') throw this.waitMs > 0 ? because('TIMEOUT', TIMEOUT_TEXT, error) : error;
          if (status === 'HELD' || status === 'RESTING') {
            if (this.options.oncePerMs) throw because('SKIPPED', 'the job was skipped', error);
            throw because('HELD', 'the lock is not available', error);
          }
          if (status !== 'CANCELLED' && status !== 'RECALLED') throw error;
          // The request has lost its position or its grant, for example while this process was paused.
          if (status === 'CANCELLED') this.cluster.report(error, true);
          else this.cluster.reportLoss(this.name, because('REVOKED', 'the lock was revoked', error));
          await sleep(MIN_BACKOFF_MS, limited);
        }
      }
    });
  }

  /**
   * Queues with a new ID, and polls until it has a grant.
   * @param {Scope} scope
   */
  async poll(scope) {
    this.id = randomUUID();
    this.mayBeQueued = this.mayArrive = false;
    const {admission, recentWaits} = this.cluster;
    const began = now();
    // The later polls leave time for a failover before the queue position expires.
    const longPollMs = Math.min(this.expectedTtlMs, QUEUE_TTL_MS) / 3;
    let pollMs = recentWaits.takeFirstPollMs(this.name);
    if (pollMs > SHORT_POLL_MS && !this.permit.request()) pollMs = SHORT_POLL_MS;
    // A long poll would keep its place in the admission for as long as it waits.
    const isLong = this.limitPoll(pollMs) > SHORT_POLL_MS;
    const leaveStart = isLong ? () => {} : await admission.awaitTurn(this.callEnd, scope);
    const leaveAdmission = isLong ? () => {} : admission.tryEnter() ?? await admission.wait(this.name, scope);
    let warning = ''; // why the wait may be long
    let lateToken = ''; // of the previous response, if its grant was too late to be used
    for (let single = false, lacksPermit = false; ; pollMs = longPollMs, lacksPermit = !this.permit.request()) {
      single &&= !lacksPermit;
      const waitMs = this.limitPoll(single ? SHORT_POLL_MS : pollMs);
      let response;
      try {
        response = await this.send({waitMs, single, lacksPermit, onResponse: leaveStart}, scope);
      } finally {
        leaveAdmission();
      }
      // A long poll needs its own connection. A single short poll opens that at the pace of the window.
      single = response.leftNoConnection ?? false;
      const {body, sent} = response;
      this.mayBeQueued = true;
      if (lateToken && (!body.held || body.token !== lateToken))
        this.cluster.reportLoss(this.name, new LockdError('LOST', LATE_GRANT_TEXT, {lockName: this.name}));
      lateToken = '';
      if (!body.held) {
        if (!warning && typeof body.warning === 'string') {
          warning = printable(body.warning);
          this.cluster.report(new LockdError('HELD', warning, {lockName: this.name}));
        }
        if (this.waitMs > 0 && now() >= this.end)
          throw new LockdError('TIMEOUT', warning ? `${TIMEOUT_TEXT}: ${warning}` : TIMEOUT_TEXT, {lockName: this.name});
        const pauseMs = lacksPermit ? sent + Math.min(waitMs, SHORT_POLL_INTERVAL_MS) - now() : 0;
        if (pauseMs > 0 && !this.permit.request()) await this.permit.wait(pauseMs, scope);
        // Connections are usually scarce only for a moment, and a grant stays unclaimed during the pause.
        const resume = sent + Math.min(waitMs, SHORT_POLL_INTERVAL_MS, SHORT_POLL_MS / 2 * 2 ** this.scarcePolls);
        if (this.scarcePolls > 0 && now() < resume) await sleep(resume - now(), scope);
        if (now() < sent + Math.min(waitMs, SHORT_POLL_MS)) await sleep(Math.min(waitMs, MIN_BACKOFF_MS), scope);
        continue;
      }
      if (this.mode && body.mode !== this.mode) {
        const text = `${JSON.stringify(this.name)} was not granted in ${this.mode} mode; upgrade lockd-web`;
        throw new LockdError('REFUSED', text, {lockName: this.name});
      }
      const marginMs = this.marginMs(body.ttl_ms);
      const neededMs = marginMs + body.ttl_ms / 10;
      if (sent + body.lease_ms - now() > neededMs) {
        if (waitMs > SHORT_POLL_MS) recentWaits.add(this.name, began);
        return response;
      }
      if (body.lease_ms <= neededMs)
        throw new RangeError(`a margin of ${marginMs} ms is too long for a lease of ${body.lease_ms} ms; shorten it`);
      // The response was delayed for most of the lease. Repeating the request renews it.
      lateToken = body.token;
    }
  }

  /**
   * Ends a poll with the wait.
   * @param {number} pollMs
   */
  limitPoll(pollMs) {
    return this.waitMs === 0 ? 0 : Math.ceil(Math.max(Math.min(pollMs, this.end - now()), 1));
  }

  /**
   * @param {{waitMs: number, single: boolean, lacksPermit: boolean, onResponse: (ms: number) => void}} poll
   * @param {Scope} scope
   */
  async send(poll, scope) {
    const {ttlMs, value, label, lockDelayMs, maxHoldMs, failInCooldown, oncePerMs, permits, of} = this.options;
    const fields = {
      name: this.name, request_id: this.id, ttl_ms: whole(ttlMs), value: value || undefined,
      label: label || DEFAULT_LABEL,
      delay_ms: whole(lockDelayMs), hold_ms: whole(maxHoldMs), unless_cooldown: oncePerMs ? true : failInCooldown,
      ...this.mode === 'shared' && {shared: true}, ...this.mode === 'semaphore' && {permits, of},
    };
    /** @type {import('./gateway').Request} */
    const request = {
      path: ACQUIRE, fields, ...poll, isNew: !this.mayBeQueued && !this.continues,
      hedgeDelayMs: hedgeDelayFor(this.expectedTtlMs), isLongRunning: this.options.isCampaign,
      isAnswer: body => body.held === false || isGrant(body),
      // The call does not wait for the upgrade of a cluster that lacks the mode.
      isFinal: error => isClientError(error) || error.status === 'TOO_OLD' && this.mode !== undefined,
    };
    let answers = 1;
    try {
      return await call(this.cluster, request, scope);
    } catch (error) {
      if (codeOf(error) === 'UNAVAILABLE') answers = 0;
      throw error;
    } finally {
      this.scarcePolls = request.lacksConnection ? this.scarcePolls + 1 : 0;
      if ((request.attempts ?? 0) > answers) this.mayBeQueued = this.mayArrive = true;
    }
  }

  /**
   * Removes the request from the queue or releases its grant, and makes the cluster refuse late copies. After a
   * failure, the request expires.
   */
  withdraw() {
    return this.cluster.track(cleanUp(this.cluster, {name: this.name, request_id: this.id}, this.expectedTtlMs));
  }
}

exports.CLEAN_UP_WAIT_MS = CLEAN_UP_WAIT_MS;
exports.MAX_COOLDOWN_MS = MAX_COOLDOWN_MS;
exports.Waiter = Waiter;
exports.isGrant = isGrant;
