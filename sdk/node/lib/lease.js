// SPDX-License-Identifier: Apache-2.0
'use strict';
const {CALL_OPTIONS, checkOptions, checkText} = require('./arguments');
const {Scope, scopeOf, waitFor, within} = require('./cancellation');
const {cleanUp} = require('./clean_up');
const {now} = require('./clock');
const {LockdError, because, codeOf, statusOf} = require('./error');
const {monitorEventLoop} = require('./event_loop');
const {Evidence} = require('./evidence');
const {call} = require('./failover');
const {isClientError} = require('./failures');
const {RENEW} = require('./gateway');
const {CLEAN_UP_WAIT_MS, MAX_COOLDOWN_MS, isGrant} = require('./waiter');

const RELEASE_WAIT_MS = 3000;

const LOST_TEXT = 'the lock was lost';
const ENDED_EARLY_TEXT = `${LOST_TEXT}: the cluster ended the grant early`;
const RELEASED = new LockdError('RELEASED', 'the lease was released'); // shared, because a stack trace is expensive

/** @param {import('../index').ReleaseOptions} options */
function checkReleaseOptions(options) {
  checkOptions(options, {cooldownMs: 'number'});
  const {cooldownMs = 0} = options;
  // The gateway's check would come too late: the lease would be neither released nor renewed.
  if (cooldownMs < 0 || cooldownMs > MAX_COOLDOWN_MS)
    throw new RangeError(`cooldownMs is ${cooldownMs}; use 0 to ${MAX_COOLDOWN_MS}`);
}

/**
 * Releases a lease at the end of `await using`. As in withLock(), only a loss is an error.
 * @param {import('../index').Lease} lease
 * @param {import('./cluster').Cluster} cluster
 */
const dispose = (lease, cluster) => lease.release().catch(error => {
  if (codeOf(error) === 'LOST') throw error;
  cluster.report(error);
});

/** The lease of one lock. index.d.ts documents the public members. */
class Lease {
  #waiter;
  /** @type {import('./scheduler').Entry} */
  #entry;
  #granted = now(); // the period of oncePerMs begins here
  #stop; // tells the holder to stop
  #ended = new Scope();
  /** @type {AbortSignal | undefined} created on demand, because few holders need it */
  #endedSignal;
  #version = 0; // the highest ttl_version seen
  /** @type {Promise<unknown>} settles after all calls of setValue() so far */
  #changes = Promise.resolve();
  /** @type {Promise<void> | undefined} */
  #release;

  /**
   * @param {import('./waiter').Waiter} waiter
   * @param {import('./gateway').Response} grant
   * @param {Scope} parent also aborts the lease's signal
   * @param {Scope} [renewalParent] ends the renewals without a release
   */
  constructor(waiter, grant, parent, renewalParent) {
    this.#waiter = waiter;
    this.#stop = new Scope([parent]);
    this.name = waiter.name;
    this.token = BigInt(grant.body.token);
    this.tokens = new Map([[this.name, this.token]]);
    this.signal = this.#stop.toSignal();
    Object.defineProperty(this, 'ended', ENDED_PROPERTY);
    Object.freeze(this);
    this.#ended.onAbort(monitorEventLoop());
    const {cluster, cluster: {scheduler}, mode, id} = waiter;
    const renewal = new Scope([renewalParent]); // aborted by the release
    this.#entry = {
      // Shared holders have the same token.
      identity: {name: this.name, token: String(this.token), request_id: mode === 'shared' ? id : undefined},
      ttlMs: grant.body.ttl_ms, validUntil: -Infinity, due: Infinity, renewal, evidence: new Evidence(scheduler),
      isValid: () => this.isValid(), extend: response => this.#extend(response),
      // keep_alive is safe because this package never shortens a TTL.
      renewAlone: policy => this.#renew({keep_alive: true}, renewal, policy),
    };
    this.#extend(grant);
    // The lease of a request that has waited in the queue is longer than the TTL, and has only just begun.
    scheduler.add(this.#entry, this.#ended, grant.body.lease_ms > grant.body.ttl_ms ? now() : grant.sent);
    // close() waits for the holder's release.
    cluster.track(new Promise(resolve => renewal.onAbort(() => resolve(undefined))));
  }

  get ended() {
    return this.#endedSignal ??= this.#ended.toSignal();
  }

  isValid() {
    if (this.#ended.aborted) return false;
    const {validUntil, renewal, evidence, ttlMs} = this.#entry;
    if (now() < validUntil) return true;
    const {text, unavailable} = renewal.aborted ?
      {text: 'the lease was not renewed, because the client is closed', unavailable: false} :
      evidence.explainExpiry(ttlMs);
    this.#end(new LockdError('LOST', `${LOST_TEXT}: ${text}`, {lockName: this.name, unavailable}));
    return false;
  }

  /** @param {LockdError} reason */
  #end(reason) {
    this.#ended.abort(reason);
    this.#stop.abort(reason);
  }

  /** @param {import('./gateway').Response} response */
  #extend({body, sent}) {
    const entry = this.#entry;
    // The lease counts from when the request was sent, not from when the response arrived.
    entry.validUntil = Math.max(entry.validUntil, sent + body.lease_ms - this.#waiter.marginMs(entry.ttlMs));
    this.#version = Math.max(this.#version, body.ttl_version ?? 0);
    if (body.recalled) this.#stop.abort(new LockdError('RECALLED', 'the lock was recalled', {lockName: this.name}));
  }

