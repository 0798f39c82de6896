// SPDX-License-Identifier: Apache-2.0
// HTTP requests to one gateway.
'use strict';
const http = require('node:http');
const https = require('node:https');
const {isIP} = require('node:net');
const {within} = require('./cancellation');
const {now, onTimeout} = require('./clock');
const {LockdError, noResponse, printable} = require('./error');
const {pauseForResponse, wasBlockedRecently} = require('./event_loop');
const {Pool} = require('./pool');
const {Resolver} = require('./resolver');

const ACQUIRE = 'lease/acquire';
const RENEW = 'lease/renew';
const RELEASE = 'lease/release';

// A request that may need a new connection waits only this long for the lock, so that it soon leaves its window.
const SHORT_POLL_MS = 20;
const ATTEMPT_TIMEOUT_MS = 10000;
const RESPONSE_LENGTH_MAX = 64 << 20; // an election lists all of its candidates

/**
 * An HTTP request that can be repeated safely.
 * @typedef {object} Request
 * @property {string} path below /v1/
 * @property {Record<string, string | number | boolean | {toJSON(): number} | undefined>} fields the JSON body, or the
 *   query of a GET
 * @property {object[]} [leases] makes the body a list of renewals; `fields` then names its first lease
 * @property {boolean} [get]
 * @property {boolean} [isLongRunning] of lead() or observe()
 * @property {boolean} [single] never batched
 * @property {boolean} [isLent] an acquire that uses the connections of holders
 * @property {boolean} [lacksPermit] a long poll is gathered into a batch, or else becomes a short one
 * @property {boolean} [lacksConnection] is set if the same has happened because connections are scarce
 * @property {boolean} [isNew] a read, an observation before its first event, or an acquire without a queue position
 * @property {number} [waitMs] how long an acquire waits for the lock
 * @property {number} [hedgeDelayMs] after waitMs and this time, the next gateway gets the request too
 * @property {() => number} [validUntil] the earliest future end among the leases that a renewal extends
 * @property {number} [maxBackoffMs]
 * @property {(error: LockdError) => boolean} [isFinal] whether an error from lockd-web ends the call
 * @property {(error: LockdError, route: string) => void} [onFailure] receives each failed attempt
 * @property {(ms: number) => void} [onResponse] receives the duration of each attempt that gets an HTTP status
 * @property {boolean} [persistent] continue even if all gateways are misconfigured
 * @property {Scope} [scopeOfAttempts] ends the unanswered copies of a persistent request, instead of the call's parent
 * @property {(body: any) => boolean} [isAnswer] rejects a successful response that does not come from lockd-web
 * @property {number} [attempts] counts the copies that were sent, except for those of a release that a proxy rejected
 */

/**
 * @typedef {object} Response
 * @property {any} body
 * @property {number} sent when the request was sent, or queued for a batch
 * @property {boolean} [leftNoConnection] it came in a batch that is still using the connection
 */

/**
 * An encoded request or batch.
 * @typedef {object} Message
 * @property {string} path below /v1/, with the query; that of a ping is below the URL
 * @property {'get' | 'json' | 'jsonl' | 'ping'} type
 * @property {string} [body]
 * @property {Pool} pool
 * @property {boolean} renews whether it contains a renewal
 * @property {Turn} turn
 * @property {number} [urgentStayMs]
 * @property {boolean} isOngoing it contains no new request, so it may use the previous token
 * @property {import('./credential_files').Credentials} [credentials] of its latest copy, if they come from files
 * @property {(socket: import('node:net').Socket) => void} [onSocket]
 */

/** @typedef {import('./cancellation').Scope} Scope */
/** @typedef {import('./pool').Turn} Turn */

const malformed = () => new Error('the response is malformed; check that the URL leads to lockd-web');

