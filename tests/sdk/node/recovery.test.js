// SPDX-License-Identifier: Apache-2.0
// A call that recovers from a loss reports it once.
'use strict';
const assert = require('node:assert/strict');
const {once} = require('node:events');
const {test} = require('node:test');
const {setTimeout: sleep} = require('node:timers/promises');
const {Client} = require('lockd');
const {GRANTED, MALFORMED, RECALLED, RENEW_SOON, startGateway} = require('./mock_gateway');

const LATE = {held: true, token: '2', ttl_ms: 10, lease_ms: 3};
const QUEUED = {held: false};
const [REVOKED, NOT_HOLDER, CANCELLED] = ['RECALLED', 'NOT_HOLDER', 'CANCELLED'].map(status => ({error: {status}}));

/** Leads until a term is not interrupted. The script has the first answers to each "ACTION NAME". */
async function lead(t, script, moreNames, onError) {
  script['acquire first'] = [MALFORMED];
  const url = await startGateway(t, (action, name) => {
    if (action === 'release' && name === 'a') delete script['acquire c']; // c is free when the call starts again
    return sleep(5, script[`${action} ${name}`]?.shift() ?? GRANTED);
  });
  const client = new Client({gateways: [url], onError});
  await client.withLock('first', () => {}); // the log's rate limit applies from here
  await client.lead('b', {moreNames}, lease => lease.setValue(''));
  await client.close();
}

for (const [title, script, expected, moreNames] of [
  ['a revoked leader', {'renew b': [REVOKED]}, /"b".*revoked/],
  ['a lost leader', {'renew b': [NOT_HOLDER]}, /"b".*ended the grant early/],
  ['a recall', {'acquire b': [RECALLED]}],
  ['a loss after a recall', {'acquire b': [RECALLED], 'release b': [NOT_HOLDER]}, /"b".*ended the grant early/],
  ['a leader with several names', {'renew c': [REVOKED]}, /"c".*revoked/, ['c']],
  ['a loss during the wait for another name',
    {'acquire a': [RENEW_SOON], 'renew a': [REVOKED], 'acquire c': Array(1000).fill(QUEUED)}, /"a".*revoked/, ['a', 'c']],
  ['a name with controls', {'renew c\u2028\u202e': [REVOKED]}, /"c\\u2028\\u202e"/, ['c\u2028\u202e']],
  ['a recalled name', {'acquire a': [RECALLED]}, undefined, ['a']],
  ['a recalled and lost name', {'acquire a': [RECALLED], 'release a': [NOT_HOLDER]}, /"a".*grant early/, ['a']],
  ['a revoked grant', {'acquire b': [REVOKED]}, /"b".*revoked/],
  ['a cancelled request', {'acquire b': [CANCELLED]}, /"b".*CANCELLED/],
  ['a late grant and a wait', {'acquire b': [LATE, LATE, QUEUED, QUEUED]}, /"b".*too late/],
  ['a late grant and a new one', {'acquire b': [LATE]}, /"b".*too late/],
]) {
  test(`the log after ${title}`, async t => {
    const {mock} = t.mock.method(console, 'error', () => {});
    await lead(t, script, moreNames);
    const lines = mock.calls.slice(1).map(call => call.arguments[0]);
    assert.equal(lines.length, expected ? 1 : 0, String(lines));
    if (expected) assert.match(lines[0], expected);
  });
}

test('the hook receives the loss, and its own failure is logged', async t => {
  const {mock} = t.mock.method(console, 'error', () => {});
  const errors = [];
  await lead(t, {'renew b': [REVOKED]}, [], error => {
    errors.push(error);
    throw new Error('planted');
  });
  assert.deepEqual(errors.filter(error => error.code === 'LOST').map(error => [error.lockName, error.cause.message]),
    [['b', 'the lock was lost: the lock was revoked']]);
  assert.match(mock.calls[1].arguments[0], /"b".*revoked; onError failed: Error: planted/);
});

test('a hook that holds a lock delays no renewal', {timeout: 60000}, async t => {
  let [isHolding, hook] = [false, undefined];
  const url = await startGateway(t, (action, name) => {
    if (name === 'b') return GRANTED;
    return action === 'acquire' ? RENEW_SOON : isHolding ? RECALLED : MALFORMED;
  });
  const client = new Client({gateways: [url], onError: () => hook ??= client.withLock('b', () => {
    isHolding = true;
    return holder;
  })});
  const holder = client.withLock('a', ({signal}) => signal.aborted || once(signal, 'abort'));
  await holder;
  await hook;
  await client.close();
});
