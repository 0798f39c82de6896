// SPDX-License-Identifier: Apache-2.0
// Repeats requests through a list of gateways.
/* eslint-env node */
'use strict';
const {setTimeout: delay} = require('node:timers/promises');
const {createSecureContext} = require('node:tls');
const {checkOptions} = require('./arguments');
const {onAbort, wait, within} = require('./cancellation');
const {at, now} = require('./clock');
const {LockdError, because, codeOf} = require('./error');
const {Gateway, noResponse} = require('./gateway');

/** @typedef {import('./gateway').Request} Request */
/** @typedef {import('./gateway').Response} Response */

const DEFAULT_GATEWAY = 'http://127.0.0.1:7680';
const MIN_HEDGE_DELAY_MS = 300;
const MAX_HEDGE_DELAY_MS = 1000;
const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 1000;
const CLEAN_UP_MS = 3000; // one round of a release or withdrawal
const CLOSE_TIMEOUT_MS = 2000;

/** @param {number} ttlMs */
const hedgeDelayFor = ttlMs => Math.max(MIN_HEDGE_DELAY_MS, Math.min(ttlMs / 10, MAX_HEDGE_DELAY_MS));

/** @param {LockdError} error */
const isClientError = ({httpStatus = 500}) => httpStatus < 500 && httpStatus !== 408 && httpStatus !== 429;

/**
 * Whether the error shows a wrong URL or certificate, as opposed to an outage.
 * @param {any} error
 */
function isMisconfiguration(error) {
  if (error instanceof LockdError) return isClientError(error);
  return /CERT|UNABLE_TO_VERIFY|UNKNOWN_CA|INVALID_CA|INVALID_PURPOSE|CRL/.test(error.code) ||
    /wrong version number|alert .*(certificate|unknown ca)/.test(error.message);
}

/**
 * @param {string} text
 * @param {number} index
 */
