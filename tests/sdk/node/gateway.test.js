// SPDX-License-Identifier: Apache-2.0
// The calls of a client and of a lease.
'use strict';
const assert = require('node:assert/strict');
const {getEventListeners, once} = require('node:events');
const http = require('node:http');
const {test} = require('node:test');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client, LockdError} = require('lockd');
const {DAY_MS, connect, eventually, port, startRelay} = require('./harness');

const client = connect();
const aborted = signal => signal.aborted || once(signal, 'abort');
const dispose = lease => lease[Symbol.asyncDispose]();
const LONGEST_MS = 31 * DAY_MS - 1;

test('import and require load the same classes', async () => {
  const module = await import('lockd');
  assert.deepEqual([module.Client, module.LockdError], [Client, LockdError]);
});

test('an invalid configuration is rejected without showing a secret', () => {
  const urls = ['', '127.0.0.1:7680', 'ftp://127.0.0.1', 'http://u:secret@127.0.0.1', 'http://127.0.0.1?a'];
  for (const options of [...urls.map(url => ({gateways: [url]})), {bearerToken: 'secret\n'}, {gateway: 'a'}, null])
    assert.throws(() => new Client(options), error => error instanceof TypeError && !/secret/.test(error.message));
  assert.throws(() => new Client({gateways: 'http://127.0.0.1'}), {name: 'TypeError', message: /must be an array/});
});

test('invalid arguments send nothing', async t => {
  const requests = [];
  const client = connect({gateways: [await startRelay(t, {admits: request => requests.push(request)})]});
  for (const options of [{ttl: 5000}, {ttlMs: '5000'}, {waitMs: NaN}, {signal: {}}, {value: null}])
    await assert.rejects(client.acquire('a', options), TypeError);
  for (const options of [{ttlMs: Infinity}, {marginMs: -1}, {ttlMs: 60000, marginMs: 31000}])
    await assert.rejects(client.acquire('a', options), RangeError);
  await assert.rejects(client.withLock('a', {}), TypeError);
  await assert.rejects(client.leader('\ud800'), TypeError);
  await assert.rejects(client.acquire('a', {signal: AbortSignal.abort()}), {name: 'AbortError'});
  await client.close();
  await assert.rejects(client.acquire('a'), {code: 'CLOSED'});
  assert.deepEqual(requests, []);
});

test('disposal releases a lease, and reports a loss once', async () => {
  const releaseElsewhere = ({name, token}) => fetch(`http://127.0.0.1:${port}/v1/lease/release`, {
    method: 'POST', body: JSON.stringify({name, token: String(token)}),
    headers: {'Authorization': `Bearer ${process.env.LOCKD_BEARER_TOKEN}`, 'Content-Type': 'application/json'},
  }).then(response => response.text());
  for (const moreNames of [[], ['disposed/more']]) {
    const acquire = () => client.acquire('disposed', {ttlMs: DAY_MS, waitMs: 60000, moreNames});
    await dispose(await acquire());
    const lost = await acquire();
    await releaseElsewhere(lost);
    await assert.rejects(dispose(lost), {code: 'LOST'});
    await dispose(lost);
  }
});

test('an unconfirmed disposal is only reported', async t => {
  const errors = [];
  const relay = await startRelay(t, {admits: request => !request.includes('release')});
  const client = connect({gateways: [relay], onError: error => errors.push(error.message)});
  const lease = await client.acquire('undisposed', {ttlMs: DAY_MS});
  await dispose(lease);
  await client.close();
  assert(errors.some(message => message.startsWith('no gateway served')), errors.join());
});

