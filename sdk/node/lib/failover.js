// SPDX-License-Identifier: Apache-2.0
// Repeats a request through the gateways.
'use strict';
const {Scope, waitFor} = require('./cancellation');
const {at, now, onTimeout} = require('./clock');
const {LockdError, noResponse} = require('./error');
const {Failures, isAtLimit, isThrottled, isUnrouted, refusesList} = require('./failures');
const {ACQUIRE, RELEASE, RENEW, SHORT_POLL_MS, endsWithin} = require('./gateway');
const {areWaitersMany} = require('./poll_permit');
const {isSame} = require('./targets');

/** @typedef {import('./gateway').Response} Response */
/** @typedef {import('./targets').Target} Target */

/**
 * One copy of a request.
 * @typedef {object} Attempt
 * @property {Target} target
 * @property {import('./batcher').Batcher | undefined} batcher unless the request cannot be batched
 * @property {import('./batcher').Line | undefined} line unless it is a single request
 * @property {number} sent
 * @property {boolean} overdue
 * @property {import('./pool').Turn} [turn] of a single request
 * @property {boolean} [isSkipped]
 */

const MIN_HEDGE_DELAY_MS = 300;
const MAX_HEDGE_DELAY_MS = 1000;
const BUSY_FACTOR = 3; // if no gateway answers a new acquire, they are more likely busy than hung
const SHORT_LIST_MAX = 100; // early copies of a longer list would add too much load

/** @param {number} ttlMs */
const hedgeDelayFor = ttlMs => Math.max(MIN_HEDGE_DELAY_MS, Math.min(ttlMs / 10, MAX_HEDGE_DELAY_MS));

/** @param {import('./gateway').Request} request */
const isShortPoll = ({path, waitMs = 0}) => path === ACQUIRE && waitMs <= SHORT_POLL_MS;

/**
 * The attempts of one request. A slow attempt is not cancelled when the next one starts. The delay between them can
 * therefore be short enough for a frozen gateway without making a slow cluster unusable.
 */
class Call {
  /**
   * @param {import('./cluster').Cluster} cluster
   * @param {import('./gateway').Request} request
   * @param {Scope} parent
   * @param {(response: Response) => void} resolve
   * @param {(error: unknown) => void} reject
   */
  constructor(cluster, request, parent, resolve, reject) {
    const {windows} = cluster;
    this.cluster = cluster;
    this.request = request;
    this.resolve = resolve;
    this.reject = reject;
    this.window = request.path === RENEW ? windows.renew : request.path === RELEASE ? windows.release : windows.acquire;
    this.failures = new Failures(cluster, request);
    this.hedgeDelayMs = request.hedgeDelayMs ?? MAX_HEDGE_DELAY_MS;
    this.attempts = 0;
    this.atLimit = false; // in this round through the gateways
    /** @type {Attempt | undefined} */
    this.latest = undefined;
    /** @type {Attempt[]} the single requests that may be waiting for a connection */
    this.singles = [];
    this.scope = new Scope(); // aborted when the call has ended
    // An overtaken renewal or short poll continues, because cancelling it would close a connection that is needed.
    this.scopeOfAttempts = request.persistent ? request.scopeOfAttempts ?? parent :
      isShortPoll(request) ? cluster.background : this.scope;
    // A lock is granted on a connection that can renew it, and a renewal waits behind one short poll at most.
    if (request.path === ACQUIRE && !cluster.isLent && (isShortPoll(request) || cluster.scheduler.renewed.size === 0)) {
      request.isLent = cluster.isLent = true;
      this.scope.onAbort(() => cluster.isLent = false);
    }
    /** @type {(() => void) | undefined} */
    this.cancelTimer = undefined;
    this.forgetParent = parent.onAbort(() => {
      reject(this.failures.unavailable());
      this.end();
    });
  }

  end() {
    this.cancelTimer?.();
    this.forgetParent?.();
    this.scope.abort();
  }

  next() {
    const {request, window} = this;
    if (this.atLimit && this.attempts % this.cluster.targets.all().length === 0) {
      this.atLimit = false;
      this.cluster.admission.retry(this.scope, () => this.next());
      return;
    }
    if (!this.latest && (request.lacksPermit || (request.waitMs ?? 0) > SHORT_POLL_MS) && this.gather()) return;
    if (this.latest && request.waitMs) request.waitMs = Math.min(request.waitMs, SHORT_POLL_MS);
    // A long poll bypasses the window, because an earlier poll has left an idle connection.
    if ((request.waitMs ?? 0) > SHORT_POLL_MS) this.start(true);
    else if (window.hasRoom()) window.admit(() => this.start(true));
    else this.start(false);
  }

