// SPDX-License-Identifier: Apache-2.0
// The conformance driver for the Node.js package.
/* eslint-env node */
'use strict';
const {EventEmitter, once} = require('node:events');
const {readFileSync, writeSync} = require('node:fs');
const {createInterface} = require('node:readline');
const {Client, LockdError} = require('../../../sdk/node');

const [id, addresses, form, name, ...parameters] = process.argv.slice(2);
const {CONFORMANCE_CA, CONFORMANCE_TOKEN} = process.env;
const cancellation = new AbortController();
const commands = [];
const arrivals = new EventEmitter();

const say = text => writeSync(1, `${id} ${text}\n`);

async function work(lease) {
  const {signal} = lease;
  const reason = () => signal.reason instanceof LockdError ? signal.reason.code.toLowerCase() : 'cancelled';
  const report = () => say(`signal ${reason()}`);
  say(`started ${lease.token}`);
  if (signal.aborted) report();
  signal.addEventListener('abort', report);
  for (let line; line !== 'finish';) {
    if (commands.length === 0) await once(arrivals, 'command');
    line = commands.shift();
    if (line === 'check') say(`valid ${lease.isValid() ? 'yes' : 'no'}`);
    if (line.startsWith('value '))
      say(await lease.setValue(line.slice(6)).then(() => 'changed', error => `unchanged ${error.message}`));
  }
  signal.removeEventListener('abort', report);
  say('returned');
}

function resultOf(error) {
  if (error.name === 'AbortError') return 'cancelled';
  if (error.code === 'LOST') return 'lost';
  return ['TIMEOUT', 'HELD', 'UNAVAILABLE'].includes(error.code) ? 'timeout' : `error ${error.message}`;
}

const done = async promise => say(`done ${await promise.then(() => 'ok', resultOf)}`);

async function observe(client, signal) {
  for await (const leader of client.observe(name, {signal}))
    say(leader ? `leader ${leader.token} ${leader.value}` : 'none');
}

async function main() {
  const {signal} = cancellation;
  const client = new Client({
    gateways: addresses.split(','),
    bearerToken: CONFORMANCE_TOKEN,
    tls: CONFORMANCE_CA ? {ca: readFileSync(CONFORMANCE_CA)} : undefined,
  });
  createInterface({input: process.stdin}).on('close', () => process.exit(0)).on('line', line => {
    if (line === 'cancel') return cancellation.abort();
    commands.push(line);
    arrivals.emit('command');
  });

  say('ready');
  if (form === 'lock') {
    const [ttl, wait, value, rounds] = parameters;
    const options = {ttlMs: Number(ttl), waitMs: wait === '-1' ? undefined : Number(wait), value, signal};
    for (let round = 0; round < Number(rounds) && (round === 0 || !signal.aborted); round++)
      await done(client.withLock(name, options, work));
  } else if (form === 'lead') {
    await done(client.lead(name, {ttlMs: Number(parameters[0]), value: parameters[1], signal}, work));
  } else {
    await done(observe(client, signal));
  }
  await client.close();
  process.stdin.unref(); // the process must exit by itself
}

main();
