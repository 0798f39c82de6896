// SPDX-License-Identifier: Apache-2.0
'use strict';
const {Admission} = require('./admission');
const {checkOptions} = require('./arguments');
const {Batcher} = require('./batcher');
const {Scope, waitFor} = require('./cancellation');
const {now} = require('./clock');
const {LockdError, because, printable} = require('./error');
const {Gateway} = require('./gateway');
const {RecentWaits} = require('./recent_waits');
const {Reloader} = require('./reloader');
const {Scheduler} = require('./scheduler');
const {Targets} = require('./targets');
const {Window} = require('./window');

const DEFAULT_GATEWAY = 'http://127.0.0.1:7680';
const CLOSE_TIMEOUT_MS = 2000;
const LOG_INTERVAL_MS = 10000;
// URL normalizes each spelling of an address to one of these forms.
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\]|\[::ffff:7f\w\w:\w+\])$/;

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

/**
 * @param {import('../index').ClientOptions} options
 * @param {Reloader} reloader
 */
function createGateways({gateways = [], shuffleGateways, allowPlaintext, tls, agent}, reloader) {
  if (agent && !('addRequest' in agent)) throw new TypeError('agent must be an http.Agent or an https.Agent');
  if (agent && tls) throw new TypeError('tls does not apply to an agent; pass the TLS options to the agent instead');
  const urls = (gateways.length > 0 ? gateways : [DEFAULT_GATEWAY]).map(parseGateway);
  const exposed = urls.find(url => url.protocol === 'http:' && !LOOPBACK.test(url.hostname));
  if (exposed && reloader.current.bearerToken && !allowPlaintext && process.env.LOCKD_ALLOW_PLAINTEXT !== '1')
    throw new TypeError(`the bearer token would reach ${exposed.origin} in clear text; use https://, or set ` +
      'allowPlaintext or LOCKD_ALLOW_PLAINTEXT=1 if the network encrypts the traffic');
  if (shuffleGateways) for (let i = urls.length; i > 1; i--) urls.push(...urls.splice(Math.random() * i, 1));
  return urls.map(url => new Gateway(url, reloader, /** @type {import('node:http').Agent | undefined} */ (agent)));
}

/** The state that all calls and leases of a client share. */
class Cluster {
  /** @param {import('../index').ClientOptions} options */
  constructor(options) {
    checkOptions(options, {
      gateways: 'array', bearerToken: 'string', tls: 'object', agent: 'object', onError: 'function',
      bearerTokenFile: 'string', caFile: 'string', certFile: 'string', keyFile: 'string', shuffleGateways: 'boolean',
      allowPlaintext: 'boolean',
    });
    /** @type {Reloader} */
    this.reloader = new Reloader(this, options);
    this.targets = new Targets(createGateways(options, this.reloader));
    this.windows = {acquire: new Window(), renew: new Window(), release: new Window()};
    this.admission = new Admission();
    this.isLent = false; // an acquire uses the connections of holders
    this.recentWaits = new RecentWaits();
    this.scheduler = new Scheduler(this);
    this.onError = options.onError;
    this.nextLog = {failure: -Infinity, wait: -Infinity};
    this.closing = new Scope(); // aborted when close() begins
    this.background = new Scope(); // aborted when close() ends
    /** @type {Set<Promise<unknown>>} operations that close() waits for */
    this.pending = new Set();
    /** @type {Set<Promise<unknown>>} the running rounds of cleanUp(), except for first ones */
    this.retries = new Set();
  }

  /** @param {import('./targets').Target} target */
  batcherFor(target) {
    const {gateway: {batchers}, address} = target;
    let batcher = batchers.get(address);
    if (!batcher) batchers.set(address, batcher = new Batcher(target, this.background));
    return batcher;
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

  /** Whether the client has a call, a lease, an unconfirmed release or an observer, which only `closing` knows. */
  isInUse() {
    return this.pending.size + this.closing.callbacks.size > 0;
  }

  async close() {
    this.closing.abort(new LockdError('CLOSED', 'the client is closed'));
    const limit = new Scope([], CLOSE_TIMEOUT_MS);
    while (this.pending.size > 0 && !limit.aborted) await waitFor(Promise.allSettled(this.pending), Infinity, limit);
    limit.abort();
    this.background.abort();
    for (const pool of this.targets.gateways.flatMap(gateway => gateway.pools)) pool.closeIdle();
  }

  /**
   * Never throws, and runs the user's hook or console only after the caller's current step.
   * @param {any} error
   * @param {boolean} [alwaysLog] the default log must not omit this failure
   */
  report(error, alwaysLog = false) {
    const {onError} = this;
    // A waiter says only once why its wait may be long, so that warning has its own limit.
    const kind = error.code === 'HELD' ? 'wait' : 'failure';
    const log = (/** @type {string} */ text) => {
      if (!alwaysLog && now() < this.nextLog[kind]) return undefined;
      this.nextLog[kind] = now() + LOG_INTERVAL_MS;
      return console.error(`lockd: ${printable(text)}`); // a replacement may return a promise
    };
    const delivery = onError ?
      Promise.resolve(error).then(onError).catch(thrown => log(`${error.message}; onError failed: ${thrown}`)) :
      Promise.resolve(error.message).then(log);
    delivery.catch(() => {}); // a failure of the console cannot be reported
  }

  /**
   * Reports a loss with which the call does not reject.
   * @param {string} name
   * @param {unknown} cause
   */
  reportLoss(name, cause) {
    this.report(because('LOST', `the lease of ${JSON.stringify(name)} has ended`, cause, name), true);
  }
}

exports.Cluster = Cluster;
