// SPDX-License-Identifier: Apache-2.0
// The conformance driver for the Node.js package.
'use strict';
const {EventEmitter, once} = require('node:events');
const {readFileSync, writeSync} = require('node:fs');
const {createInterface} = require('node:readline');
const {Client, LockdError} = require('../../../sdk/node');

let id, name, commands, arrivals;
let settings = process.env;
const input = createInterface({input: process.stdin}).on('close', () => process.exit(0));

const say = text => writeSync(1, `${id} ${text}\n`);

async function nextCommand() {
  if (commands.length === 0) await once(arrivals, 'command');
  return commands.shift();
}

const release = (lease, cooldownMs) => lease.release({cooldownMs})
  .then(() => 'released', error => error.code === 'UNAVAILABLE' ? 'unconfirmed' : `refused ${error.message}`);

async function work(lease) {
  const {signal} = lease;
  const report = () => {
    const code = signal.reason instanceof LockdError ? signal.reason.code : 'CLOSED';
    if (code !== 'RELEASED') say(`signal ${code === 'CLOSED' ? 'cancelled' : code.toLowerCase()}`);
  };
  say(`started ${lease.token}`);
  if (signal.aborted) report();
  signal.addEventListener('abort', report);
  for (let line; line !== 'finish';) {
    line = await nextCommand();
    if (line.startsWith('release ')) say(await release(lease, Number(line.slice(8))));
    if (line === 'check') say(`valid ${lease.isValid() ? 'yes' : 'no'}`);
    if (line.startsWith('value '))
      say(await lease.setValue(line.slice(6)).then(() => 'changed', error => `unchanged ${error.message}`));
  }
  signal.removeEventListener('abort', report);
  say('returned');
}

async function holdWithoutForm(client, options) {
  const lease = await client.acquire(name, options);
  await work(lease);
  await lease.release();
}

async function burst(client, options, locks, calls) {
  const finished = nextCommand();
  let started = 0;
  await Promise.all(Array.from({length: calls}, (_, i) => client.withLock(`${name}/${i % locks}`, options, () => {
    if (++started === locks) say('holding');
    return finished;
  })));
}

function resultOf(error) {
  if (error.name === 'AbortError' || error.code === 'CLOSED') return 'cancelled';
  if (error.code === 'LOST') return `lost ${error.message}`;
  if (error.code === 'SKIPPED') return 'skipped';
  return ['TIMEOUT', 'HELD', 'UNAVAILABLE'].includes(error.code) ? 'timeout' : `error ${error.message}`;
}

const done = async promise => say(`done ${await promise.then(() => 'ok', resultOf)}`);

async function observe(client, signal) {
  for await (const leader of client.observe(name, {signal}))
    say(leader ? `leader ${leader.token} ${leader.value}` : 'none');
}

function kind() {
  const {CONFORMANCE_MODE: mode, CONFORMANCE_MORE_NAMES: names, CONFORMANCE_ONCE_PER_MS: period} = settings;
  const [permits, of] = mode?.includes('/') ? mode.split('/').map(Number) : [];
  const moreNames = names ? names.split(' ') : [];
  return {shared: mode === 'shared', permits, of, moreNames, oncePerMs: Number(period ?? 0)};
}

async function makeCall(client, ttlMs, text, finished) {
  const [own, more, value, ending, ...numbers] = text.split(',');
  const [shared, permits, of, oncePerMs, maxHoldMs, lockDelayMs, waitMs] = numbers.map(Number);
  const options = {
    ttlMs, value, oncePerMs, maxHoldMs, lockDelayMs, shared: shared > 0, moreNames: more ? [more] : [],
    ...permits + of > 0 && {permits, of}, ...waitMs >= 0 && {waitMs},
  };
  const failure = new Error('the job has failed');
  try {
    await client.withLock(own, options, async lease => {
      say(`${own} started ${lease.token}`);
      if (ending === 'signal') {
        if (!lease.signal.aborted) await once(lease.signal, 'abort');
        say(`${own} signal ${lease.signal.reason.code === 'RECALLED' ? 'recalled' : 'lost'}`);
      }
      await finished;
      if (ending === 'nest') await client.withLock(own, options, () => {});
      if (ending === 'decline') await release(lease, 0);
      if (ending === 'fail' || ending === 'decline') throw failure;
    });
    say(`${own} done ok`);
  } catch (error) {
    const result = error === failure ? 'failed' : error instanceof TypeError ? 'invalid' : resultOf(error);
    say(`${own} done ${result} ${error.message}`);
  }
}

