// SPDX-License-Identifier: Apache-2.0
// ESLint 6 mistakes private methods for duplicates.
/* eslint-disable no-dupe-class-members */
/* eslint-env node */
'use strict';
const {CALL_OPTIONS, checkOptions, checkText} = require('./arguments');
const {Scope, onAbort, throwIfAborted, wait, within} = require('./cancellation');
const {now} = require('./clock');
const {LockdError, because, codeOf, statusOf} = require('./error');
const {hedgeDelayFor, isClientError} = require('./failover');
const {CLEAN_UP_WAIT_MS, isGrant} = require('./waiter');

const RELEASE_WAIT_MS = 3000;
const MAX_COOLDOWN_MS = 31 * 24 * 60 * 60 * 1000 - 1;

const LOST_TEXT = 'the lock was lost';

/** index.d.ts documents the public members. */
class Lease {
  #waiter;
  #ttlMs;
  #stop; // tells the holder to stop
  #ended = new AbortController();
  #renewal = new AbortController(); // aborted by the release
  #validUntil = -Infinity; // the end of the lease less the margin, on the clock of now()
  #version = 0; // the highest ttl_version seen
  /** @type {Promise<unknown>} settles after all calls of setValue() so far */
  #changes = Promise.resolve();
  /** @type {Promise<void> | undefined} */
  #release;

  /**
   * @param {import('./waiter').Waiter} waiter
   * @param {import('./gateway').Response} grant
   * @param {AbortSignal} parent also aborts the lease's signal
   * @param {{releaseWithParent?: boolean}} [options]
   */
  constructor(waiter, grant, parent, options = {}) {
    this.#waiter = waiter;
    this.#ttlMs = grant.body.ttl_ms;
    this.#stop = new Scope([parent]);
    this.name = waiter.name;
    this.token = BigInt(grant.body.token);
    this.signal = this.#stop.signal;
    this.ended = this.#ended.signal;
    Object.freeze(this);
    this.#extend(grant);
    this.#watchClock();
    this.#keepRenewing();
    if (options.releaseWithParent) {
      // There is no caller to tell of a failure.
      const forget = onAbort(parent, () => this.release().catch(() => {}));
      onAbort(this.#renewal.signal, forget);
    }
  }

  isValid() {
    if (!this.ended.aborted && now() >= this.#validUntil)
      this.#end(new LockdError('LOST', `${LOST_TEXT}: the lease could not be renewed in time`));
    return !this.ended.aborted;
  }

  /** @param {LockdError} reason */
  #end(reason) {
    this.#ended.abort(reason);
    this.#stop.abort(reason);
  }

  /** @param {import('./gateway').Response} response */
  #extend({body, sent}) {
    // The lease counts from when the request was sent, not from when the response arrived.
    this.#validUntil = Math.max(this.#validUntil, sent + body.lease_ms - this.#waiter.marginMs(this.#ttlMs));
    this.#version = Math.max(this.#version, body.ttl_version ?? 0);
    if (body.recalled) this.#stop.abort(new LockdError('RECALLED', 'the lock was recalled'));
  }

  async #watchClock() {
    while (this.isValid()) await wait(this.#validUntil - now(), this.ended);
  }

  // Continues after the lock counts as lost. If the lease has survived, the next holder then does not start while this
  // one is still stopping.
  async #keepRenewing() {
    const {signal} = this.#renewal;
    const hedgeDelayMs = hedgeDelayFor(this.#ttlMs);
    for (let status; status !== 'RECALLED' && status !== 'NOT_HOLDER' && !signal.aborted;) {
      await wait(Math.min(this.#ttlMs / 5, this.isValid() ? (this.#validUntil - now()) / 3 : Infinity), signal);
      // A gateway can refuse the user by mistake, so only the cluster's verdict on the lease ends the attempts.
      // keep_alive is safe because this package never shortens a TTL.
      status = await this.#renew({keep_alive: true}, signal, {
        hedgeDelayMs, maxBackoffMs: hedgeDelayMs / 4, persistent: true, isFinal: error => error.httpStatus === 409,
      }).then(() => undefined, statusOf);
    }
  }

