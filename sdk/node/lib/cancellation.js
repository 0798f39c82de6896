// SPDX-License-Identifier: Apache-2.0
'use strict';
const {at, now, onTimeout} = require('./clock');

/**
 * A cancellation that happens with that of any parent, after a timeout, or by abort(), which its owner must call. It
 * takes the place of AbortController, which is too expensive for every request.
 */
class Scope {
  /**
   * @param {Array<Scope | undefined>} [parents]
   * @param {number} [timeoutMs]
   */
  constructor(parents = [], timeoutMs = Infinity) {
    this.aborted = false;
    /** @type {unknown} */
    this.reason = undefined;
    /** @type {Set<() => void>} */
    this.callbacks = new Set();
    if (timeoutMs < Infinity) this.onAbort(onTimeout(timeoutMs, () => this.abort()));
    for (const parent of parents) if (parent) this.onAbort(parent.onAbort(() => this.abort(parent.reason)));
  }

  /**
   * Calls the function when the scope is aborted, or at once if it has been.
   * @param {() => void} callback
   * @returns {() => void} cancels the call
   */
  onAbort(callback) {
    if (this.aborted) callback();
    else this.callbacks.add(callback);
    return () => this.callbacks.delete(callback);
  }

  /** @param {unknown} [reason] */
  abort(reason) {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason;
    for (const callback of this.callbacks) callback();
    this.callbacks.clear();
  }

  throwIfAborted() {
    if (this.aborted) throw this.reason;
  }

  /** Returns a signal that is aborted with the scope. */
  toSignal() {
    const controller = new AbortController();
    this.onAbort(() => controller.abort(this.reason));
    return controller.signal;
  }
}

/** @type {WeakMap<AbortSignal, Scope>} */
const scopesBySignal = new WeakMap();

/**
 * Returns a scope that is aborted with the caller's signal. Each signal gets only one listener, because Node.js warns
 * of a leak if many calls share a signal.
 * @param {AbortSignal | undefined} signal
 */
function scopeOf(signal) {
  if (!signal) return undefined;
  const scope = scopesBySignal.get(signal) ?? new Scope();
  if (signal.aborted) {
    scope.abort(signal.reason);
  } else if (!scopesBySignal.has(signal)) {
    scopesBySignal.set(signal, scope);
    signal.addEventListener('abort', () => scope.abort(signal.reason), {once: true});
  }
  return scope;
}

/**
 * Runs the function with a new scope, which is aborted when the function has finished.
 * @template T
 * @param {Array<Scope | undefined>} parents
 * @param {number} timeoutMs
 * @param {(scope: Scope) => Promise<T>} action
 */
async function within(parents, timeoutMs, action) {
  const scope = new Scope(parents, timeoutMs);
  try {
    return await action(scope);
  } finally {
    scope.abort();
  }
}

/**
 * Waits until the promise has settled, the parent is aborted or the time has passed. Never rejects.
 * @param {Promise<unknown>} promise
 * @param {number} timeoutMs
 * @param {Scope} [parent]
 * @returns {Promise<void>}
 */
function waitFor(promise, timeoutMs, parent) {
  const scope = new Scope([parent], timeoutMs);
  promise.then(() => scope.abort(), () => scope.abort());
  return new Promise(resolve => scope.onAbort(resolve));
}

/**
 * Waits until the time has passed or the parent is aborted. Unlike a timeout, it does not wait for pending I/O.
 * @param {number} ms
 * @param {Scope} parent
 * @returns {Promise<void>}
 */
function sleep(ms, parent) {
  const scope = new Scope([parent]);
  scope.onAbort(at(now() + ms, () => scope.abort()));
  return new Promise(resolve => scope.onAbort(resolve));
}

exports.Scope = Scope;
exports.scopeOf = scopeOf;
exports.sleep = sleep;
exports.waitFor = waitFor;
exports.within = within;