async function connectAndRun([ownId, addresses, form, ownName, ...parameters]) {
  [id, name, commands, arrivals] = [ownId, ownName, [], new EventEmitter()];
  const {CONFORMANCE_CA, CONFORMANCE_LOG, CONFORMANCE_STAY, CONFORMANCE_TOKEN} = settings;
  const cancellation = new AbortController();
  const {signal} = cancellation;
  const client = new Client({
    gateways: addresses.split(','),
    shuffleGateways: Boolean(settings.DRIVER_SHUFFLE),
    bearerTokenFile: settings.DRIVER_TOKEN_FILE,
    caFile: settings.DRIVER_CA_FILE,
    certFile: settings.DRIVER_CERT_FILE,
    keyFile: settings.DRIVER_KEY_FILE,
    bearerToken: settings.DRIVER_TOKEN_FILE ? undefined : CONFORMANCE_TOKEN,
    tls: CONFORMANCE_CA && !settings.DRIVER_CA_FILE ? {ca: readFileSync(CONFORMANCE_CA)} : undefined,
    onError: CONFORMANCE_LOG ? undefined : () => {},
  });
  input.removeAllListeners('line').on('line', line => {
    if (line === 'cancel') return cancellation.abort();
    if (line === 'close') return client.close().then(() => say('closed'));
    commands.push(line);
    arrivals.emit('command');
  });

  say('ready');
  if (form === 'lock') {
    const [ttl, wait, value, rounds] = parameters;
    const options = {ttlMs: Number(ttl), waitMs: wait === '-1' ? undefined : Number(wait), value, signal, ...kind()};
    for (let round = 0; round < Number(rounds) && (round === 0 || !signal.aborted); round++)
      await done(client.withLock(name, options, work));
  } else if (form === 'lead') {
    await done(client.lead(name, {ttlMs: Number(parameters[0]), value: parameters[1], signal}, work));
  } else if (form === 'acquire') {
    await done(holdWithoutForm(client, {ttlMs: Number(parameters[0]), signal}));
  } else if (form === 'calls') {
    const finished = nextCommand();
    await Promise.all(parameters.slice(1).map(text => makeCall(client, Number(parameters[0]), text, finished)));
  } else if (form === 'burst') {
    const [ttlMs, locks, calls] = parameters.map(Number);
    await done(burst(client, {ttlMs, signal}, locks, calls));
  } else {
    await done(observe(client, signal));
  }
  if (!CONFORMANCE_STAY) await client.close();
}

// Takes the settings from the command "next", and returns its arguments.
async function awaitNext() {
  writeSync(1, `idle ${id}\n`);
  let line;
  do line = await nextCommand(); while (!line.startsWith('next'));
  const words = line.split(' ').slice(1).map(decodeURIComponent);
  settings = {};
  while (/^(CONFORMANCE|DRIVER)_/.test(words[0])) {
    const [variable, value] = words.shift().split(/=(.*)/s);
    settings[variable] = value;
  }
  return words;
}

async function main() {
  for (let words = process.argv.slice(2); words.length > 0; words = settings.CONFORMANCE_REUSE ? await awaitNext() : [])
    await connectAndRun(words);
  if (!settings.CONFORMANCE_STAY) process.stdin.unref(); // the process must exit by itself
}

main();
