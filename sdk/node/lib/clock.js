// SPDX-License-Identifier: Apache-2.0
'use strict';
const os = require('node:os');
const {performance} = require('node:perf_hooks');

const UPTIME_RESOLUTION_MS = 1100; // some systems report whole seconds
const UPTIME_INTERVAL_MS = 1000;

// The system's uptime counts the time in suspend, but Node's monotonic clock does not.
function uptimeLeadMs() {
  try {
    return os.uptime() * 1000 - performance.now();
  } catch {
    return NaN; // a sandbox hides the uptime
  }
}

let knownLeadMs = uptimeLeadMs();
let suspendedMs = 0;
let uptimeRead = {monotonic: performance.now(), wall: Date.now()};

/**
 * Reads the clock of leases, in milliseconds. Reading the uptime is expensive, so it happens only after a second on
 * either of the other clocks. A suspend advances the wall clock, so it is noticed at once.
 */
function now() {
  const monotonic = performance.now();
  const wall = Date.now();
  if (Math.max(monotonic - uptimeRead.monotonic, Math.abs(wall - uptimeRead.wall)) >= UPTIME_INTERVAL_MS) {
    uptimeRead = {monotonic, wall};
    const gainMs = uptimeLeadMs() - knownLeadMs;
    if (gainMs > UPTIME_RESOLUTION_MS) {
      knownLeadMs += gainMs;
      suspendedMs += gainMs;
    }
  }
  return monotonic + suspendedMs;
}

/**
 * Calls the function, never synchronously, when now() has reached the time. Timers stop during suspend and overflow
 * after 25 days, so it reads the clock every second.
 * @param {number} time
 * @param {() => void} callback
 * @param {{ref: boolean}} [options] whether the timer keeps the process alive
 * @returns {() => void} cancels the call
 */
function at(time, callback, options) {
  /** @type {NodeJS.Timeout} */
  let timer;
  const schedule = () => {
    timer = setTimeout(() => now() >= time ? callback() : schedule(),
      Math.ceil(Math.max(1, Math.min(time - now(), 1000))));
    if (options?.ref === false) timer.unref();
  };
  schedule();
  return () => clearTimeout(timer);
}

/**
 * Calls the function after the time has passed and pending I/O has been read. After a blocked event loop, timers run
 * first, so a plain timer would miss a response that has arrived in time.
 * @param {number} ms
 * @param {() => void} callback
 * @param {{ref: boolean}} [options]
 * @returns {() => void} cancels the call
 */
function onTimeout(ms, callback, options) {
  let cancel = at(now() + ms, () => {
    const immediate = setImmediate(callback);
    cancel = () => clearImmediate(immediate);
  }, options);
  return () => cancel();
}

exports.at = at;
exports.now = now;
exports.onTimeout = onTimeout;
