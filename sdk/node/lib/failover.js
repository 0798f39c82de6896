// SPDX-License-Identifier: Apache-2.0
// Repeats a request through the gateways.
/* eslint-env node */
'use strict';
const {within} = require('./cancellation');
const {at, now, onTimeout} = require('./clock');
const {because} = require('./error');
const {Failures} = require('./failures');
const {RELEASE, RENEW, noResponse} = require('./gateway');

const MIN_HEDGE_DELAY_MS = 300;
const MAX_HEDGE_DELAY_MS = 1000;
// A request that may need a new connection waits only this long for the lock, so that it soon leaves its window.
const SHORT_POLL_MS = 20;

/** @param {number} ttlMs */
const hedgeDelayFor = ttlMs => Math.max(MIN_HEDGE_DELAY_MS, Math.min(ttlMs / 10, MAX_HEDGE_DELAY_MS));

/**
 * Repeats the request until it has an answer. Rejects with UNAVAILABLE if the parent is aborted.
 *
 * A slow attempt is not cancelled when the next one starts. The delay between them can therefore be short enough for a
 * frozen gateway without making a slow cluster unusable.
 * @param {import('./cluster').Cluster} cluster
 * @param {import('./gateway').Request} request
 * @param {import('./cancellation').Scope} parent
 * @returns {Promise<import('./gateway').Response>}
 */
function call(cluster, request, parent) {
  const {targets, windows} = cluster;
  const window = request.path === RENEW ? windows.renew : request.path === RELEASE ? windows.release : windows.acquire;
  const failures = new Failures(cluster, request);
  let {hedgeDelayMs = MAX_HEDGE_DELAY_MS} = request;
  let attempts = 0;
  /** @type {import('./targets').Target | undefined} */
  let latest;
  let cancelTimer = () => {};

  return within([parent], Infinity, scope => new Promise((resolve, reject) => {
    let settled = false;
    const retry = () => window.enter(attempt);
    const attempt = () => {
      if (settled) return undefined;
      const target = latest = latest ? targets.after(latest) : targets.first();
      if (attempts++ > 0 && request.waitMs) request.waitMs = Math.min(request.waitMs, SHORT_POLL_MS);
      request.attempts = (request.attempts ?? 0) + 1;
      const sent = now();
      let overdue = false;
      cancelTimer = onTimeout((request.waitMs ?? 0) + hedgeDelayMs, () => {
        overdue = true;
        failures.add(target, noResponse());
        target.gateway.poolFor(request, target.address).closeIfSilent(sent);
        if (attempts % targets.all().length === 0 && !request.persistent)
          hedgeDelayMs = Math.min(2 * hedgeDelayMs, MAX_HEDGE_DELAY_MS);
        retry();
      });
      // A renewal that is overtaken continues, because cancelling it would close a connection that the next one needs.
      return target.gateway.send(request, target.address, request.persistent ? parent : scope).then(response => {
        if (!settled) targets.preferred = target;
        settled = true;
        resolve(response);
      }, error => {
        if (settled) return;
        if (failures.add(target, error)) {
          settled = true;
          reject(failures.last);
        } else if (!overdue) {
          cancelTimer();
          cancelTimer = at(now() + failures.backoffMs(), retry);
        }
      });
    };

    scope.onAbort(() => {
      cancelTimer();
      if (!settled) reject(because('UNAVAILABLE', 'no gateway served the request', failures.last));
      settled = true;
    });
    // A waiter's further polls bypass the window, because its previous request has left an idle connection.
    if ((request.waitMs ?? 0) > SHORT_POLL_MS) attempt();
    else window.enter(attempt);
  }));
}

module.exports = {MIN_HEDGE_DELAY_MS, SHORT_POLL_MS, call, hedgeDelayFor};
