// SPDX-License-Identifier: Apache-2.0
'use strict';
const {waitFor} = require('./cancellation');
const {at, now} = require('./clock');
const {sourcesOf, withTls} = require('./credential_files');
const {LockdError, because} = require('./error');
const {isRejection} = require('./failures');
const {MIGRATION_MS} = require('./pool');

const RELOAD_INTERVAL_MS = 1000;
const RELOAD_WAIT_MS = 250; // of a rejected attempt; below every hedge delay
const FILE_GRACE_MS = 2000; // a file may be unusable for this time while it is being replaced
const TRIAL_INTERVAL_MS = 1000; // of a refused token
const REPEATS_MAX = 2; // with the previous token, and with newer files

/** @typedef {import('./credential_files').Credentials} Credentials */

/** Keeps a client's credentials equal to their files, which it reads while the client is in use. */
class Reloader {
  #cluster;
  #sources;
  /** @type {Credentials} private, so that logging a client reveals no secret */
  #current;
  /** @type {Credentials | undefined} with the latest token that a gateway has accepted */
  #accepted;
  #acceptedNumber = -1; // of that token
  /** @type {Credentials | undefined} with the accepted token before it, which another gateway may still need */
  #earlier;
  #refusedNumber = -1; // of the file's token, if it has been refused and not accepted since
  #nextTrial = -Infinity;
  /** @type {WeakSet<object>} the rejections of credentials that the files still held afterwards */
  #confirmed = new WeakSet();
  #isPolling = false;
  #readingSince = Infinity;
  #lastRead = Promise.resolve();
  #isQueued = false; // the last read has not begun

