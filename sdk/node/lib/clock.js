// SPDX-License-Identifier: Apache-2.0
/* eslint-env node */
'use strict';
const os = require('node:os');
const {performance} = require('node:perf_hooks');

const UPTIME_RESOLUTION_MS = 1100; // some systems report whole seconds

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

/** Reads the clock of leases, in milliseconds. */
function now() {
  const gainMs = uptimeLeadMs() - knownLeadMs;
  if (gainMs > UPTIME_RESOLUTION_MS) {
    knownLeadMs += gainMs;
    suspendedMs += gainMs;
  }
  return performance.now() + suspendedMs;
}

/**
 * Calls the function, never synchronously, when now() has reached the time. Timers stop during suspend and overflow
 * after 25 days, so it reads the clock every second.
 * @param {number} time
 * @param {() => void} callback
 * @returns {() => void} cancels the call
 */
function at(time, callback) {
  /** @type {() => NodeJS.Timeout} */
  const schedule = () => setTimeout(() => {
    if (now() >= time) callback();
    else timer = schedule();
  }, Math.max(1, Math.min(time - now(), 1000)));
  let timer = schedule();
  return () => clearTimeout(timer);
}

module.exports = {at, now};
