// SPDX-License-Identifier: Apache-2.0
// HTTP requests to one gateway.
/* eslint-env node */
'use strict';
const http = require('node:http');
const https = require('node:https');
const {isIP} = require('node:net');
const {within} = require('./cancellation');
const {now} = require('./clock');
const {LockdError} = require('./error');
const {pauseForResponse, wasBlockedRecently} = require('./event_loop');
const {Pool} = require('./pool');
const {Resolver} = require('./resolver');

const ACQUIRE = 'lease/acquire';
const RENEW = 'lease/renew';
const RELEASE = 'lease/release';

const ATTEMPT_TIMEOUT_MS = 10000;
const RESPONSE_LENGTH_MAX = 64 << 20; // an election lists all of its candidates

/**
 * An HTTP request that can be repeated safely.
 * @typedef {object} Request
 * @property {string} path below /v1/
 * @property {Record<string, string | number | boolean | {toJSON(): number} | undefined>} fields the JSON body, or the
 *   query of a GET
 * @property {boolean} [get]
 * @property {number} [waitMs] how long an acquire waits for the lock
 * @property {number} [hedgeDelayMs] after waitMs and this time, the next gateway gets the request too
 * @property {number} [maxBackoffMs]
 * @property {(error: LockdError) => boolean} [isFinal] whether an error from lockd-web ends the call
 * @property {boolean} [persistent] continue even if all gateways are misconfigured
 * @property {(body: any) => boolean} [isAnswer] rejects a successful response that does not come from lockd-web
 * @property {number} [attempts] counts the copies that were sent
 */

/** @typedef {{body: any, sent: number}} Response */
/** @typedef {import('./cancellation').Scope} Scope */

const malformed = () => new Error('the response is malformed; check that the URL leads to lockd-web');
const noResponse = () => new Error('the gateway does not respond');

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

/**
 * Recognizes how the gateways of earlier releases refuse the fields of shared locks and semaphores.
 * @param {Request['fields']} fields
 * @param {string} message of a response with the status 400
 */
const lacksModes = ({shared, of, token, request_id: id}, message) =>
  Boolean(shared || of || token && id) && /^(unknown field|token and request_id cannot)/.test(message);

/** One URL of the configuration. In its methods, `address` selects one of the addresses of its DNS name. */
class Gateway {
  #headers;
  #postHeaders;

  /**
   * @param {URL} url
   * @param {string | undefined} bearerToken
   * @param {https.AgentOptions} tls
   * @param {http.Agent | undefined} agent the user's, which takes the place of the pools and the resolver
   */
  constructor(url, bearerToken, tls, agent) {
    this.url = url.href.replace(/\/+$/, '');
    this.host = url.hostname.replace(/^\[|\]$/g, '');
    this.port = url.port;
    this.prefix = `${url.pathname.replace(/\/+$/, '')}/v1/`;
    // An agent verifies the name in the Host header, also if it connects to an address.
    this.#headers = {Host: url.host, ...bearerToken && {Authorization: `Bearer ${bearerToken}`}};
    this.#postHeaders = {...this.#headers, 'Content-Type': 'application/json'};
    this.protocol = url.protocol === 'https:' ? https : http;
    this.agent = agent;
    const resolver = this.resolver = agent || isIP(this.host) ? undefined : new Resolver(this.host);
    /** @type {https.AgentOptions} */
    const options = url.protocol === 'https:' ? {...tls} : {};
    if (resolver) options.lookup = (_, lookupOptions, callback) => resolver.lookup(lookupOptions, callback);
    // Waiters occupy connections for seconds, so renewals and releases have their own.
    this.forWaiters = new Pool(this.protocol, options);
    this.forHolders = new Pool(this.protocol, options);
  }

  /**
   * @param {Request} request
   * @param {string} [address]
   */
  poolFor({path}, address = this.host) {
    if (path !== RENEW && path !== RELEASE) return this.forWaiters;
    // A new connection takes several iterations of the event loop, which may each be blocked again.
    const borrow = path === RENEW && wasBlockedRecently() && !this.forHolders.hasIdle(address) &&
      this.forWaiters.hasIdle(address);
    return borrow ? this.forWaiters : this.forHolders;
  }

  /**
   * Resolves to a successful response, whose body can be read until the scope is aborted. Follows no redirect.
   * @param {Request} request
   * @param {string | undefined} address
   * @param {Scope} scope
   */
  async open(request, address, scope) {
    scope.throwIfAborted();
    const {path, fields, get, waitMs} = request;
    const pool = this.poolFor(request, address);
    const message = this.protocol.request({
      agent: this.agent ?? pool.agent,
      host: address ?? this.host,
      port: this.port,
      method: get ? 'GET' : 'POST',
      path: get ? `${this.prefix}${path}?${toQuery(fields)}` : this.prefix + path,
      headers: get ? this.#headers : this.#postHeaders,
    });
    // The request is written right after this event.
    if (path === RENEW && message.reusedSocket && wasBlockedRecently())
      message.on('socket', () => process.nextTick(pauseForResponse));
    /** @type {http.IncomingMessage} */
    const response = await new Promise((resolve, reject) => {
      message.on('response', resolve).on('error', reject);
      message.on('close', scope.onAbort(() => {
        // A request that waits for a connection of the user's agent would report its end only when it gets one.
        reject(noResponse());
        message.destroy();
      }));
      message.end(get ? undefined : JSON.stringify(waitMs === undefined ? fields : {wait_ms: waitMs, ...fields}));
    });
    pool.answered = now();
    response.setEncoding('utf8');
    const httpStatus = response.statusCode;
    if (httpStatus === 200 || httpStatus === 202) return response;
    const error = (await readJson(response))?.error;
    if (typeof error?.status !== 'string') {
      const text = `the response does not come from lockd-web; check the URL and any proxy (HTTP status ${httpStatus})`;
      throw new LockdError('REFUSED', text, {httpStatus});
    }
    if (httpStatus === 400 && lacksModes(fields, error.message)) {
      error.status = 'TOO_OLD';
      error.message = 'this lockd-web does not support shared locks and semaphores; upgrade it';
    }
    throw new LockdError('REFUSED', `${error.message} (${error.status})`,
      {httpStatus, status: error.status, field: error.field ?? undefined});
  }

  /**
   * Sends the request and reads the response.
   * @param {Request} request
   * @param {string | undefined} address
   * @param {Scope} scope
   * @returns {Promise<Response>}
   */
  send(request, address, scope) {
    return within([scope], (request.waitMs ?? 0) + ATTEMPT_TIMEOUT_MS, async limited => {
      const sent = now();
      const body = await readJson(await this.open(request, address, limited));
      if (!body || request.isAnswer?.(body) === false) throw malformed();
      return {body, sent};
    });
  }

  closeIdleConnections() {
    this.forWaiters.closeIdle();
    this.forHolders.closeIdle();
  }
}

module.exports = {ACQUIRE, Gateway, RELEASE, RENEW, malformed, noResponse, parse};