  /**
   * @param {import('./cluster').Cluster} cluster
   * @param {import('../index').ClientOptions} options
   */
  constructor(cluster, options) {
    const {bearerToken, tls} = options;
    if (/\p{Cc}/u.test(bearerToken ?? ''))
      throw new TypeError('the bearer token contains a control character; remove any trailing newline');
    this.#cluster = cluster;
    this.#sources = sourcesOf(options);
    this.usesFiles = this.#sources.length > 0;
    this.usesTlsFiles = Boolean(options.caFile || options.certFile);
    this.#current = tls ? withTls({bearerToken}, tls) : {bearerToken};
    for (const source of this.#sources) this.#current = source.loadSync(this.#current);
  }

  get current() {
    return this.#current;
  }

  /** The credentials that ongoing work uses while the file's token is refused, if there are any. */
  get fallback() {
    if (this.#current.tokenNumber !== this.#refusedNumber) return undefined;
    return this.#accepted?.bearerToken === this.#current.bearerToken ? this.#earlier : this.#accepted;
  }

  /** @param {import('./gateway').Message} message has got a response from lockd-web with the status 2xx or 409 */
  noteAccepted({credentials}) {
    const number = credentials?.tokenNumber ?? 0;
    if (number < this.#acceptedNumber) return;
    if (credentials?.bearerToken !== this.#accepted?.bearerToken) this.#earlier = this.#accepted;
    if (number === this.#refusedNumber) this.#refusedNumber = -1;
    [this.#accepted, this.#acceptedNumber] = [credentials, number];
  }

  /**
   * @param {Credentials} credentials
   * @param {unknown} error
   */
  noteRefused({bearerToken, tokenNumber = 0}, error) {
    if (!this.#accepted || tokenNumber !== this.#current.tokenNumber) return;
    this.#nextTrial = now() + TRIAL_INTERVAL_MS;
    if (tokenNumber === this.#refusedNumber) return;
    this.#refusedNumber = tokenNumber;
    if (bearerToken === this.#accepted.bearerToken) return;
    const text = 'the new token in bearerTokenFile was refused, and the previous token stays in use';
    this.#cluster.report(because('REFUSED', text, error), true);
  }

  /**
   * Chooses the message's credentials. Repeats a rejected request, which has had no effect, if others may work.
   * @param {import('./gateway').Message} message
   * @param {() => Promise<import('node:http').IncomingMessage>} attempt
   * @param {import('./gateway').Gateway} gateway
   * @param {import('./cancellation').Scope} scope
   */
  async send(message, attempt, gateway, scope) {
    if (!this.#isPolling) this.poll();
    const mayFallBack = () => message.isOngoing && this.fallback && now() >= gateway.nextFallback;
    for (let repeats = 0; ; repeats++) {
      let used = this.#current;
      if (mayFallBack()) {
        if (now() < this.#nextTrial) used = this.fallback ?? used;
        else this.#nextTrial = now() + TRIAL_INTERVAL_MS;
      }
      const isFallback = used !== this.#current;
      message.credentials = used;
      try {
        return await attempt();
      } catch (error) {
        if (scope.aborted || !isRejection(error)) throw error;
        if (error instanceof LockdError && isFallback) gateway.nextFallback = now() + TRIAL_INTERVAL_MS;
        else if (error instanceof LockdError) this.noteRefused(used, error);
        const fallsBack = error instanceof LockdError && mayFallBack();
        const wasRead = !fallsBack && this.#current === used && await this.readNow(scope);
        this.endMigration();
        const isStale = fallsBack || this.#current !== used;
        if (!isStale && wasRead) this.#confirmed.add(/** @type {Error} */ (error));
        if (!isStale || repeats === REPEATS_MAX || scope.aborted) throw error;
      }
    }
  }

  /**
   * Whether the error counts as an outage, because the files can still supply other credentials.
   * @param {any} error
   */
  mayResolve(error, isLongRunning = false) {
    return this.usesFiles && isRejection(error) &&
      (!this.#confirmed.has(error) || isLongRunning && this.#acceptedNumber >= 0);
  }

  /**
   * Resolves to whether the files have been read in time. It does not wait for a read that is already overdue.
   * @param {import('./cancellation').Scope} scope
   */
  async readNow(scope) {
    const limitMs = RELOAD_WAIT_MS - Math.max(now() - this.#readingSince, 0);
    let wasRead = false;
    if (limitMs > 0) await waitFor(this.nextRead().then(() => wasRead = true), limitMs, scope);
    return wasRead;
  }

  async poll() {
    this.#isPolling = true;
    await this.nextRead();
    at(now() + RELOAD_INTERVAL_MS, () => {
      this.#isPolling = false;
      if (this.#cluster.isInUse()) this.poll();
    }, {ref: false});
  }

  /** Resolves at the end of a read that has not begun yet. */
  nextRead() {
    if (!this.#isQueued) this.#lastRead = this.#lastRead.then(() => this.read());
    this.#isQueued = true;
    return this.#lastRead;
  }

  async read() {
    this.#isQueued = false;
    this.#readingSince = now();
    const previous = this.#current;
    let next = previous;
    for (const source of this.#sources) {
      try {
        next = await source.load(next);
        [source.failingSince, source.isReported] = [Infinity, false];
      } catch (error) {
        source.failingSince = Math.min(source.failingSince, now());
        if (source.isReported || now() - source.failingSince < FILE_GRACE_MS) continue;
        source.isReported = true;
        this.#cluster.report(because('REFUSED', 'the previous contents stay in use', error), true);
      }
    }
    this.#readingSince = Infinity;
    if (next !== previous) {
      const migrationEnd = next.tls === previous.tls ? this.#current.migrationEnd : now() + MIGRATION_MS;
      this.#current = {...next, migrationEnd};
      for (const gateway of this.#cluster.targets.gateways) gateway.useTls(next.secureContext);
    }
    if (now() >= (this.#current.migrationEnd ?? Infinity)) this.endMigration();
  }

  endMigration() {
    if (this.#current.migrationEnd === undefined) return;
    this.#current = {...this.#current, migrationEnd: undefined};
    for (const pool of this.#cluster.targets.gateways.flatMap(gateway => gateway.pools)) pool.endMigration();
  }
}

exports.Reloader = Reloader;
