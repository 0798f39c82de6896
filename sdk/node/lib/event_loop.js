// SPDX-License-Identifier: Apache-2.0
// Notices when synchronous code blocks the event loop while leases are held.
'use strict';
const {performance} = require('node:perf_hooks');

const SAMPLE_INTERVAL_MS = 100;
const MIN_BLOCK_MS = 500;
const RECENT_MS = 10000;
const PAUSE_MS = 25; // a round trip to a nearby gateway
const PAUSE_CELL = new Int32Array(new SharedArrayBuffer(4)); // an allocation during a renewal could throw

let users = 0;
/** @type {NodeJS.Timeout | undefined} */
let timer;
let activeAtSampleMs = 0;
let totalMs = 0;
let lastBlockEnd = -Infinity;
let pausesLeft = 0;

// Omits the time in which the loop waits for events, so that a stopped process does not count as blocked.
const activeMs = () => performance.now() - performance.nodeTiming.idleTime;

function sample() {
  if (users === 0) return;
  const elapsedMs = activeMs() - activeAtSampleMs;
  if (elapsedMs < MIN_BLOCK_MS) return;
  activeAtSampleMs += elapsedMs;
  totalMs += elapsedMs;
  lastBlockEnd = performance.now();
  pausesLeft = Math.floor(elapsedMs / MIN_BLOCK_MS);
}

/** Measures until the returned function is called. */
function monitorEventLoop() {
  if (users++ === 0) {
    activeAtSampleMs = activeMs();
    timer = setInterval(() => {
      sample();
      activeAtSampleMs = activeMs();
    }, SAMPLE_INTERVAL_MS).unref();
  }
  return () => {
    if (--users === 0) clearInterval(timer);
  };
}

/** The total duration of all blocks so far, including the current one. */
function blockedMs() {
  sample();
  return totalMs;
}

function sinceBlockMs() {
  sample();
  return performance.now() - lastBlockEnd;
}

const wasBlockedRecently = () => sinceBlockMs() < RECENT_MS;
const wasJustBlocked = () => sinceBlockMs() < MIN_BLOCK_MS;

/**
 * Prolongs the latest block by a round trip, and by at most 5% in total. The response to a request that has just been
 * sent is then read in the loop's next poll for I/O. Otherwise it could wait for two more of the application's steps.
 */
function pauseForResponse() {
  if (pausesLeft === 0) return;
  pausesLeft--;
  Atomics.wait(PAUSE_CELL, 0, 0, PAUSE_MS);
}

exports.blockedMs = blockedMs;
exports.monitorEventLoop = monitorEventLoop;
exports.pauseForResponse = pauseForResponse;
exports.wasBlockedRecently = wasBlockedRecently;
exports.wasJustBlocked = wasJustBlocked;