function parseGateway(text, index) {
  let url;
  try {
    url = new URL(text);
  } catch {
    // The message below omits the URL, which may contain a password.
  }
  if (url && /^https?:$/.test(url.protocol) && !url.username && !url.password && !/[?#]/.test(text)) return url;
  throw new TypeError(`gateway ${index + 1} is invalid; use the form http[s]://HOST[:PORT][/PATH]`);
}

/** The gateways of a client, and its releases and withdrawals in progress. */
class Cluster {
  /** @param {import('../index').ClientOptions} options */
  constructor(options) {
    checkOptions(options, {gateways: 'array', bearerToken: 'string', tls: 'object', onError: 'function'});
    const {gateways = [], bearerToken, tls, onError} = options;
    if (/\p{Cc}/u.test(bearerToken ?? ''))
      throw new TypeError('the bearer token contains a control character; remove any trailing newline');
    // The header carries the token's bytes in UTF-8, as in the user file.
    const header = bearerToken && Buffer.from(bearerToken).toString('latin1');
    const secureContext = tls && createSecureContext(/** @type {import('node:tls').SecureContextOptions} */ (tls));
    this.gateways = (gateways.length > 0 ? gateways : [DEFAULT_GATEWAY]).map(parseGateway)
      .map(url => new Gateway(url, header, {secureContext, servername: tls?.servername}));
    this.onError = onError;
    this.preferred = 0; // index of the gateway that gets the next request
    this.closing = new AbortController(); // aborted when close() begins
    this.background = new AbortController(); // aborted when close() ends
    /** @type {Set<Promise<unknown>>} operations that close() waits for */
    this.pending = new Set();
    /** @type {Set<Promise<unknown>>} the running rounds of cleanUp(), except for first ones */
    this.retries = new Set();
  }

  /**
   * Repeats a request through the gateways until it has an answer. Rejects with UNAVAILABLE if the signal is aborted.
   *
   * A slow attempt is not cancelled when the next one starts. The delay between them can therefore be short enough for
   * a frozen gateway without making a slow cluster unusable.
   * @param {Request} request
   * @param {AbortSignal} signal
   * @returns {Promise<Response>}
   */
  call(request, signal) {
    return within([signal], Infinity, scope => new Promise((resolve, reject) => {
      const failures = new Failures(this, request);
      const first = this.preferred;
      let {hedgeDelayMs = MAX_HEDGE_DELAY_MS} = request;
      let attempts = 0;
      let cancelTimer = () => {};

      const attempt = () => {
        const index = (first + attempts) % this.gateways.length;
        const number = request.attempts = ++attempts;
        cancelTimer = at(now() + (request.waitMs ?? 0) + hedgeDelayMs, () => {
          failures.add(index, noResponse());
          this.closeIdleConnections(); // a network fault may have broken them too
          attempt();
        });
        if (attempts % this.gateways.length === 0 && !request.persistent)
          hedgeDelayMs = Math.min(2 * hedgeDelayMs, MAX_HEDGE_DELAY_MS);
        this.gateways[index].send(request, scope).then(response => {
          if (!scope.aborted) this.preferred = index;
          resolve(response);
        }, error => {
          if (scope.aborted) return;
          if (failures.add(index, error)) {
            reject(failures.last);
          } else if (number === attempts) {
            cancelTimer();
            cancelTimer = at(now() + failures.backoffMs(), attempt);
          }
        });
      };

      onAbort(scope, () => {
        cancelTimer();
        reject(because('UNAVAILABLE', 'no gateway served the request', failures.last));
      });
      if (!scope.aborted) attempt();
    }));
  }

  /**
   * Sends a release or a withdrawal, and waits for its result for at most waitMs. It continues in the background for
   * the TTL or a minute, because the cluster restarts the TTL of all leases after an outage.
   * @param {Request['fields']} fields
   * @param {number} ttlMs
   * @param {number} waitMs
   * @returns {Promise<{error?: unknown, repeated: boolean}>}
   */
  async cleanUp(fields, ttlMs, waitMs) {
    /** @type {Request} */
    const request = {path: 'lease/release', fields, hedgeDelayMs: MIN_HEDGE_DELAY_MS};
    const stop = this.closing.signal.aborted ? undefined : this.background.signal;
    const end = now() + Math.max(ttlMs, 60000);
    /** @type {{error?: unknown, repeated: boolean}} */
    let result = {error: new LockdError('UNAVAILABLE', 'no gateway served the request'), repeated: true};
    const repeat = async () => {
      for (let round = 0; ; round++) {
        const call = within([stop], CLEAN_UP_MS, signal => this.call(request, signal)).then(() => {}, error => error);
        if (round > 0) this.retries.add(call);
        const error = await call;
        this.retries.delete(call);
        result = {error, repeated: round > 0 || request.attempts !== 1};
        if (codeOf(error) !== 'UNAVAILABLE' || this.closing.signal.aborted || now() >= end) return;
        // All retries pause at the same time, so that the process can exit.
        await Promise.all(this.retries);
        await delay(MAX_BACKOFF_MS / 4, null, {ref: false});
        if (stop?.aborted) return;
      }
    };
    await wait(waitMs, undefined, this.track(repeat()));
    return result;
  }

  /**
   * Makes close() wait for the promise.
   * @template T
   * @param {Promise<T>} promise
   */
  track(promise) {
    const forget = () => this.pending.delete(promise);
    this.pending.add(promise);
    promise.then(forget, forget);
    return promise;
  }

  async close() {
    this.closing.abort(new LockdError('CLOSED', 'the client is closed'));
    for (const end = now() + CLOSE_TIMEOUT_MS; this.pending.size > 0 && now() < end;)
      await wait(end - now(), undefined, Promise.allSettled(this.pending));
    this.background.abort();
    this.closeIdleConnections();
  }

  closeIdleConnections() {
    for (const gateway of this.gateways) gateway.closeIdleConnections();
  }

  /** @param {unknown} error */
  report(error) {
    // An exception of the callback must not interrupt a renewal.
    const {onError} = this;
    if (onError) queueMicrotask(() => onError(/** @type {Error} */ (error)));
  }
}

/** The consecutive failed attempts of one request. */
class Failures {
  /**
   * @param {Cluster} cluster
   * @param {Request} request
   */
  constructor(cluster, request) {
    this.cluster = cluster;
    this.request = request;
    this.count = 0;
    /** @type {LockdError | undefined} */
    this.last = undefined;
    /** @type {Set<number>} */
    this.misconfigured = new Set();
  }

  /**
   * Returns true if further attempts are futile. Otherwise it reports the failure, and directs other requests away from
   * the gateway.
   * @param {number} index of the gateway
   * @param {unknown} error
   */
  add(index, error) {
    const {cluster, request} = this;
    const {length} = cluster.gateways;
    const isFinal = error instanceof LockdError && error.status !== undefined &&
      (request.isFinal ?? isClientError)(error);
    const operation = `${request.path} of ${JSON.stringify(request.fields.name)}`;
    this.last = because(isFinal || isMisconfiguration(error) ? 'REFUSED' : 'UNAVAILABLE',
      `${operation} through ${cluster.gateways[index].url}`, error);
    if (isFinal) {
      cluster.preferred = index;
      return true;
    }
    if (cluster.preferred === index) cluster.preferred = (index + 1) % length;
    if (this.last.code === 'REFUSED') this.misconfigured.add(index);
    else this.misconfigured.delete(index);
    this.count++;
    cluster.report(this.last);
    return !request.persistent && this.misconfigured.size === length;
  }

  /** The pause before the next attempt. There is one only after each round through the gateways. */
  backoffMs() {
    const rounds = this.count / this.cluster.gateways.length;
    if (!Number.isInteger(rounds)) return 0;
    const pauseMs = Math.min(MIN_BACKOFF_MS * 2 ** (rounds - 1), this.request.maxBackoffMs ?? MAX_BACKOFF_MS);
    return pauseMs * (1 + Math.random()) / 2;
  }
}

module.exports = {Cluster, Failures, MIN_BACKOFF_MS, hedgeDelayFor, isClientError};