  /**
   * Sends a renewal or a change, and applies its result. Resolves to the time at which it was sent.
   * @param {{value?: string, ttl_version?: number, keep_alive?: boolean}} change
   * @param {Scope} scope
   * @param {Partial<import('./gateway').Request>} policy
   */
  async #renew(change, scope, policy) {
    const {identity, evidence} = this.#entry;
    const request = {...policy, path: RENEW, fields: {...identity, ...change}, isAnswer: isGrant};
    request.onFailure = (failure, route) => evidence.noteFailure(failure, route);
    const noteSuccess = evidence.beginRenewal();
    try {
      const response = await call(this.#waiter.cluster, request, scope);
      noteSuccess();
      this.#extend(response);
      return response.sent;
    } catch (error) {
      if (statusOf(error) === 'RECALLED')
        this.#end(new LockdError('REVOKED', 'the lock was revoked', {lockName: this.name}));
      if (statusOf(error) === 'NOT_HOLDER' && this.isValid()) this.#end(because('LOST', ENDED_EARLY_TEXT, error));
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
    const change = within([this.#ended, scopeOf(options.signal)], Infinity, async scope => {
      await waitFor(earlier, Infinity, scope);
      try {
        await this.#change(value, scope);
      } catch (error) {
        throw scope.aborted ? scope.reason : error;
      }
    });
    this.#changes = Promise.allSettled([earlier, change]).then(() => {});
    return change;
  }

  /**
   * @param {string} value
   * @param {Scope} scope
   */
  async #change(value, scope) {
    const policy = {isFinal: (/** @type {LockdError} */ error) => isClientError(error) || error.status === 'TOO_OLD'};
    for (;;) {
      this.isValid(); // aborts the scope if the timer is late
      scope.throwIfAborted();
      try {
        await this.#renew({value, ttl_version: this.#version}, scope, policy);
        return;
      } catch (error) {
        if (statusOf(error) !== 'MISMATCH') throw error;
      }
      // A renewal has overtaken the change. Another one reports the current version.
      await this.#renew({}, scope, policy);
    }
  }

  /** @param {import('../index').ReleaseOptions} [options] */
  async release(options = {}) {
    checkReleaseOptions(options);
    const {cooldownMs} = options;
    if (!this.#release) {
      // The listeners of the signals may call release() again, so they run only after the assignment.
      const sending = Promise.resolve().then(() => this.#sendRelease(cooldownMs));
      this.#release = this.#waiter.cluster.track(sending);
    }
    return this.#release;
  }

  async [Symbol.asyncDispose]() {
    if (!this.#release) await dispose(this, this.#waiter.cluster);
  }

  /**
   * The rest of a period is computed for each attempt, so an outage does not extend the period. After the period it is
   * 1 ms. That still dismisses the waiters of `lockctl lock --once-per`, which would repeat the job.
   * @param {number | undefined} requestedMs
   */
  #cooldownMs(requestedMs) {
    const {oncePerMs} = this.#waiter.options;
    return Math.ceil(requestedMs ?? (oncePerMs ? Math.max(oncePerMs - (now() - this.#granted), 1) : 0));
  }

  /** @param {number | undefined} requestedMs the cooldown */
  async #sendRelease(requestedMs) {
    const waiter = this.#waiter;
    const {identity, renewal, ttlMs} = this.#entry;
    const lost = this.isValid() ? undefined : /** @type {LockdError} */ (this.#ended.reason);
    this.#end(RELEASED);
    renewal.abort();

    const cooldownMs = this.#cooldownMs(requestedMs);
    const fields = {...identity, ...cooldownMs > 0 && {cooldown_ms: {toJSON: () => this.#cooldownMs(requestedMs)}}};
    /** @type {{error: unknown, repeated: boolean} | undefined} */
    let result;
    const sending = cleanUp(waiter.cluster, fields, Math.max(ttlMs, cooldownMs), (error, repeated) => {
      result = {error, repeated};
      // A late copy of the acquire would take the lock again. An earlier withdrawal would skip the cooldown.
      if (waiter.mayArrive && codeOf(error) !== 'UNAVAILABLE') waiter.withdraw();
    });
    await waitFor(waiter.cluster.track(sending), lost ? CLEAN_UP_WAIT_MS : RELEASE_WAIT_MS);
    if (lost) throw lost.code === 'LOST' ? lost : because('LOST', LOST_TEXT, lost);
    if (requestedMs === undefined && cooldownMs > 0 && (!result || codeOf(result.error) === 'UNAVAILABLE')) {
      waiter.cluster.report(new LockdError('UNAVAILABLE', `the cooldown of ${JSON.stringify(this.name)} is not ` +
        'confirmed yet, so another host may run the job again; keep the client open', {lockName: this.name}), true);
    }
    if (!result) throw new LockdError('UNAVAILABLE', 'no gateway served the request', {lockName: this.name});
    const {error, repeated} = result;
    if (statusOf(error) === 'NOT_HOLDER') {
      if (!repeated) throw because('LOST', ENDED_EARLY_TEXT, error);
    } else if (error) {
      throw error;
    }
  }
}

// Each lease has the getter as its own property, so that {...lease} copies it.
const ENDED_PROPERTY = {...Object.getOwnPropertyDescriptor(Lease.prototype, 'ended'), enumerable: true};

exports.Lease = Lease;
exports.checkReleaseOptions = checkReleaseOptions;
exports.dispose = dispose;
