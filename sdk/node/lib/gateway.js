// SPDX-License-Identifier: Apache-2.0
// HTTP requests to one gateway.
/* eslint-env node */
'use strict';
const http = require('node:http');
const https = require('node:https');
const {onAbort, throwIfAborted, within} = require('./cancellation');
const {now} = require('./clock');
const {LockdError} = require('./error');

const ATTEMPT_TIMEOUT_MS = 10000;
const IDLE_TIMEOUT_MS = 30000; // lockd-web closes idle connections after 45 s
const RESPONSE_LENGTH_MAX = 64 << 20; // an election lists all of its candidates

/**
 * An HTTP request that can be repeated safely.
 * @typedef {object} Request
 * @property {string} path below /v1/
 * @property {Record<string, string | number | boolean | undefined>} fields the JSON body, or the query of a GET
 * @property {boolean} [get]
 * @property {number} [waitMs] how long a working gateway may hold back its response
 * @property {number} [hedgeDelayMs] after waitMs and this time, the next gateway gets the request too
 * @property {number} [maxBackoffMs]
 * @property {(error: LockdError) => boolean} [isFinal] whether an error from lockd-web ends the call
 * @property {boolean} [persistent] continue even if all gateways are misconfigured
 * @property {(body: any) => boolean} [isAnswer] rejects a successful response that does not come from lockd-web
 * @property {number} [attempts] counts the copies that were sent
 */

/** @typedef {{body: any, sent: number}} Response */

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

/** @param {http.IncomingMessage} response */
async function readJson(response) {
  let text = '';
  for await (const chunk of response) {
    text += chunk;
    if (text.length > RESPONSE_LENGTH_MAX) throw malformed();
  }
  return parse(text);
}

class Gateway {
  #headers;

  /**
   * @param {URL} url
   * @param {string | undefined} bearerToken
   * @param {https.AgentOptions} tls
   */
  constructor(url, bearerToken, tls) {
    this.url = url.href.replace(/\/+$/, '');
    this.#headers = bearerToken ? {Authorization: `Bearer ${bearerToken}`} : {};
    this.protocol = url.protocol === 'https:' ? https : http;
    // Without a connection limit, a renewal never waits for the connection of a waiting acquire.
    this.agent = new this.protocol.Agent({...tls, keepAlive: true, timeout: IDLE_TIMEOUT_MS});
  }

  /**
   * Resolves to a successful response, whose body can be read until the signal is aborted. Follows no redirect.
   * @param {Request} request
   * @param {AbortSignal} signal
   */
  async open({path, fields, get}, signal) {
    throwIfAborted(signal);
    const query = Object.entries(get ? fields : {}).filter(([, value]) => value !== undefined)
      .map(([key, value]) => `${key}=${encodeURIComponent(String(value))}`).join('&');
    const message = this.protocol.request(`${this.url}/v1/${path}${get ? '?' : ''}${query}`, {
      agent: this.agent,
      method: get ? 'GET' : 'POST',
      headers: get ? this.#headers : {...this.#headers, 'Content-Type': 'application/json'},
    });
    /** @type {http.IncomingMessage} */
    const response = await new Promise((resolve, reject) => {
      message.on('response', resolve).on('error', reject);
      message.on('close', onAbort(signal, () => message.destroy(noResponse())));
      message.end(get ? undefined : JSON.stringify(fields));
    });
    response.setEncoding('utf8');
    const httpStatus = response.statusCode;
    if (httpStatus === 200 || httpStatus === 202) return response;
    const error = (await readJson(response))?.error;
    if (typeof error?.status !== 'string') {
      const text = `the response does not come from lockd-web; check the URL and any proxy (HTTP status ${httpStatus})`;
      throw new LockdError('REFUSED', text, {httpStatus});
    }
    throw new LockdError('REFUSED', `${error.message} (${error.status})`,
      {httpStatus, status: error.status, field: error.field ?? undefined});
  }

  /**
   * Sends the request and reads the response.
   * @param {Request} request
   * @param {AbortSignal} signal
   * @returns {Promise<Response>}
   */
  send(request, signal) {
    return within([signal], (request.waitMs ?? 0) + ATTEMPT_TIMEOUT_MS, async limited => {
      const sent = now();
      const body = await readJson(await this.open(request, limited));
      if (!body || request.isAnswer?.(body) === false) throw malformed();
      return {body, sent};
    });
  }

  closeIdleConnections() {
    for (const socket of Object.values(this.agent.freeSockets).flat()) socket?.destroy();
  }
}

module.exports = {Gateway, malformed, noResponse, parse};
