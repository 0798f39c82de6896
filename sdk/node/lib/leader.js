// SPDX-License-Identifier: Apache-2.0
// Reads and observes the holder of a lock.
'use strict';
const {Scope, sleep, within} = require('./cancellation');
const {now, onTimeout} = require('./clock');
const {noResponse} = require('./error');
const {call} = require('./failover');
const {Failures} = require('./failures');
const {malformed, parse} = require('./gateway');

/** @typedef {import('./cluster').Cluster} Cluster */
/** @typedef {import('../index').Leader} Leader */

const READ_TIMEOUT_MS = 10000;
// lockd-web starts a stream within a second, and then writes at least every 5.5 s.
const STREAM_START_TIMEOUT_MS = 2000;
const STREAM_IDLE_TIMEOUT_MS = 7000;

/** @param {any} holder */
const isHolder = holder => typeof holder?.token === 'string' && /^\d+$/.test(holder.token);

/**
 * @param {any} holder
 * @returns {Leader}
 */
const toLeader = ({token, value, owner, host}) =>
  ({token: BigInt(token), value: value ?? '', owner: owner ?? '', host: host ?? ''});

/**
 * @param {Cluster} cluster
 * @param {string} name
 * @param {Scope} scope
 */
async function readLeader(cluster, name, scope) {
  /** @type {import('./gateway').Request} */
  const request = {
    path: 'election', fields: {name}, get: true, isNew: true,
    isAnswer: body => body.leader === null || isHolder(body.leader),
  };
  try {
    const {body} = await within([scope], READ_TIMEOUT_MS, limited => call(cluster, request, limited));
    return body.leader ? toLeader(body.leader) : null;
  } catch (error) {
    throw scope.aborted ? scope.reason : error;
  }
}

/**
 * Yields the server-sent events of one gateway until the stream fails.
 * @param {import('./targets').Target} target
 * @param {import('./gateway').Request} request
 * @param {number} startTimeoutMs
 * @param {Scope} parent
 */
async function* readEvents({gateway, address}, request, startTimeoutMs, parent) {
  const scope = new Scope([parent]);
  const turn = {scope, progress: now()};
  const watchStart = () => {
    const leftMs = turn.progress + startTimeoutMs - now();
    if (leftMs > 0) cancelWatchdog = onTimeout(leftMs, watchStart);
    else scope.abort();
  };
  let cancelWatchdog = onTimeout(startTimeoutMs, watchStart);
  let [rest, id, data, comment] = ['', '', '', ''];
  try {
    for await (const chunk of await gateway.open(request, address, scope, turn)) {
      cancelWatchdog(); // the consumer may be slow
      const lines = (rest + chunk).split(/\r?\n/);
      rest = lines.pop() ?? '';
      for (const line of lines) {
        if (line.startsWith('id:')) id = line.slice(3).trim();
        if (line.startsWith('data:')) data += line.slice(5);
        if (line.startsWith(':')) comment = line;
        if (line !== '') continue;
        yield {id, data, comment};
        [id, data, comment] = ['', '', ''];
      }
      cancelWatchdog = onTimeout(STREAM_IDLE_TIMEOUT_MS, () => scope.abort());
    }
    throw new Error('the gateway has ended the stream');
  } catch (error) {
    throw scope.aborted ? noResponse() : error;
  } finally {
    cancelWatchdog();
    scope.abort();
  }
}

/**
 * @param {Cluster} cluster
 * @param {string} name
 * @param {Scope} scope
 * @returns {AsyncGenerator<Leader | null, void, undefined>}
 */
async function* observeLeader(cluster, name, scope) {
  /** @type {import('./gateway').Request} */
  const request = {path: 'observe', fields: {name}, get: true, isNew: true, isLongRunning: true};
  let failures = new Failures(cluster, request);
  let lastState;
  const {targets} = cluster;
  for (let target = targets.first(); ; target = targets.after(target)) {
    const startTimeoutMs = STREAM_START_TIMEOUT_MS + 1000 * Math.min(failures.count, 10);
    const used = cluster.reloader.current;
    try {
      for await (const {id, data, comment} of readEvents(target, request, startTimeoutMs, scope)) {
        scope.throwIfAborted();
        if (id) target.gateway.hasAnswered = true;
        if (comment.startsWith(': unavailable') && targets.all().length > 1)
          throw new Error('the gateway cannot reach the cluster');
        // A resumed stream may have only heartbeats for days.
        if (comment === ':') failures = new Failures(cluster, request);
        const change = data ? parse(data) : {};
        if (!change || change.event === 'leader' && !isHolder(change)) throw malformed();
        // The current state follows a gap, and must not be skipped after a reconnect.
        if (id) request.fields.since = change.event === 'gap' ? undefined : id;
        if (change.event !== 'leader' && change.event !== 'vacant') continue;
        failures = new Failures(cluster, request);
        request.isNew = false;
        const leader = change.event === 'leader' ? toLeader(change) : null;
        const state = leader && `${leader.token} ${leader.value}`;
        if (state !== lastState) yield leader;
        lastState = state;
      }
    } catch (error) {
      scope.throwIfAborted();
      if (cluster.reloader.current !== used) continue; // a stream ends with its credentials
      const refusal = failures.add(target, error);
      if (refusal) throw refusal;
    }
    await sleep(failures.backoffMs(), scope);
  }
}

exports.observeLeader = observeLeader;
exports.readLeader = readLeader;
