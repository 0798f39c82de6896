// SPDX-License-Identifier: Apache-2.0
'use strict';
const {Batch} = require('./batch');
const {at, now} = require('./clock');
const {WINDOW_SIZE} = require('./descriptors');
const {statusOf} = require('./error');
const {wasJustBlocked} = require('./event_loop');
const {isThrottled} = require('./failures');
const {ATTEMPT_TIMEOUT_MS, RENEW, SHORT_POLL_MS, bodyOf, urgentStayMs} = require('./gateway');

/** @typedef {import('./cancellation').Scope} Scope */
/** @typedef {import('./gateway').Request} Request */
/** @typedef {import('./gateway').Response} Response */

const LONE_LOAD_MAX = 32; // from this load on, attempts are batched
const BACKLOG_LOAD = 1000 * LONE_LOAD_MAX / 2;
const FLUSHES_MAX = 4; // retries arrive one by one, and must not open a connection each
const BATCH_LINES_MAX = 1000;
const BATCH_BYTES_MAX = 128 << 10;
const LINE_BYTES_MAX = 16 << 10;

const MIN_ACKNOWLEDGEMENT_WAIT_MS = 10; // doubles for each unacknowledged batch
const MAX_ACKNOWLEDGEMENT_WAIT_MS = 250;
const COMMIT_WAIT_MS = 5; // for the first answer of an acknowledged batch
const GATHER_MS = 200; // long polls are collected for this time, which bounds the connections of their batches
const PROBE_TIMEOUT_MS = 5000; // the gateway ends a probe's response after 10 s
const MIN_PROBE_INTERVAL_MS = 250; // doubles with each probe, until a batch is acknowledged
const MAX_PROBE_INTERVAL_MS = 10000;
const THROTTLE_PAUSE_MS = 250; // after the status 429, no batch is sent for this time
const THROTTLE_MS = 2000; // after that or a failed batch, attempts are batched at any load
const TRIAL_INTERVAL_MS = 250;
const FAILURES_BEFORE_TRIAL = 8; // behind a load balancer, a few failed batches say nothing about the next one

/**
 * The load is low for an acquire that may wait. The waiters of a contended lock would otherwise cause batches of one
 * line, which are slower than single requests. A full window still leads to batches.
 * @param {Request} request
 */
const loadOf = request => request.waitMs ? Math.ceil(LONE_LOAD_MAX / WINDOW_SIZE) : LONE_LOAD_MAX / 2;

/** An attempt that a batcher has taken. */
class Line {
  /**
   * @param {Batcher} batcher
   * @param {Request} request
   * @param {string} text
   * @param {number} bytes
   * @param {Scope} scope must not be aborted yet
   */
  constructor(batcher, request, text, bytes, scope) {
    this.batcher = batcher;
    this.request = request;
    this.text = text;
    this.bytes = bytes;
    this.queued = now();
    /** @type {Batch | undefined} */
    this.batch = undefined;
    this.ended = false;
    /** @type {Promise<Response | undefined>} undefined if the line was cancelled, or its batch refused */
    this.response = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    this.forgetScope = scope.onAbort(() => this.end());
  }

  /** When the target last showed that it is working toward the answer. */
  progress() {
    return this.batch?.progress ?? Math.max(this.queued, this.batcher.acknowledged);
  }

  /** Whether the line waits behind other requests, so that an early copy would only add load. */
  isBacklogged() {
    return !this.batch || this.batch.acknowledged && this.batcher.load > BACKLOG_LOAD;
  }

  /**
   * @param {Response} [response]
   * @param {unknown} [error]
   */
  end(response, error) {
    if (this.ended) return;
    this.ended = true;
    this.forgetScope();
    this.batcher.endAttempt(this.request);
    this.batch?.noteEndOfLine();
    if (error) this.reject?.(error);
    else this.resolve?.(response);
  }
}

/**
 * Collects the concurrent attempts for one target. The attempts that arrive until one batch is acknowledged form the
 * next. If the cluster commits quickly, so do those that arrive until its first answer.
 */
