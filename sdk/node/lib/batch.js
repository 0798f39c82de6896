// SPDX-License-Identifier: Apache-2.0
'use strict';
const {Scope} = require('./cancellation');
const {now, onTimeout} = require('./clock');
const {noResponse} = require('./error');
const {isClientError, isThrottled} = require('./failures');
const {RENEW, RESPONSE_LENGTH_MAX, failureOf, interpret, malformed, parse, readJson, urgentStayMs} =
  require('./gateway');

/** @typedef {import('./batcher').Line} Line */

/**
 * How a batch has ended. `refused` is a status below 500 that a repetition would not change; no line has run.
 * @typedef {'refused' | 'throttled' | 'malformed' | 'timeout' | 'failed' | 'cancelled' | 'complete'} Outcome
 */

/**
 * One HTTP request that carries several lines, or none if it is a probe. It does not keep the process alive; the calls
 * that wait for it do.
 */
class Batch {
  /**
   * @param {import('./targets').Target} target
   * @param {Line[]} lines
   * @param {Scope} background stops the wait for the end of a response that has no answers left
   * @param {{onAcknowledged(): void, onAnswer?(isFirst: boolean): void, onEnd(outcome: Outcome): void}} listener
   */
  constructor(target, lines, background, listener) {
    this.target = target;
    this.lines = lines;
    this.background = background;
    this.listener = listener;
    const renews = lines.some(line => line.request.path === RENEW);
    /** @type {import('./gateway').Message} */
    this.message = {
      path: lines.length > 0 ? 'lease/batch' : 'lease/batch?probe=true', type: 'jsonl', renews,
      body: lines.map(line => line.text).join(''), isOngoing: !lines.some(line => line.request.isNew),
      pool: target.gateway.poolForHolders(renews, target.address),
      turn: this, urgentStayMs: lines.map(line => urgentStayMs(line.request)).find(Boolean),
      onSocket: socket => {
        this.socket = socket;
        socket.unref?.(); // the user's agent can supply any stream
      },
    };
    this.scope = new Scope();
    this.acknowledged = false;
    this.isWaiting = false; // for a connection
    this.progress = now(); // when the batch was sent, or the latest line of its response arrived
    this.unanswered = lines.length;
    this.awaited = lines.length; // neither answered nor cancelled
    this.partialLine = '';
    /** @type {import('node:net').Socket | undefined} */
    this.socket = undefined;
    for (const line of lines) line.batch = this;
  }

  /** @param {number} timeoutMs */
  async send(timeoutMs) {
    const {target: {gateway, address}, lines, message, scope} = this;
    scope.onAbort(onTimeout(timeoutMs, () => this.end('timeout', noResponse()), {ref: false}));
    if (lines.length === 0) this.endWithClient();
    try {
      const response = await gateway.exchange(message, address, scope);
      const {statusCode = 0} = response;
      if (statusCode !== 200) {
        const body = await readJson(response).catch(() => null);
        const lacksRoute = statusCode === 404 && lines.length > 0; // the route existed at the probe, and may return
        const error = failureOf(statusCode, lacksRoute ? null : body);
        this.end(isClientError(error) && !lacksRoute ? 'refused' : isThrottled(error) ? 'throttled' : 'failed', error);
        return;
      }
      response.on('data', chunk => this.receive(chunk)).on('error', error => this.end('failed', error));
      response.on('end', () =>
        this.acknowledged && this.awaited === 0 ? this.end('complete') : this.end('malformed', malformed()));
    } catch (error) {
      this.end('failed', error);
    }
  }

  /** @param {string} chunk */
  receive(chunk) {
    const texts = chunk.split('\n');
    texts[0] = this.partialLine + texts[0];
    this.partialLine = texts.pop() ?? '';
    if (texts.length > 0) this.progress = this.message.pool.answered = now();
    if (!texts.every(text => this.scope.aborted || this.accept(parse(text))) ||
        this.partialLine.length > RESPONSE_LENGTH_MAX)
      this.end('malformed', malformed());
  }

  /**
   * Returns false if the line of the response is malformed.
   * @param {any} answer
   */
  accept(answer) {
    if (!this.acknowledged) {
      this.acknowledged = answer?.accepted === this.lines.length;
      if (!this.acknowledged) return false;
      this.target.gateway.reloader.noteAccepted(this.message);
      this.listener.onAcknowledged();
      return true;
    }
    const line = Number.isInteger(answer?.index) && Number.isInteger(answer.status) && this.lines[answer.index];
    if (!line) return false;
    this.listener.onAnswer?.(this.unanswered === this.lines.length);
    const leftNoConnection = --this.unanswered > 0;
    try {
      line.end({body: interpret(line.request, answer.status, answer.body), sent: line.queued, leftNoConnection});
    } catch (error) {
      line.end(undefined, error);
    }
    return true;
  }

  noteEndOfLine() {
    if (--this.awaited > 0) return;
    if (this.unanswered > 0) this.end('cancelled');
    else this.endWithClient();
  }

  endWithClient() {
    this.scope.onAbort(this.background.onAbort(() => this.end('cancelled')));
  }

  /**
   * @param {Outcome} outcome
   * @param {unknown} [error] for the lines that are still awaited
   */
  end(outcome, error) {
    if (this.scope.aborted) return;
    this.scope.abort();
    this.listener.onEnd(outcome);
    for (const line of this.lines) line.end(undefined, outcome === 'refused' ? undefined : error);
  }
}

exports.Batch = Batch;
