// SPDX-License-Identifier: Apache-2.0
/* eslint-env node */
'use strict';
const {at, now} = require('./clock');

/** @type {WeakMap<AbortSignal, Set<() => void>>} */
const callbacksBySignal = new WeakMap();

/**
 * Calls the function when the signal is aborted, or at once if it has been. Each signal gets only one listener, because
 * Node.js warns of a leak if many calls share a signal.
 * @param {AbortSignal} signal
 * @param {() => void} callback
 * @returns {() => void} cancels the call
 */
function onAbort(signal, callback) {
  const callbacks = callbacksBySignal.get(signal) ?? new Set();
  if (signal.aborted) {
    callback();
    return () => {};
  }
  if (!callbacksBySignal.has(signal)) {
    callbacksBySignal.set(signal, callbacks);
    listen(signal, callbacks);
  }
  callbacks.add(callback);
  return () => callbacks.delete(callback);
}

/**
 * A separate function, so that the listener does not retain the first callback.
 * @param {AbortSignal} signal
 * @param {Set<() => void>} callbacks
 */
function listen(signal, callbacks) {
  signal.addEventListener('abort', () => callbacks.forEach(callback => callback()), {once: true});
}

/** A signal that is aborted with any of its parents, after a timeout, or by abort(), which its owner must call. */
class Scope {
  /**
   * @param {Array<AbortSignal | undefined>} parents
   * @param {number} [timeoutMs]
   */
  constructor(parents, timeoutMs = Infinity) {
    this.controller = new AbortController();
    this.signal = this.controller.signal;
    /** @type {Array<() => void>} */
    this.disposers = [];
    if (timeoutMs < Infinity) this.disposers.push(at(now() + timeoutMs, () => this.abort()));
    for (const parent of parents)
      if (parent && !this.signal.aborted) this.disposers.push(onAbort(parent, () => this.abort(parent.reason)));
  }

  /** @param {unknown} [reason] */
  abort(reason) {
    for (const dispose of this.disposers.splice(0)) dispose();
    this.controller.abort(reason);
  }
}

/**
 * Runs the function with the signal of a new scope, which is aborted when the function has finished.
 * @template T
 * @param {Array<AbortSignal | undefined>} parents
 * @param {number} timeoutMs
 * @param {(signal: AbortSignal) => Promise<T>} action
 */
async function within(parents, timeoutMs, action) {
  const scope = new Scope(parents, timeoutMs);
  try {
    return await action(scope.signal);
  } finally {
    scope.abort();
  }
}

/**
 * Waits until the promise has settled, the signal is aborted or the time has passed. Never rejects.
 * @param {number} timeoutMs
 * @param {AbortSignal} [signal]
 * @param {Promise<unknown>} [promise]
 * @returns {Promise<void>}
 */
function wait(timeoutMs, signal, promise) {
  const scope = new Scope([signal], timeoutMs);
  promise?.then(() => scope.abort(), () => scope.abort());
  return new Promise(resolve => onAbort(scope.signal, resolve));
}

/** @param {AbortSignal} signal */
function throwIfAborted(signal) {
  if (signal.aborted) throw signal.reason;
}

module.exports = {Scope, onAbort, throwIfAborted, wait, within};
