// SPDX-License-Identifier: Apache-2.0
// The options for shared mode, semaphores, several names and once per period.
'use strict';
const assert = require('node:assert/strict');
const {test} = require('node:test');
const {DAY_MS, connect, startRelay} = require('./harness');

const client = connect();

test('invalid kinds send nothing', async t => {
  const requests = [];
  const client = connect({gateways: [await startRelay(t, {admits: request => requests.push(request)})]});
  for (const options of [
    {permits: 1}, {of: 2}, {permits: 3, of: 2}, {permits: 0, of: 2}, {permits: 1, of: 1.5}, {oncePerMs: -1},
    {oncePerMs: 31 * DAY_MS}, {moreNames: ['b', 'a']},
  ])
    await assert.rejects(client.acquire('a', options), RangeError);
  for (const options of [
    {shared: true, permits: 1, of: 2}, {oncePerMs: 1, shared: true}, {oncePerMs: 1, permits: 1, of: 2},
    {moreNames: 'b'}, {moreNames: [1]}, {moreNames: ['\ud800']},
  ])
    await assert.rejects(client.acquire('a', options), TypeError);
  await assert.rejects(client.lead('a', {oncePerMs: 1}, () => {}), TypeError);
  assert.deepEqual(requests, []);
});

test('one lease stands for several names', async () => {
  const moreNames = Object.freeze(['group/c', 'group/a']);
  const lease = await client.acquire('group/b', {ttlMs: DAY_MS, moreNames});
  assert.deepEqual([lease.name, lease.token, lease.tokens.size], ['group/b', lease.tokens.get('group/b'), 3]);
  await lease.setValue('changed');
  for (const [name, token] of lease.tokens) {
    const holder = await client.leader(name);
    assert.deepEqual([holder.token, holder.value], [token, 'changed']);
  }
  await assert.rejects(lease.release({cooldownMs: -1}), RangeError);
  assert(lease.isValid());
  await lease.release({cooldownMs: DAY_MS});
  assert.deepEqual([lease.isValid(), lease.signal.reason.code, lease.ended.aborted], [false, 'RELEASED', true]);
  for (const name of lease.tokens.keys())
    await assert.rejects(client.acquire(name, {failInCooldown: true}), {status: 'RESTING'});
});

test('a failed job starts its cooldown unless it releases without one', async () => {
  const daily = {ttlMs: DAY_MS, oncePerMs: 31 * DAY_MS - 1};
  await client.withLock('daily', daily, lease => lease.release({cooldownMs: 0}));
  await assert.rejects(client.withLock('daily', daily, () => Promise.reject(new Error('failure'))), /failure/);
  await assert.rejects(client.withLock('daily', daily, assert.fail), {code: 'SKIPPED'});
  assert.equal(await client.tryAcquire('daily', daily), null);
});
