// SPDX-License-Identifier: Apache-2.0
// Releases and withdrawals, which continue in the background until the cluster answers.
'use strict';
const {setTimeout: delay} = require('node:timers/promises');
const {within} = require('./cancellation');
const {now} = require('./clock');
const {codeOf} = require('./error');
const {MIN_HEDGE_DELAY_MS, call} = require('./failover');
const {RELEASE} = require('./gateway');

const MIN_LIMIT_MS = 60000; // the cluster restarts the TTL of all leases after an outage
// Requests in progress keep the process alive, so the attempts come in rounds with a pause in which it can exit.
const ROUND_MS = 3000;
const PAUSE_MS = 250;

/**
 * Repeats the request for limitMs or a minute, or until the client is closed. One that begins after that has one round.
 * Never rejects.
 * @param {import('./cluster').Cluster} cluster
 * @param {import('./gateway').Request['fields']} fields
 * @param {number} limitMs
 * @param {(error: unknown, repeated: boolean) => void} [onResult] receives the result of each round
 */
async function cleanUp(cluster, fields, limitMs, onResult) {
  /** @type {import('./gateway').Request} */
  const request = {path: RELEASE, fields, hedgeDelayMs: MIN_HEDGE_DELAY_MS};
  const stop = cluster.closing.aborted ? undefined : cluster.background;
  const end = now() + Math.max(limitMs, MIN_LIMIT_MS);
  for (let isRetry = false; !stop?.aborted; isRetry = true) {
    const round = within([stop], ROUND_MS, scope => call(cluster, request, scope)).then(() => {}, error => error);
    if (isRetry) cluster.retries.add(round);
    const error = await round;
    cluster.retries.delete(round);
    onResult?.(error, request.attempts !== 1);
    if (codeOf(error) !== 'UNAVAILABLE' || !stop || stop.aborted || now() >= end) return;
    await Promise.all(cluster.retries); // all retries pause at the same time
    await delay(PAUSE_MS, null, {ref: false});
  }
}

exports.cleanUp = cleanUp;