  /**
   * Sends a renewal or a change, and applies its result.
   * @param {{value?: string, ttl_version?: number, keep_alive?: boolean}} change
   * @param {AbortSignal} signal
   * @param {Partial<import('./gateway').Request>} policy
   */
  async #renew(change, signal, policy) {
    const fields = {name: this.name, token: String(this.token), ...change};
    const request = {...policy, path: 'lease/renew', fields, isAnswer: isGrant};
    try {
      this.#extend(await this.#waiter.cluster.call(request, signal));
    } catch (error) {
      if (statusOf(error) === 'RECALLED') this.#end(new LockdError('REVOKED', 'the lock was revoked'));
      if (statusOf(error) === 'NOT_HOLDER') this.#end(because('LOST', LOST_TEXT, error));
      throw error;
    }
  }

  /**
   * @param {string} value
   * @param {import('../index').CallOptions} [options]
   */
  async setValue(value, options = {}) {
    checkText('value', value);
    checkOptions(options, CALL_OPTIONS);
    const earlier = this.#changes;
    const change = within([this.ended, options.signal], Infinity, async signal => {
      await wait(Infinity, signal, earlier);
      try {
        await this.#change(value, signal);
      } catch (error) {
        throw signal.aborted ? signal.reason : error;
      }
    });
    this.#changes = Promise.allSettled([earlier, change]).then(() => {});
    return change;
  }

  /**
   * @param {string} value
   * @param {AbortSignal} signal
   */
  async #change(value, signal) {
    const policy = {isFinal: (/** @type {LockdError} */ error) => isClientError(error) || error.status === 'TOO_OLD'};
    for (;;) {
      this.isValid(); // aborts the signal if the timer is late
      throwIfAborted(signal);
      try {
        return await this.#renew({value, ttl_version: this.#version}, signal, policy);
      } catch (error) {
        if (statusOf(error) !== 'MISMATCH') throw error;
      }
      // A renewal has overtaken the change. Another one reports the current version.
      await this.#renew({}, signal, policy);
    }
  }

  /** @param {import('../index').ReleaseOptions} [options] */
  async release(options = {}) {
    checkOptions(options, {cooldownMs: 'number'});
    const {cooldownMs = 0} = options;
    // The gateway's check would come too late: the lease would be neither released nor renewed.
    if (cooldownMs < 0 || cooldownMs > MAX_COOLDOWN_MS)
      throw new RangeError(`cooldownMs is ${cooldownMs}; use 0 to ${MAX_COOLDOWN_MS}`);
    if (!this.#release) {
      // The listeners of the signals may call release() again, so they run only after the assignment.
      const sending = Promise.resolve().then(() => this.#sendRelease(Math.ceil(cooldownMs)));
      this.#release = this.#waiter.cluster.track(sending);
    }
    return this.#release;
  }

  /** @param {number} cooldownMs */
  async #sendRelease(cooldownMs) {
    const waiter = this.#waiter;
    const lost = this.isValid() ? undefined : this.ended.reason;
    this.#end(new LockdError('RELEASED', 'the lease was released'));
    this.#renewal.abort();

    const fields = {name: this.name, token: String(this.token), rest_ms: cooldownMs || undefined};
    const {error, repeated} =
      await waiter.cluster.cleanUp(fields, this.#ttlMs, lost ? CLEAN_UP_WAIT_MS : RELEASE_WAIT_MS);
    // A late copy of the acquire would take the lock again.
    if (waiter.mayArrive && codeOf(error) !== 'UNAVAILABLE') await waiter.withdraw(0);
    if (lost) throw lost.code === 'LOST' ? lost : because('LOST', LOST_TEXT, lost);
    if (statusOf(error) === 'NOT_HOLDER') {
      if (!repeated) throw because('LOST', LOST_TEXT, error);
    } else if (error) {
      throw error;
    }
  }
}

module.exports = {Lease};
