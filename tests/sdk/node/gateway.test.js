// SPDX-License-Identifier: Apache-2.0
// Tests against the real gateways that node.sh starts.
/* eslint-env node */
'use strict';
const assert = require('node:assert/strict');
const {readFileSync} = require('node:fs');
const {test} = require('node:test');
const {Client} = require('lockd');
const {aborted} = require('./mock_gateway');

const {LOCKD_GATEWAYS, LOCKD_BEARER_TOKEN, TEST_CERTIFICATES, TEST_HTTPS_GATEWAY} = process.env;
const client = new Client({gateways: LOCKD_GATEWAYS.split(','), bearerToken: LOCKD_BEARER_TOKEN});
const DAY_MS = 86400000;
const LONGEST_MS = 31 * DAY_MS - 1;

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
  assert.equal(lease.signal.reason.code, 'RELEASED');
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

test('gateways as a string', () => {
  assert.throws(() => new Client({gateways: LOCKD_GATEWAYS}), {name: 'TypeError', message: /must be an array/});
});

test('certificates', async () => {
  const [ca, cert, key] = ['ca.crt', 'user.crt', 'user.key'].map(file => readFileSync(`${TEST_CERTIFICATES}/${file}`));
  const connect = tls => new Client({gateways: [TEST_HTTPS_GATEWAY], tls});
  await assert.rejects(connect().lead('tls', assert.fail), {code: 'REFUSED', message: /certificate/});
  await assert.rejects(connect({ca}).lead('tls', assert.fail), {code: 'REFUSED', httpStatus: 403});
  const certified = connect({ca, cert, key});
  assert.equal((await certified.withLock('tls', {ttlMs: DAY_MS}, () => certified.leader('tls'))).owner, 'certified');
});