class Batcher {
  /**
   * @param {import('./targets').Target} target
   * @param {Scope} background ends a probe
   */
  constructor(target, background) {
    this.target = target;
    this.background = background;
    this.load = 0; // of the attempts in flight that could be batched, whether they are or not
    this.streams = false; // a probe has shown that the target serves batches, and that nothing buffers their responses
    this.nextProbe = -Infinity;
    this.probeIntervalMs = MIN_PROBE_INTERVAL_MS;
    /** @type {Set<Batch>} */
    this.probes = new Set();
    /** @type {Line[]} */
    this.queue = [];
    /** @type {Line[]} */
    this.gathered = [];
    this.isScheduled = false; // sendBatch() is about to run
    this.isFlushing = false; // flush() is about to run
    /** @type {Batch | undefined} the next batch waits for it */
    this.latest = undefined;
    this.lastSent = 0; // the number of a batch
    this.lastAcknowledged = 0; // likewise; earlier batches may be at a hung gateway, and no longer count
    this.acknowledged = -Infinity; // when the latest acknowledgement arrived
    this.commitsQuickly = false; // the latest first answer came within COMMIT_WAIT_MS
    this.busyUntil = -Infinity; // the callers of a recent batch are expected to send more until then
    this.throttled = -Infinity; // when the latest status 429 arrived
    this.isFailing = false; // batches keep failing, so some attempts are sent singly as a trial
    this.nextTrial = -Infinity;
  }

  get unacknowledged() {
    return this.lastSent - this.lastAcknowledged;
  }

  /** @param {Request} request */
  beginAttempt(request) {
    this.load += loadOf(request);
  }

  /** @param {Request} request */
  endAttempt(request) {
    this.load -= loadOf(request);
    // A socket that is connecting keeps the process alive in spite of unref().
    if (this.load > 0) return;
    for (const probe of this.probes) if (probe.socket?.connecting || probe.isWaiting) probe.end('cancelled');
  }

  /**
   * Stops the batches if only they fail. In an outage, single requests would fail too, and cost much more.
   * @param {unknown} [error] of a single request
   */
  noteSingle(error) {
    if (this.isFailing && (!error || statusOf(error))) this.streams = this.isFailing = false;
    else if (isThrottled(error)) this.throttled = now();
  }

  /**
   * Returns undefined if the attempt must be sent as a single request.
   * @param {Request} request
   * @param {Scope} scope
   */
  add(request, scope) {
    if (this.load < LONE_LOAD_MAX && now() >= Math.max(this.busyUntil, this.throttled + THROTTLE_MS) || scope.aborted)
      return undefined;
    if (!this.streams) {
      // The handshake of a probe would delay that of an urgent renewal.
      if (now() >= this.nextProbe && !urgentStayMs(request)) this.startProbe();
      return undefined;
    }
    if (this.isFailing && now() >= this.nextTrial) {
      this.nextTrial = now() + TRIAL_INTERVAL_MS;
      return undefined;
    }
    const line = this.beginLine(request, scope);
    if (!line) return undefined;
    this.queue.push(line);
    if (request.path === RENEW && !this.isFlushing && this.unacknowledged < FLUSHES_MAX && wasJustBlocked()) {
      this.isFlushing = true;
      process.nextTick(() => this.flush());
    }
    this.schedule();
    return line;
  }

  /**
   * Returns undefined if the long poll cannot be batched.
   * @param {Request} request
   * @param {Scope} scope
   */
  gather(request, scope) {
    if (!this.streams && now() >= this.nextProbe) this.startProbe();
    const waitMs = (request.waitMs ?? 0) - GATHER_MS;
    if (!this.streams || this.isFailing || waitMs <= SHORT_POLL_MS || scope.aborted) return undefined;
    const line = this.beginLine({...request, waitMs}, scope);
    if (line && this.gathered.push(line) === 1) {
      at(now() + GATHER_MS, () => {
        this.queue = this.queue.concat(this.gathered.splice(0));
        this.schedule();
      });
    }
    return line;
  }

  /**
   * @param {Request} request
   * @param {Scope} scope
   */
  beginLine(request, scope) {
    const text = `{"action":"${request.path.slice('lease/'.length)}","body":${bodyOf(request)}}\n`;
    const bytes = Buffer.byteLength(text);
    if (bytes > LINE_BYTES_MAX) return undefined;
    this.beginAttempt(request);
    return new Line(this, request, text, bytes, scope);
  }

