// SPDX-License-Identifier: Apache-2.0
// Suspends of the system, and synchronous code that blocks the event loop.
'use strict';
const assert = require('node:assert/strict');
const {stat} = require('node:fs/promises');
const http = require('node:http');
const os = require('node:os');
const {test} = require('node:test');
const {setImmediate: nextIteration} = require('node:timers/promises');
const {DAY_MS, connect, eventually, startRelay} = require('./harness');

const block = ms => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

/** Advances the clocks that continue in a suspend. */
function suspend(ms) {
  const [{uptime}, {now}] = [os, Date];
  os.uptime = () => uptime() + ms / 1000;
  Date.now = () => now() + ms;
}

test('a suspend counts without a timer', async () => {
  await assert.rejects(connect().withLock('suspended', {ttlMs: DAY_MS}, () => suspend(DAY_MS)),
    {code: 'LOST', message: /could not be renewed in time; this process did not run for 86\d{3}\.\d s or longer$/});
});

test('the signal follows a suspend without a call of isValid', async () => {
  const lease = await connect().acquire('woken', {ttlMs: DAY_MS});
  suspend(DAY_MS);
  await eventually(() => lease.signal.aborted);
  await assert.rejects(lease.release(), {code: 'LOST'});
});

test('a step of the wall clock costs no lock', () => connect().withLock('stepped', {ttlMs: DAY_MS}, lease => {
  const {now} = Date;
  for (const days of [2, -2, 0]) {
    Date.now = () => now() + days * DAY_MS;
    assert(lease.isValid());
  }
}));

test('the margin ends the lease early', async () => {
  const client = connect();
  const plain = await client.acquire('plain', {ttlMs: DAY_MS});
  const careful = await client.acquire('careful', {ttlMs: DAY_MS, marginMs: DAY_MS / 2});
  suspend(DAY_MS / 2);
  assert.deepEqual([plain.isValid(), careful.isValid()], [true, false]);
  await plain.release();
  await assert.rejects(careful.release(), {code: 'LOST'});
});

test('the uptime is read once a second', t => connect().withLock('uptime', {ttlMs: DAY_MS}, lease => {
  const {mock} = t.mock.method(os, 'uptime');
  const began = Date.now();
  for (let i = 0; i < 1000; i++) assert(lease.isValid());
  assert(mock.callCount() <= 2 + (Date.now() - began) / 1000, `${mock.callCount()} calls`);
}));

for (const moreNames of [[], ['connection/listed']]) {
  test(`a renewal of ${1 + moreNames.length} after a block needs no new connection and no shared memory`, async t => {
    const {mock} = t.mock.method(http, 'request');
    await connect().withLock('connection', {ttlMs: DAY_MS, moreNames}, async () => {
      await nextIteration();
      suspend(DAY_MS / 4);
      block(1100);
      t.mock.method(global, 'SharedArrayBuffer', function () {
        throw new RangeError('Array buffer allocation failed');
      });
      await nextIteration();
      const renewals = mock.calls.map(call => call.result).filter(request => request.path === '/v1/lease/renew');
      assert.deepEqual(renewals.map(request => request.reusedSocket), [true]);
    });
  });
}

test('a response that arrives during a block is not overdue', async t => {
  const errors = [];
  const afterResponse = () => {
    errors.length = 0;
    block(1100);
  };
  const client = connect({gateways: [await startRelay(t, {afterResponse})], onError: error => errors.push(error)});
  assert.equal(await client.leader('free'), null);
  assert.deepEqual(errors, []);
});

test('a loss names the blocked event loop', async () => {
  const work = lease => {
    while (lease.isValid()) block(100);
  };
  await assert.rejects(connect().withLock('blocked', work),
    {code: 'LOST', message: /the event loop was blocked for \d+\.\d s/});
});

for (const count of [1, 100]) {
  const moreNames = Array.from({length: count - 1}, (_, i) => `steps/${i}`);
  test(`steps of a quarter of the TTL keep ${count} locks`, {skip: !process.env.LOCKD_TEST_TIMING}, () =>
    connect().withLock('steps', {moreNames}, async lease => {
      for (let step = 0; step < 6; step++) {
        await stat('.');
        block(2500);
        assert(lease.isValid(), `step ${step}`);
      }
    }));
}
