// SPDX-License-Identifier: Apache-2.0
// Several locks that are held together.
'use strict';
const {checkText} = require('./arguments');
const {Scope, scopeOf, sleep, waitFor, within} = require('./cancellation');
const {now} = require('./clock');
const {because, codeOf, statusOf} = require('./error');
const {MIN_BACKOFF_MS} = require('./failures');
const {Lease, checkReleaseOptions, dispose} = require('./lease');
const {CLEAN_UP_WAIT_MS, Waiter} = require('./waiter');

/**
 * The cluster and all libraries order names by their bytes in UTF-8, so two calls cannot deadlock. JavaScript's own
 * order differs for characters above U+FFFF.
 * @param {string[]} names
 */
function inLockOrder(names) {
  for (const name of names) checkText('name', name);
  const repeated = names.find((name, i) => names.indexOf(name) < i);
  if (repeated !== undefined)
    throw new RangeError(`the name ${JSON.stringify(repeated)} is given twice; list each lock once`);
  return names.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}

/**
 * Acquires the lock and those of moreNames, one after another.
 * @param {import('./cluster').Cluster} cluster
 * @param {string} name
 * @param {import('../index').LockOptions} options
 * @param {Scope} scope ends the wait
 * @param {Scope} parent also aborts the lease's signal
 * @param {Scope} [renewalParent] ends the renewals without a release
 */
async function acquireGroup(cluster, name, options, scope, parent, renewalParent) {
  const names = inLockOrder([name, ...options.moreNames ?? []]);
  const begin = now();
  for (;;) {
    /** @type {Lease[]} */
    const parts = [];
    const failure = await within([scope], Infinity, async waiting => {
      for (const next of names) {
        // The time must not run while the call waits for a later lock. The recall of the last one signals the group.
        const maxHoldMs = next === names[names.length - 1] ? options.maxHoldMs : undefined;
        const waiter = new Waiter(cluster, next, {...options, maxHoldMs}, begin);
        waiter.continues = parts.length > 0;
        const part = new Lease(waiter, await waiter.acquire(waiting), parent, renewalParent);
        parts.push(part);
        scopeOf(part.signal)?.onAbort(() => waiting.abort(part.signal.reason));
      }
    }).catch(error => error);
    const signalled = parts.find(part => !part.isValid() || part.signal.aborted);
    if (parts.length === names.length && !signalled) return new LeaseGroup(cluster, name, parts, options);
    const reason = signalled?.signal.reason;
    await waitFor(Promise.allSettled(parts.map(part => part.release({cooldownMs: 0}))), CLEAN_UP_WAIT_MS);
    scope.throwIfAborted();
    if (!signalled) throw failure;
    // Taking an earlier lock again while holding a later one could deadlock, so the call starts again.
    if (reason.code === 'RECALLED')
      cluster.report(because(reason.code, `acquiring ${JSON.stringify(names)} again`, reason));
    cluster.track(reportAnyLoss(cluster, parts));
    await sleep(MIN_BACKOFF_MS, scope);
  }
}

/**
 * Reports the first loss among the leases of one call, whose releases must have begun.
 * @param {import('./cluster').Cluster} cluster
 * @param {import('../index').Lease[]} parts
 */
async function reportAnyLoss(cluster, parts) {
  const lost = parts.find(part => codeOf(part.ended.reason) !== 'RELEASED');
  for (const part of lost ? [lost] : parts) {
    const error = await part.release().catch(error => error);
    if (codeOf(error) !== 'LOST') continue;
    cluster.reportLoss(part.name, error);
    return;
  }
}

/** Its signals fire with those of any part. index.d.ts documents the public members. */
class LeaseGroup {
  #cluster;
  #parts;
  #options;
  #ended;
  /** @type {Promise<void> | undefined} */
  #release;

  /**
   * @param {import('./cluster').Cluster} cluster
   * @param {string} name
   * @param {Lease[]} parts
   * @param {import('../index').LockOptions} options
   */
  constructor(cluster, name, parts, options) {
    this.#cluster = cluster;
    this.#options = options;
    this.#parts = parts;
    this.#ended = new Scope(parts.map(part => scopeOf(part.ended)));
    const stop = new Scope([this.#ended, ...parts.map(part => scopeOf(part.signal))]);
    this.name = name;
    this.tokens = new Map(parts.map(part => [part.name, part.token]));
    this.token = /** @type {bigint} */ (this.tokens.get(name));
    this.signal = stop.toSignal();
    this.ended = this.#ended.toSignal();
    Object.freeze(this);
  }

  /**
   * @param {import('../index').Lease} lease
   * @returns {import('../index').Lease[]}
   */
  static partsOf(lease) {
    return lease instanceof LeaseGroup ? lease.#parts : [lease];
  }

  isValid() {
    return this.#parts.every(part => part.isValid()) && !this.#ended.aborted;
  }

  /**
   * @param {string} value
   * @param {import('../index').CallOptions} [options]
   */
  async setValue(value, options) {
    if (!this.isValid()) throw this.#ended.reason;
    const changes = Promise.all(this.#parts.map(part => part.setValue(value, options)));
    await waitFor(changes, Infinity, this.#ended);
    this.#ended.throwIfAborted();
    await changes;
  }

  /** @param {import('../index').ReleaseOptions} [options] */
  async release(options = {}) {
    checkReleaseOptions(options);
    return this.#release ??= this.#releaseParts(options);
  }

  async [Symbol.asyncDispose]() {
    if (!this.#release) await dispose(this, this.#cluster);
  }

  /**
   * A loss takes precedence over other failures.
   * @param {import('../index').ReleaseOptions} options
   */
  async #releaseParts(options) {
    const lost = this.#parts.find(part => !part.isValid());
    // A periodic job that the cluster has ended on one lock must not block the others for the period.
    const {oncePerMs, lockDelayMs = 0} = this.#options;
    const wasEnded = oncePerMs && this.#parts.some(part => statusOf(part.ended.reason) === 'NOT_HOLDER');
    const cooldownMs = options.cooldownMs ?? (wasEnded ? lockDelayMs : undefined);
    const results = Promise.all(this.#parts.map(part => part.release({cooldownMs}).catch(error => error)));
    if (lost) {
      await waitFor(results, CLEAN_UP_WAIT_MS);
      await lost.release(); // rejects
    }
    const errors = (await results).filter(Boolean);
    if (errors.length > 0) throw errors.find(error => codeOf(error) === 'LOST') ?? errors[0];
  }
}

exports.LeaseGroup = LeaseGroup;
exports.acquireGroup = acquireGroup;
exports.reportAnyLoss = reportAnyLoss;
