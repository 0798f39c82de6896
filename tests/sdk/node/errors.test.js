// SPDX-License-Identifier: Apache-2.0
// Errors name their lock, and tell an outage from a lock that is taken.
'use strict';
const assert = require('node:assert/strict');
const {once} = require('node:events');
const {test} = require('node:test');
const {connect} = require('./harness');
const {GRANTED, MALFORMED, startGateway} = require('./mock_gateway');

test('a taken lock, a failed renewal and a loss', async t => {
  const url = await startGateway(t, (action, name) => {
    if (name === 'taken') return {error: {status: 'HELD'}};
    return action === 'renew' ? MALFORMED : {...GRANTED, ttl_ms: 10000, lease_ms: 4000};
  });
  const errors = [];
  const client = connect({gateways: [url], onError: error => errors.push(error)});
  await assert.rejects(client.withLock('a', lease => once(lease.ended, 'abort')),
    {code: 'LOST', lockName: 'a', unavailable: true});
  assert.deepEqual([errors[0].lockName, errors[0].unavailable], ['a', true]);
  await assert.rejects(client.acquire('a', {moreNames: ['taken']}), {code: 'HELD', lockName: 'taken', unavailable: false});
});

test('a failing gateway does not hide a limit', async t => {
  const limited = await startGateway(t, () => ({error: {status: 'LIMIT', message: 'the quota of locks'}}), 429);
  const client = connect({gateways: [limited, await startGateway(t, () => MALFORMED)]});
  await assert.rejects(client.tryAcquire('a'), {status: 'LIMIT', lockName: 'a', message: /the quota of locks/});
});