  /** Batches a long poll that lacks a permit or a connection, if it can. Any single request for it is a short poll. */
  gather() {
    const {cluster, request} = this;
    const target = cluster.targets.first();
    request.lacksConnection = !target.gateway.poolFor(request).hasRoom(target.address ?? target.gateway.host);
    if (!request.lacksPermit && !request.lacksConnection) return false;
    const batcher = cluster.batcherFor(target);
    const line = request.lacksPermit || areWaitersMany() ? batcher.gather(request, this.scope) : undefined;
    if (line) this.track({target, batcher, line, sent: now(), overdue: false});
    request.waitMs = Math.min(request.waitMs ?? 0, SHORT_POLL_MS);
    return line !== undefined;
  }

  /**
   * Starts an attempt, unless it must wait for the window first. Returns a promise only for a single request.
   * @param {boolean} hasSlot
   * @returns {Promise<void> | undefined}
   */
  start(hasSlot) {
    if (this.scope.aborted) return undefined;
    const {cluster, request, latest} = this;
    const {targets} = cluster;
    const target = latest ? targets.after(latest.target, request.path === RENEW) : targets.first();
    if (this.awaitsConnection(target)) { // the attempt is not sent
      this.attempts++;
      this.latest = {target, batcher: undefined, line: undefined, sent: now(), overdue: false, isSkipped: true};
      this.hedge(this.latest);
      return undefined;
    }
    // A long poll would keep the connection of a batch for seconds. A new acquire needs the file's token.
    const canBeBatched = !request.get && !request.single && (request.waitMs ?? 0) <= SHORT_POLL_MS &&
      !(request.isNew && cluster.reloader.fallback);
    const batcher = canBeBatched ? cluster.batcherFor(target) : undefined;
    // A load balancer can repeat a single request on another gateway, but not a line of a batch.
    const prefersSingle = hasSlot && latest?.line?.batch?.acknowledged && this.attempts >= targets.all().length;
    const line = prefersSingle ? undefined : batcher?.add(request, this.scopeOfAttempts);
    if (!line && !hasSlot) {
      this.window.enter(() => this.start(true));
      return undefined;
    }
    return this.track({target, batcher, line, sent: now(), overdue: false});
  }

  /** @param {Attempt} attempt is sent unless it has a line */
  track(attempt) {
    this.attempts++;
    this.request.attempts = (this.request.attempts ?? 0) + 1;
    const {line} = this.latest = attempt;
    if (!line) return this.sendSingle(attempt);
    this.hedge(attempt);
    this.scope.onAbort(() => line.batch?.socket && !line.batch.socket.connecting || line.end());
    line.response.then(response => response ? this.succeed(attempt, response) : this.sendAfterRefusal(attempt),
      error => this.fail(attempt, error));
    return undefined;
  }

  /**
   * Whether an earlier attempt still waits for a connection to the target, or a renewal would be repeated at one to
   * which the client is connecting. Another handshake would delay a busy gateway further. It can help only if a load
   * balancer has chosen a hung gateway, so it is left for the end of the lease.
   * @param {Target} target
   */
  awaitsConnection(target) {
    const {request} = this;
    const {gateway, address} = target;
    const isUrgent = endsWithin(request, 2);
    const waiting = this.singles.filter(({turn}) => turn?.isWaiting && turn.isUrgent === isUrgent);
    return waiting.some(other => isSame(other.target, target)) ||
      request.persistent && !isUrgent && gateway.poolFor(request, address).connecting.has(address ?? gateway.host) &&
      this.attempts >= this.cluster.targets.all().length;
  }

  /**
   * Resolves when the attempt leaves its window, at the latest when another copy has been answered. The copies that a
   * load balancer has sent to a hung gateway would otherwise delay all other requests.
   * @param {Attempt} attempt
   * @returns {Promise<void>}
   */
  sendSingle(attempt) {
    return waitFor(this.exchange(attempt), Infinity, this.scope);
  }

  /** @param {Attempt} attempt */
  async exchange(attempt) {
    const {target: {gateway, address}, batcher} = attempt;
    if (!attempt.overdue) this.hedge(attempt);
    const turn = attempt.turn = {scope: this.scope, progress: -Infinity};
    this.singles = [...this.singles.filter(other => other.turn?.isWaiting), attempt];
    batcher?.beginAttempt(this.request);
    try {
      this.succeed(attempt, await gateway.send(this.request, address, this.scopeOfAttempts, turn));
      batcher?.noteSingle();
    } catch (error) {
      batcher?.noteSingle(error);
      this.fail(attempt, error);
    }
    batcher?.endAttempt(this.request);
  }