test('the largest request', async () => {
  const name = '𝄞+%& "\\<é\u2028'.repeat(32);
  assert.equal(Buffer.byteLength(name), 512);
  let value = '"'.repeat(4096);
  const lease = await client.acquire(name, {
    ttlMs: DAY_MS, waitMs: 365 * DAY_MS, value, label: 'é'.repeat(128), marginMs: DAY_MS / 2,
    lockDelayMs: LONGEST_MS, maxHoldMs: LONGEST_MS, failInCooldown: true,
  });
  for (const next of ['', '𝄞'.repeat(1024), 'last']) {
    const leader = await client.leader(name);
    assert.deepEqual([leader.token, leader.value, leader.owner], [lease.token, value, 'service']);
    await lease.setValue(value = next);
  }
  await assert.rejects(lease.setValue('a\nb'), {code: 'REFUSED', field: 'value'});
  for await (const leader of client.observe(name)) {
    assert.equal(leader.value, 'last');
    break; // must close the stream, or this process would not exit
  }

  await assert.rejects(lease.release({cooldownMs: LONGEST_MS + 1}), RangeError);
  assert(lease.isValid());
  await lease.release({cooldownMs: LONGEST_MS});
  await lease.release();
  assert.deepEqual([lease.signal.reason.code, {...lease}.ended.reason.code], ['RELEASED', 'RELEASED']);
  assert.equal(await client.leader(name), null);
  await assert.rejects(client.acquire(name, {failInCooldown: true}), {code: 'HELD', status: 'RESTING'});
});

test('refusals name the field', async () => {
  const requests = {ttl_ms: {ttlMs: 0.5}, delay_ms: {lockDelayMs: -1}, label: {label: '\n'}};
  for (const [field, options] of Object.entries(requests))
    await assert.rejects(client.lead('refused', options, assert.fail), {code: 'REFUSED', httpStatus: 400, field});
  await assert.rejects(client.observe('').next(), {code: 'REFUSED', httpStatus: 400});
});

test('maxHoldMs recalls', () => client.withLock('recalled', {maxHoldMs: 1}, async ({signal}) => {
  assert.equal(await client.tryAcquire('recalled'), null);
  await aborted(signal);
  assert.equal(signal.reason.code, 'RECALLED');
}));

test('one client serves many calls', async () => {
  let holders = 0;
  await Promise.all(Array.from({length: 40}, () => client.withLock('contended', {ttlMs: DAY_MS}, async lease => {
    assert.equal(++holders, 1);
    await lease.setValue('working');
    holders--;
  })));
});

test('changes of the value apply in the order of the calls', () => client.withLock('ordered', async lease => {
  await Promise.all(['first', 'second', 'third'].map(value => lease.setValue(value)));
  assert.equal((await client.leader('ordered')).value, 'third');
}));

test('an exception releases the lock', async () => {
  await assert.rejects(client.withLock('thrown', {ttlMs: DAY_MS}, () => assert.fail('failure')), {message: 'failure'});
  await eventually(async () => await client.leader('thrown') === null);
});

test('the release of an ended lease is a loss', async () => {
  const releaseElsewhere = ({name, token}) => new Promise((resolve, reject) => {
    const headers = {'Authorization': `Bearer ${process.env.LOCKD_BEARER_TOKEN}`, 'Content-Type': 'application/json'};
    http.request(`http://127.0.0.1:${port}/v1/lease/release`, {method: 'POST', headers}, response =>
      response.resume().on('end', resolve)).on('error', reject).end(JSON.stringify({name, token: String(token)}));
  });
  // A release that was slow enough to be repeated cannot tell.
  await eventually(() => client.withLock('ended', releaseElsewhere).catch(error => error.code === 'LOST'));
});

test('lead continues only after cancellation', async () => {
  const terms = [() => {}, signal => sleep(1, null, {signal}), signal => signal.throwIfAborted(), () => JSON.parse('')];
  await assert.rejects(client.lead('terms', {maxHoldMs: 1}, async ({signal}) => {
    await aborted(signal);
    return terms.shift()(signal);
  }), SyntaxError);
  assert.equal(terms.length, 0);
});

test('many waits share a signal', () => client.withLock('shared', {ttlMs: DAY_MS}, async () => {
  const controller = new AbortController();
  const {signal} = controller;
  const waits = Promise.allSettled(Array.from({length: 100}, () => client.acquire('shared', {signal})));
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  controller.abort('enough');
  assert((await waits).every(({reason}) => reason === 'enough'));
}));