/** @param {string} text */
function parse(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/**
 * @param {http.IncomingMessage} response
 * @returns {Promise<any>}
 */
function readJson(response) {
  return new Promise((resolve, reject) => {
    let text = '';
    response.on('error', reject).on('end', () => resolve(parse(text))).on('data', chunk => {
      text += chunk;
      if (text.length > RESPONSE_LENGTH_MAX) response.destroy(malformed());
    });
  });
}

/** @param {Request['fields']} fields */
const toQuery = fields => Object.entries(fields).filter(([, value]) => value !== undefined)
  .map(([key, value]) => `${key}=${encodeURIComponent(String(value))}`).join('&');

/** @param {Request} request */
const bodyOf = ({fields, waitMs, leases}) =>
  JSON.stringify(leases ? {leases} : waitMs === undefined ? fields : {wait_ms: waitMs, ...fields});

/**
 * Whether the request renews a lease that is valid for less than this number of hedge delays.
 * @param {Request} request
 * @param {number} count
 */
function endsWithin({validUntil, hedgeDelayMs = 0}, count) {
  return validUntil !== undefined && validUntil() < now() + count * hedgeDelayMs;
}

/**
 * How long the handshake of a renewal keeps its place, for each target, if the lease is about to end.
 * @param {Request} request
 */
const urgentStayMs = request => endsWithin(request, 2) ? Number(request.hedgeDelayMs) / 4 : undefined;

/** @param {number | undefined} httpStatus */
const isSuccess = httpStatus => httpStatus === 200 || httpStatus === 202;

/**
 * @param {number | undefined} httpStatus
 * @param {any} body
 */
function failureOf(httpStatus, body) {
  const error = body?.error;
  if (typeof error?.status !== 'string') {
    const text = `the response does not come from lockd-web; check the URL and any proxy (HTTP status ${httpStatus})`;
    return new LockdError('REFUSED', text, {httpStatus});
  }
  return new LockdError('REFUSED', `${printable(error.message)} (${printable(error.status)})`,
    {httpStatus, status: printable(error.status), field: error.field ? printable(error.field) : undefined});
}

/**
 * Returns the body of a successful answer, and throws for any other.
 * @param {Request} request
 * @param {number | undefined} httpStatus
 * @param {any} body
 */
function interpret(request, httpStatus, body) {
  if (!isSuccess(httpStatus)) throw failureOf(httpStatus, body);
  if (!body || request.isAnswer?.(body) === false) throw malformed();
  return body;
}

/** One URL of the configuration. In its methods, `address` selects one of the addresses of its DNS name. */
class Gateway {
  /**
   * @param {URL} url
   * @param {import('./reloader').Reloader} reloader
   * @param {http.Agent | undefined} agent the user's, which takes the place of the pools and the resolver
   */
  constructor(url, reloader, agent) {
    this.url = url.href.replace(/\/+$/, '');
    this.host = url.hostname.replace(/^\[|\]$/g, '');
    this.port = url.port;
    this.prefix = url.pathname.replace(/\/+$/, '');
    this.authority = url.host;
    this.reloader = reloader;
    this.protocol = url.protocol === 'https:' ? https : http;
    this.agent = agent;
    const resolver = this.resolver = agent || isIP(this.host) ? undefined : new Resolver(this.host);
    /** @type {https.AgentOptions} */
    const options = url.protocol === 'https:' ? {servername: reloader.current.tls?.servername} : {};
    if (reloader.usesTlsFiles) options.maxCachedSessions = 0; // a resumed session would keep the previous certificates
    if (resolver) options.lookup = (_, lookupOptions, callback) => resolver.lookup(lookupOptions, callback);
    // Waiters occupy connections for seconds, so renewals, releases and batches have their own.
    this.forWaiters = new Pool(this.protocol, options);
    this.forHolders = new Pool(this.protocol, options);
    this.pools = [this.forWaiters, this.forHolders];
    /** @type {Map<string | undefined, import('./batcher').Batcher>} by address */
    this.batchers = new Map();
    this.countTargets = () => 1; // of the client; Targets sets it
    this.hasAnswered = false; // the URL has led to lockd-web at least once
    this.nextFallback = -Infinity; // after a refusal of the previous token
    this.useTls(reloader.current.secureContext);
  }

  /** @param {import('node:tls').SecureContext | undefined} secureContext */
  useTls(secureContext) {
    if (this.protocol === https) for (const pool of this.pools) pool.useTls(secureContext);
  }

  /**
   * @param {Request} request
   * @param {string} [address]
   */
  poolFor({path, isLent}, address) {
    return path === RENEW || path === RELEASE || isLent ?
      this.poolForHolders(path === RENEW, address) : this.forWaiters;
  }

  /**
   * @param {boolean} renews
   * @param {string} [address]
   */
  poolForHolders(renews, address = this.host) {
    // A new connection takes several iterations of the event loop, which may each be blocked again.
    const borrow =
      renews && wasBlockedRecently() && !this.forHolders.hasIdle(address) && this.forWaiters.hasIdle(address);
    return borrow ? this.forWaiters : this.forHolders;
  }

  /**
   * @param {Request} request
   * @param {string | undefined} address
   * @param {Turn} turn
   * @returns {Message}
   */
  encode(request, address, turn) {
    const {path, fields, get} = request;
    return {
      path: get ? `${path}?${toQuery(fields)}` : path, type: get ? 'get' : 'json',
      body: get ? undefined : bodyOf(request), pool: this.poolFor(request, address), renews: path === RENEW, turn,
      isOngoing: !request.isNew, urgentStayMs: urgentStayMs(request),
    };
  }

  /**
   * Resolves to the response, whose body can be read until the scope is aborted. Follows no redirect.
   * @param {Message} message
   * @param {string | undefined} address
   * @param {Scope} scope
   * @returns {Promise<http.IncomingMessage>}
   */
  exchange(message, address, scope) {
    const host = address ?? this.host;
    const attempt = () =>
      message.pool.enter(host, message, this.countTargets(), scope, () => this.exchangeOnce(message, host, scope));
    if (!this.reloader.usesFiles || message.type === 'ping') return attempt();
    return this.reloader.send(message, async () => {
      const response = await attempt();
      // The lines of a refused batch are sent singly, which shows whether the token is the cause.
      const refusals = message.type === 'jsonl' ? [401] : [400, 401, 403, 431];
      if (refusals.includes(response.statusCode ?? 0)) throw failureOf(response.statusCode, await readJson(response));
      return response;
    }, this, scope);
  }

  /**
   * @param {Message} message
   * @param {string} host
   * @param {Scope} scope
   * @returns {Promise<http.IncomingMessage>}
   */
  exchangeOnce({path, type, body, pool, renews, turn, onSocket, credentials}, host, scope) {
    const {bearerToken} = credentials ?? this.reloader.current;
    /** @type {http.OutgoingHttpHeaders} an agent verifies the name in Host, also if it connects to an address */
    const headers = {Host: this.authority};
    // The header carries the token's bytes in UTF-8, as in the user file.
    if (bearerToken && type !== 'ping') headers.Authorization = `Bearer ${Buffer.from(bearerToken).toString('latin1')}`;
    if (body !== undefined) headers['Content-Type'] = `application/${type}`;
    return new Promise((resolve, reject) => {
      scope.throwIfAborted();
      const outgoing = this.protocol.request({
        agent: this.agent ?? pool.agent,
        host,
        port: this.port,
        method: body === undefined ? 'GET' : 'POST',
        path: `${this.prefix}/${type === 'ping' ? '' : 'v1/'}${path}`,
        headers,
      });
      if (!outgoing.reusedSocket) outgoing.on('socket', socket => pool.noteSocket(socket, host));
      if (onSocket) outgoing.on('socket', onSocket);
      // The request is written right after this event.
      if (renews && outgoing.reusedSocket && wasBlockedRecently())
        outgoing.on('socket', () => process.nextTick(pauseForResponse));
      // A copy that outlasts its call must not keep the process alive. Without a connection, it is dropped.
      const forgetCall = turn.scope.onAbort(() =>
        outgoing.socket && !outgoing.socket.connecting ? outgoing.socket.unref?.() : scope.abort());
      const forgetScope = scope.onAbort(() => {
        // A request that waits for a connection of the user's agent would report its end only when it gets one.
        reject(noResponse());
        outgoing.destroy();
      });
      const forget = () => [forgetCall, forgetScope].forEach(cancel => cancel());
      outgoing.on('error', reject).on('close', forget).on('response', response => {
        pool.noteAnswer(host);
        resolve(response.setEncoding('utf8').on('end', forget));
      });
      outgoing.end(body);
    });
  }

  /**
   * Resolves to a successful response, whose body can be read until the scope is aborted.
   * @param {Request} request
   * @param {string | undefined} address
   * @param {Scope} scope
   * @param {Turn} turn
   */
  async open(request, address, scope, turn) {
    const message = this.encode(request, address, turn);
    const response = await this.exchange(message, address, scope);
    if (response.headers['content-type']?.startsWith('text/event-stream')) this.reloader.noteAccepted(message);
    if (isSuccess(response.statusCode)) return response;
    throw failureOf(response.statusCode, await readJson(response));
  }

  /**
   * Sends the request and reads the response.
   * @param {Request} request
   * @param {string | undefined} address
   * @param {Scope} scope
   * @param {Turn} turn
   * @returns {Promise<Response>}
   */
  send(request, address, scope, turn) {
    return within([scope], Infinity, async limited => {
      limited.onAbort(onTimeout((request.waitMs ?? 0) + ATTEMPT_TIMEOUT_MS, () => limited.abort(), {ref: false}));
      const sent = now();
      const message = this.encode(request, address, turn);
      const response = await this.exchange(message, address, limited);
      const json = await readJson(response);
      if (response.statusCode === 409 && json?.error?.status) this.reloader.noteAccepted(message);
      const body = interpret(request, response.statusCode, json);
      this.reloader.noteAccepted(message);
      return {body, sent: Math.max(sent, turn.progress)}; // no copy was sent during a wait for a connection
    });
  }

  /**
   * Opens a connection for holders, or keeps it open. Sends no token.
   * @param {string | undefined} address
   * @param {Scope[]} scopes
   */
  ping(address, scopes) {
    return within(scopes, ATTEMPT_TIMEOUT_MS, scope => this.exchange({
      path: 'readyz', type: 'ping', pool: this.forHolders, renews: false, isOngoing: true, turn: {scope, progress: 0},
    }, address, scope).then(readJson));
  }
}

exports.ACQUIRE = ACQUIRE;
exports.ATTEMPT_TIMEOUT_MS = ATTEMPT_TIMEOUT_MS;
exports.Gateway = Gateway;
exports.RELEASE = RELEASE;
exports.RENEW = RENEW;
exports.RESPONSE_LENGTH_MAX = RESPONSE_LENGTH_MAX;
exports.SHORT_POLL_MS = SHORT_POLL_MS;
exports.bodyOf = bodyOf;
exports.endsWithin = endsWithin;
exports.failureOf = failureOf;
exports.interpret = interpret;
exports.malformed = malformed;
exports.parse = parse;
exports.readJson = readJson;
exports.urgentStayMs = urgentStayMs;