  /** @param {Attempt} attempt */
  sendAfterRefusal(attempt) {
    if (this.scope.aborted) return;
    if (!attempt.overdue) this.cancelTimer?.();
    attempt.line = undefined;
    this.window.enter(() => this.scope.aborted ? undefined : this.sendSingle(attempt));
  }

  /**
   * The delay is short for a renewal whose lease is about to end. A load balancer can send every second attempt to a
   * hung gateway, so a few attempts are not enough.
   */
  currentHedgeDelayMs() {
    const {request, hedgeDelayMs} = this;
    const isUrgent = this.attempts > 2 && endsWithin(request, (request.leases?.length ?? 1) > SHORT_LIST_MAX ? 2 : 6);
    return isUrgent ? hedgeDelayMs / 5 : hedgeDelayMs;
  }

  firstHedgeDelayMs() {
    const {request, attempts, cluster} = this;
    const isBusy = request.isNew && isShortPoll(request) && attempts > 1 && attempts === cluster.targets.all().length;
    return (request.waitMs ?? 0) + (isBusy ? BUSY_FACTOR : 1) * this.currentHedgeDelayMs();
  }

  /**
   * Starts the next attempt when this one has made no progress for the hedge delay.
   * @param {Attempt} attempt
   */
  hedge(attempt, delayMs = this.firstHedgeDelayMs()) {
    this.cancelTimer = onTimeout(delayMs, () => {
      const {target, line, turn} = attempt;
      const currentMs = this.currentHedgeDelayMs();
      const leftMs = line ? line.progress() + (line.isBacklogged() ? this.hedgeDelayMs : currentMs) - now() :
        (turn?.progress ?? -Infinity) + (this.request.waitMs ?? 0) + currentMs - now();
      if (leftMs > 0) {
        this.hedge(attempt, Math.min(leftMs, currentMs));
        return;
      }
      attempt.overdue = true;
      // An acquire may only be waiting for a handshake, and must not lead the renewals away from their connection.
      if (!attempt.isSkipped) this.failures.add(target, noResponse(), this.request.path !== ACQUIRE);
      const {gateway, address} = target;
      const pool = line ? line.batch?.message.pool ?? gateway.forHolders : gateway.poolFor(this.request, address);
      pool.stateOf(address ?? gateway.host).overdue = attempt.sent;
      if (this.attempts % this.cluster.targets.all().length === 0 && !this.request.persistent)
        this.hedgeDelayMs = Math.min(2 * this.hedgeDelayMs, MAX_HEDGE_DELAY_MS);
      this.next();
    });
  }

  /**
   * @param {Attempt} attempt
   * @param {Response} response
   */
  succeed({target, overdue}, response) {
    if (this.scope.aborted) return;
    // The end of a long poll must not bring the client back to a draining gateway that it has left in the meantime.
    this.cluster.targets.noteAnswer(target, overdue || this.attempts > 1);
    this.request.onResponse?.(now() - response.sent);
    this.resolve(response);
    this.end();
  }

  /**
   * @param {Attempt} attempt
   * @param {unknown} error
   */
  fail({target, sent, overdue}, error) {
    if (this.scope.aborted) return;
    const {request} = this;
    if (error instanceof LockdError && error.httpStatus) request.onResponse?.(now() - sent);
    if (request.path === RELEASE && request.attempts && isUnrouted(error)) request.attempts--;
    if (request.isNew && !request.get && isAtLimit(error)) this.atLimit = true;
    const refusal = this.failures.add(target, error);
    if (refusal || request.leases && refusesList(error)) {
      this.reject(refusal);
      this.end();
    } else if (!overdue) {
      this.cancelTimer?.();
      let pauseMs = this.failures.backoffMs();
      if (pauseMs > 0 && isThrottled(error)) pauseMs += this.currentHedgeDelayMs();
      this.cancelTimer = at(now() + pauseMs, () => this.next());
    }
  }
}

/**
 * Repeats the request until it has an answer. Rejects with UNAVAILABLE if the parent is aborted.
 * @param {import('./cluster').Cluster} cluster
 * @param {import('./gateway').Request} request
 * @param {Scope} parent
 * @returns {Promise<Response>}
 */
function call(cluster, request, parent) {
  return new Promise((resolve, reject) => new Call(cluster, request, parent, resolve, reject).next());
}

exports.MIN_HEDGE_DELAY_MS = MIN_HEDGE_DELAY_MS;
exports.call = call;
exports.hedgeDelayFor = hedgeDelayFor;
