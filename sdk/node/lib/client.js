// SPDX-License-Identifier: Apache-2.0
'use strict';
const {CALL_OPTIONS, LOCK_OPTIONS, checkOptions, checkText, checkType} = require('./arguments');
const {Scope, scopeOf, sleep, within} = require('./cancellation');
const {Cluster} = require('./cluster');
const {codeOf} = require('./error');
const {MIN_BACKOFF_MS} = require('./failures');
const {observeLeader, readLeader} = require('./leader');
const {Lease} = require('./lease');
const {LeaseGroup, acquireGroup, reportAnyLoss} = require('./lease_group');
const {NestingCheck} = require('./nesting');
const {Waiter} = require('./waiter');

/** @typedef {import('../index').CallOptions} CallOptions */
/** @typedef {import('../index').LockOptions} LockOptions */
/**
 * @template T
 * @typedef {import('../index').Work<T>} Work
 */

/**
 * Whether the caller's function has thrown the error because of the lease's signals.
 * @param {any} error
 * @param {import('../index').Lease} lease
 */
function isCancellation(error, lease) {
  const reasons = [lease.signal, lease.ended].filter(signal => signal.aborted).map(signal => signal.reason);
  return reasons.some(reason => error === reason || error?.cause === reason || error?.name === 'AbortError');
}

/**
 * Checks the arguments of withLock() and lead(), whose options are optional.
 * @template T
 * @param {string} name
 * @param {LockOptions | Work<T> | undefined} options
 * @param {Work<T> | undefined} work
 * @returns {[LockOptions, Work<T>]}
 */
function formArguments(name, options = {}, work) {
  if (typeof options === 'function' && work === undefined) return formArguments(name, {}, options);
  checkText('name', name);
  checkOptions(options, LOCK_OPTIONS);
  checkType('work', work, 'function');
  return [{...options}, /** @type {Work<T>} */ (work)];
}

/** index.d.ts documents the public members. */
class Client {
  #cluster;
  #nesting;

  /** @param {import('../index').ClientOptions} [options] */
  constructor(options = {}) {
    this.#cluster = new Cluster(options);
    this.#nesting = new NestingCheck(this.#cluster);
  }

  /**
   * @template T
   * @param {string} name
   * @param {LockOptions | Work<T> | undefined} optionsOrWork
   * @param {Work<T>} [lastArgument]
   * @returns {Promise<T>}
   */
  async withLock(name, optionsOrWork, lastArgument) {
    const [options, work] = formArguments(name, optionsOrWork, lastArgument);
    return this.#untilClosed(options, async scope => (await this.#runTerm(name, options, scope, work)).result());
  }

  /**
   * @template T
   * @param {string} name
   * @param {LockOptions | Work<T> | undefined} optionsOrWork
   * @param {Work<T>} [lastArgument]
   * @returns {Promise<T>}
   */
  async lead(name, optionsOrWork, lastArgument) {
    const [options, work] = formArguments(name, optionsOrWork, lastArgument);
    if (options.oncePerMs) throw new TypeError('lead cannot be combined with oncePerMs; use withLock');
    const campaign = {...options, waitMs: undefined, failInCooldown: undefined, isCampaign: true};
    return this.#untilClosed(options, async scope => {
      for (;;) {
        const term = await this.#runTerm(name, campaign, scope, work);
        if (!term.interrupted) return term.result();
        await reportAnyLoss(this.#cluster, LeaseGroup.partsOf(term.lease));
        await sleep(MIN_BACKOFF_MS, scope);
        scope.throwIfAborted();
      }
    });
  }

  /**
   * Acquires the lock, runs the function once and releases the lock.
   * @template T
   * @param {string} name
   * @param {LockOptions} options
   * @param {Scope} scope
   * @param {Work<T>} work
   * @returns {Promise<{lease: import('../index').Lease, interrupted: boolean, result: () => T}>}
   */
  async #runTerm(name, options, scope, work) {
    const lease = await this.#acquire(name, options, scope, scope);
    const [outcome] = await Promise.allSettled([this.#nesting.run(lease, options, work)]);
    lease.isValid(); // aborts the signal if the timer is late
    const failed = outcome.status === 'rejected' && !isCancellation(outcome.reason, lease);
    const interrupted = !failed && lease.signal.aborted && codeOf(lease.signal.reason) !== 'RELEASED';
    const releaseError = await lease.release().catch(error => error);
    const lost = codeOf(releaseError) === 'LOST';
    if (releaseError && !lost) this.#cluster.report(releaseError);
    return {
      lease,
      interrupted,
      result() {
        if (lost && !failed) throw releaseError;
        if (outcome.status === 'rejected') throw outcome.reason;
        return outcome.value;
      },
    };
  }

  /**
   * @param {string} name
   * @param {LockOptions} [options]
   * @returns {Promise<import('../index').Lease>}
   */
  async acquire(name, options = {}) {
    checkText('name', name);
    checkOptions(options, LOCK_OPTIONS);
    const {closing, background} = this.#cluster;
    return this.#untilClosed(options, scope => this.#acquire(name, {...options}, scope, closing, background));
  }

  /**
   * @param {string} name
   * @param {LockOptions} options
   * @param {Scope} scope ends the wait
   * @param {Scope} parent also aborts the lease's signal
   * @param {Scope} [renewalParent] ends the renewals without a release
   * @returns {Promise<import('../index').Lease>}
   */
  async #acquire(name, options, scope, parent, renewalParent) {
    this.#nesting.check(name, options);
    if (options.moreNames?.length) return acquireGroup(this.#cluster, name, options, scope, parent, renewalParent);
    const waiter = new Waiter(this.#cluster, name, options);
    return new Lease(waiter, await waiter.acquire(scope), parent, renewalParent);
  }

  /**
   * @param {string} name
   * @param {LockOptions} [options]
   */
  async tryAcquire(name, options = {}) {
    checkOptions(options, LOCK_OPTIONS);
    try {
      return await this.acquire(name, {...options, waitMs: 0});
    } catch (error) {
      if (codeOf(error) === 'HELD' || codeOf(error) === 'SKIPPED') return null;
      throw error;
    }
  }

  /**
   * @param {string} name
   * @param {CallOptions} [options]
   */
  async leader(name, options = {}) {
    checkText('name', name);
    checkOptions(options, CALL_OPTIONS);
    return this.#untilClosed(options, scope => readLeader(this.#cluster, name, scope));
  }

  /**
   * @param {string} name
   * @param {CallOptions} [options]
   * @returns {AsyncGenerator<import('../index').Leader | null, void, undefined>}
   */
  async* observe(name, options = {}) {
    checkText('name', name);
    checkOptions(options, CALL_OPTIONS);
    const scope = new Scope([this.#cluster.closing, scopeOf(options.signal)]);
    try {
      yield* observeLeader(this.#cluster, name, scope);
    } finally {
      scope.abort();
    }
  }

  close() {
    return this.#cluster.close();
  }

  /**
   * Runs the function with a scope that the caller or close() can abort, and makes close() wait for it.
   * @template T
   * @param {CallOptions} options
   * @param {(scope: Scope) => Promise<T>} action
   */
  #untilClosed(options, action) {
    return this.#cluster.track(within([this.#cluster.closing, scopeOf(options.signal)], Infinity, action));
  }
}

exports.Client = Client;
