// SPDX-License-Identifier: Apache-2.0
// Leader election through lockd-web, for Node.js 18 or later. See README.md.
//
//   node election.js NAME VALUE COMMAND [ARGUMENT...]
/* eslint-env node */
'use strict';
const {spawn} = require('node:child_process');
const {randomUUID} = require('node:crypto');
const {setTimeout: delay} = require('node:timers/promises');

const [name, value, ...command] = process.argv.slice(2);
const gateways = (process.env.LOCKD_GATEWAYS || 'http://127.0.0.1:7680').split(',');
const ttlMs = Number(process.env.LOCKD_TTL_MS || 10000);
const requestMs = ttlMs / 5; // how long one gateway may take to respond
const stopMs = ttlMs / 10; // the work is stopped this long before the lease ends
const retryMs = 100;

const shutdown = new AbortController();
let gateway = 0;

const log = text => console.error(`election: ${text}`);
const now = () => performance.now();
const sleep = (ms, signal) => delay(Math.max(ms, 0), null, {signal}).catch(() => {});

// The leader's work: replace this function. It must pass the token to every resource that it changes, and return
// promptly after `signal` is aborted. Resolves to an exit status.
function work(token, signal) {
  const env = {...process.env, LOCKD_LOCK: name, LOCKD_TOKEN: token};
  const child = spawn(command[0], command.slice(1), {env, stdio: 'inherit'});
  signal.addEventListener('abort', () => child.kill('SIGKILL'));
  child.on('error', error => log(error.message));
  return new Promise(resolve => child.on('close', status => resolve(status === null || status < 0 ? 1 : status)));
}

// Sends one request. Status 0 means that the outcome is unknown; the next request then goes to the next gateway.
async function post(action, fields, timeoutMs, signal) {
  const headers = {'Content-Type': 'application/json'};
  if (process.env.LOCKD_BEARER_TOKEN) headers.Authorization = `Bearer ${process.env.LOCKD_BEARER_TOKEN}`;
  const request = new AbortController();
  const abort = () => request.abort();
  const timer = setTimeout(abort, timeoutMs);
  if (signal) signal.addEventListener('abort', abort);
  const sent = now();
  try {
    const response = await fetch(`${gateways[gateway]}/v1/lease/${action}`,
      {method: 'POST', headers, body: JSON.stringify({name, ...fields}), signal: request.signal});
    const text = (await response.text()).trim();
    if (response.status >= 500) throw new Error(`status ${response.status}`);
    if (response.status !== 200) return {status: response.status, text};
    const {token, lease_ms: leaseMs, recalled} = JSON.parse(text);
    // The lease counts from when the request was sent, not from when the response arrived.
    return {status: 200, token, recalled, stopAt: sent + leaseMs - stopMs};
  } catch (error) {
    if (signal && signal.aborted) return {status: 0};
    log(`${action} through ${gateways[gateway]} failed: ${error.cause || error.message}`);
    gateway = (gateway + 1) % gateways.length;
    return {status: 0};
  } finally {
    clearTimeout(timer);
    if (signal) signal.removeEventListener('abort', abort);
  }
}

// Releases a lease or withdraws a request. If no gateway responds, it expires.
async function release(fields) {
  for (let i = 0; i < gateways.length; i++)
    if ((await post('release', fields, requestMs)).status !== 0) break;
}

// Waits for the lease. Returns null on shutdown.
async function campaign() {
  let id = randomUUID(); // with the same ID, every gateway finds the same queue position or grant
  while (!shutdown.signal.aborted) {
    const fields = {value, request_id: id, ttl_ms: ttlMs, wait_ms: ttlMs};
    const reply = await post('acquire', fields, ttlMs + requestMs, shutdown.signal);
    // If the response was delayed, repeating the request renews the lease.
    if (reply.status === 200 && reply.stopAt - now() > ttlMs / 4) return reply;
    if (reply.status >= 300) await release({request_id: id});
    if (reply.status === 409) id = randomUUID();
    else if (reply.status >= 300) throw new Error(`cannot campaign: ${reply.text}`);
    if (reply.status !== 202) await sleep(retryMs, shutdown.signal);
  }
  await release({request_id: id});
  return null;
}

// Renews the lease until the leader must stop or `signal` is aborted. Returns the reason.
async function keep(lease, signal) {
  let pauseMs = (lease.stopAt - now()) / 3;
  while (!lease.recalled) {
    await sleep(Math.min(pauseMs, lease.stopAt - now()), signal);
    if (signal.aborted) return 'resigning';
    if (now() >= lease.stopAt) return 'the lease could not be renewed in time';
    const reply = await post('renew', {token: lease.token}, Math.min(requestMs, lease.stopAt - now()), signal);
    if (reply.status === 409) return 'the lease has ended or was revoked';
    if (reply.status === 200) lease = reply;
    pauseMs = reply.status === 200 ? (lease.stopAt - now()) / 3 : retryMs;
  }
  return 'the lock was recalled';
}

// Runs the work for one term. Returns its exit status if it ended by itself, and otherwise null.
async function lead(lease) {
  const term = new AbortController();
  const end = () => term.abort();
  shutdown.signal.addEventListener('abort', end);
  log(`leading with token ${lease.token}`);
  const working = work(lease.token, term.signal).then(status => term.signal.aborted ? null : status).finally(end);
  const reason = await keep(lease, term.signal);
  end();
  const status = await working; // release only after the work has stopped
  shutdown.signal.removeEventListener('abort', end);
  log(`stopped leading: ${reason}`);
  await release({token: lease.token});
  return status;
}

async function main() {
  if (command.length === 0 || !(Number.isInteger(ttlMs) && ttlMs > 0)) {
    console.error('usage: [LOCKD_GATEWAYS=URL,...] [LOCKD_TTL_MS=N] node election.js NAME VALUE COMMAND [ARGUMENT...]');
    return 64;
  }
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => shutdown.abort());
  for (let lease; (lease = await campaign());) {
    const status = await lead(lease);
    if (status !== null) return status;
  }
  return 0;
}

main().then(process.exit, error => {
  log(error.message);
  process.exit(1);
});