  /** Does not wait for earlier probes, which may be at a hung gateway. */
  startProbe() {
    this.nextProbe = now() + this.probeIntervalMs;
    this.probeIntervalMs = Math.min(2 * this.probeIntervalMs, MAX_PROBE_INTERVAL_MS);
    /** @type {Batch} */
    const probe = new Batch(this.target, [], this.background, {
      onAcknowledged: () => {
        this.streams = this.target.gateway.hasAnswered = true;
        probe.end('complete');
      },
      onEnd: outcome => {
        this.probes.delete(probe);
        if (outcome !== 'failed' && outcome !== 'throttled' && outcome !== 'cancelled') return;
        // An outage says nothing about the support for batches.
        this.probeIntervalMs = MIN_PROBE_INTERVAL_MS;
        this.nextProbe = now() + MIN_PROBE_INTERVAL_MS;
      },
    });
    this.probes.add(probe);
    probe.send(PROBE_TIMEOUT_MS);
  }

  schedule() {
    if (this.isScheduled || this.latest || this.queue.length === 0) return;
    this.isScheduled = true;
    const send = () => {
      this.isScheduled = false;
      if (!this.latest) this.sendBatch();
    };
    if (now() < this.throttled + THROTTLE_PAUSE_MS) at(this.throttled + THROTTLE_PAUSE_MS, send);
    else setImmediate(send);
  }

  /** Sends the whole queue, because the application may block the event loop again before any acknowledgement. */
  flush() {
    this.isFlushing = false;
    while (this.queue.length > 0) this.sendBatch();
  }

  sendBatch() {
    const lines = this.takeLines();
    if (lines.length === 0) return;
    const allowNext = () => {
      cancelTimer();
      if (this.latest === batch) this.latest = undefined;
      this.schedule();
    };
    const waitMs = Math.min(MIN_ACKNOWLEDGEMENT_WAIT_MS * 2 ** this.unacknowledged, MAX_ACKNOWLEDGEMENT_WAIT_MS);
    const number = ++this.lastSent;
    let cancelTimer = at(now() + waitMs, allowNext);
    let acknowledged = 0;
    /** @type {Batch} */
    const batch = new Batch(this.target, lines, this.background, {
      onAcknowledged: () => {
        this.acknowledged = acknowledged = batch.progress;
        this.lastAcknowledged = Math.max(this.lastAcknowledged, number);
        this.isFailing = false;
        this.probeIntervalMs = MIN_PROBE_INTERVAL_MS;
        cancelTimer();
        if (this.commitsQuickly && lines.some(line => !line.request.waitMs))
          cancelTimer = at(acknowledged + COMMIT_WAIT_MS, allowNext);
        else
          allowNext();
      },
      onAnswer: isFirst => {
        if (lines.length > 2) this.busyUntil = batch.progress + COMMIT_WAIT_MS;
        if (!isFirst) return;
        this.commitsQuickly = batch.progress - acknowledged < COMMIT_WAIT_MS;
        allowNext();
      },
      onEnd: outcome => {
        if (batch.acknowledged) return;
        if (outcome === 'cancelled') {
          allowNext();
        } else if (outcome === 'throttled') {
          this.throttled = now();
        } else if (outcome === 'refused') {
          this.streams = false;
        } else if (number > this.lastAcknowledged) {
          this.busyUntil = now() + THROTTLE_MS;
          this.isFailing ||= number - this.lastAcknowledged >= FAILURES_BEFORE_TRIAL;
        }
      },
    });
    this.latest = batch;
    batch.send(SHORT_POLL_MS + ATTEMPT_TIMEOUT_MS);
  }

  /** Removes the lines of one batch from the queue, and drops cancelled ones. */
  takeLines() {
    const lines = [];
    let [taken, bytes] = [0, 0];
    for (const line of this.queue) {
      if (lines.length === BATCH_LINES_MAX || bytes + line.bytes > BATCH_BYTES_MAX) break;
      taken++;
      if (line.ended) continue;
      lines.push(line);
      bytes += line.bytes;
    }
    this.queue = this.queue.slice(taken);
    return lines;
  }
}

exports.Batcher = Batcher;
exports.Line = Line;
