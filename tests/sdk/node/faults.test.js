// SPDX-License-Identifier: Apache-2.0
/* eslint-env node */
'use strict';
const assert = require('node:assert/strict');
const {execFile} = require('node:child_process');
const {getEventListeners} = require('node:events');
const os = require('node:os');
const {test} = require('node:test');
const {setTimeout: sleep} = require('node:timers/promises');
const {promisify} = require('node:util');
const {Client, LockdError} = require('lockd');
const {MAX_TOKEN, aborted, eventually, startMock} = require('./mock_gateway');

const hang = () => {};
const queued = x => x.reply(202, {held: false});
// Makes the client renew often, but leaves the lease long enough for a busy machine.
const shortTtl = x => x.grant({ttl_ms: 250});

function mockTest(name, handlers, body) {
  test(name, async t => {
    const mock = await startMock(t, handlers);
    const client = new Client({gateways: [mock.url]});
    try {
      await body(client, mock, t);
    } finally {
      await client.close();
    }
  });
}

test('import and require load the same classes', async () => {
  const module = await import('lockd');
  assert.deepEqual([module.Client, module.LockdError], [Client, LockdError]);
});

test('an invalid configuration is rejected without showing a secret', () => {
  const urls = ['', '127.0.0.1:7680', 'ftp://127.0.0.1', 'http://u:secret@127.0.0.1', 'http://127.0.0.1?a'];
  for (const options of [...urls.map(url => ({gateways: [url]})), {bearerToken: 'secret\n'}, {gateway: 'a'}, null])
    assert.throws(() => new Client(options), error => error instanceof TypeError && !/secret/.test(error.message));
});

mockTest('invalid arguments send nothing', {}, async (client, {received}) => {
  for (const options of [{ttl: 5000}, {ttlMs: '5000'}, {waitMs: NaN}, {signal: {}}, {value: null}])
    await assert.rejects(client.acquire('a', options), TypeError);
  for (const options of [{ttlMs: Infinity}, {marginMs: -1}, {ttlMs: 60000, marginMs: 31000}])
    await assert.rejects(client.acquire('a', options), RangeError);
  await assert.rejects(client.withLock('a', {}), TypeError);
  await assert.rejects(client.leader('\ud800'), TypeError);
  await assert.rejects(client.acquire('a', {signal: AbortSignal.abort()}), {name: 'AbortError'});
  assert.deepEqual([received.acquire, received.release], [[], []]);
});

mockTest('an acquire keeps its ID through failures', {
  acquire: x => [
    x.drop, () => x.fail(504, 'DEADLINE'), () => x.response.end('<html>'), () => x.reply(502), () => queued(x),
    () => queued(x), x.grant,
  ][Math.min(x.number, 7) - 1](),
}, async (client, {received, awaitRelease}) => {
  const lease = await client.acquire('a', {waitMs: 2 ** 40, ttlMs: 86400000});
  assert.equal(lease.token, 2n ** 64n - 1n);
  for (const body of received.acquire) {
    assert.equal(body.request_id, received.acquire[0].request_id);
    assert(body.wait_ms >= 1 && body.wait_ms <= 600000);
  }
  await lease.release();
  await awaitRelease('token', MAX_TOKEN);
  await awaitRelease('request_id', received.acquire[0].request_id); // a late copy must not take the lock again
});

mockTest('a removed waiter queues with a new ID', {
  acquire: x => x.number === 1 ? x.fail(409, 'CANCELLED') : x.grant(),
}, async (client, {received}) => {
  await client.acquire('a');
  assert.notEqual(received.acquire.at(-1).request_id, received.acquire[0].request_id);
});

mockTest('a late grant is renewed before use', {
  acquire: x => x.number === 1 ? setTimeout(x.grant, 300, {lease_ms: 250, ttl_ms: 300}) : x.grant(),
}, async client => assert((await client.acquire('a')).isValid()));

let healed = false;
mockTest('waits end in an outage, and are withdrawn later', {
  acquire: hang, release: x => healed ? x.reply(200, {}) : x.drop(),
}, async (client, {received}) => {
  await assert.rejects(client.acquire('a', {waitMs: 1}), {code: 'TIMEOUT'});
  await assert.rejects(client.tryAcquire('b'), {code: 'UNAVAILABLE'});
  healed = true;
  const earlier = received.release.length;
  await eventually(() => received.release.slice(earlier).some(body => body.name === 'a' && body.request_id));
});

test('frozen and misconfigured gateways are skipped', async t => {
  const mocks = await Promise.all([{acquire: hang}, {acquire: x => x.reply(404)}, {}].map(h => startMock(t, h)));
  const errors = [];
  const client = new Client({gateways: mocks.map(mock => `${mock.url}/prefix/`), onError: error => errors.push(error)});
  assert.equal(await client.withLock('a', () => 7), 7);
  assert(errors.some(error => error.httpStatus === 404) && errors.some(error => /not respond/.test(error.message)));
  await client.close();
});

test('a redirect is not followed', async t => {
  const target = await startMock(t);
  const mock = await startMock(t, {
    acquire: x => x.response.writeHead(307, {Location: `${target.url}/v1/lease/acquire`}).end(),
  });
  await assert.rejects(new Client({gateways: [mock.url], bearerToken: 'secret'}).acquire('a'),
    {code: 'REFUSED', httpStatus: 307});
  assert.deepEqual(target.received.acquire, []);
});

mockTest('renewal survives refusals and slow responses', {
  acquire: shortTtl,
  renew(x) {
    if (x.number === 1) x.fail(401, 'DENIED');
    else if (x.number === 2) x.reply(404);
    else setTimeout(x.grant, 1000, {recalled: true}); // longer than the delay before the next attempt
  },
}, async client => {
  const lease = await client.acquire('a');
  await aborted(lease.signal);
  assert.deepEqual([lease.signal.reason.code, lease.isValid()], ['RECALLED', true]);
});

mockTest('work that drains after a recall learns of a loss', {
  acquire: x => x.grant({recalled: true, ttl_ms: 3000, lease_ms: 2500}), renew: hang,
}, (client, {received}) => assert.rejects(client.withLock('a', async lease => {
  assert.equal(lease.signal.reason.code, 'RECALLED');
  await aborted(lease.ended);
  assert(!lease.isValid());
  await assert.rejects(lease.setValue('late'), {code: 'LOST'});
  const renewals = received.renew.length;
  await eventually(() => received.renew.length > renewals);
}), {code: 'LOST'}));

mockTest('the margin ends the lease early', {
  acquire: x => x.grant({ttl_ms: 3000, lease_ms: 3603000}), renew: hang,
}, async client => {
  const {signal} = await client.acquire('a', {ttlMs: 7200000, marginMs: 3600000});
  await eventually(() => signal.reason?.code === 'LOST');
});

mockTest('a suspend counts without a timer', {}, async client => {
  const {uptime} = os;
  await assert.rejects(client.withLock('a', () => {
    os.uptime = () => uptime() + 60;
  }), {code: 'LOST'});
});

mockTest('setValue repeats after MISMATCH', {
  renew(x) {
    if (x.body.value === 'old cluster') x.fail(503, 'TOO_OLD');
    else if ('value' in x.body && x.body.ttl_version !== Number.MAX_SAFE_INTEGER) x.fail(409, 'MISMATCH');
    else x.grant({ttl_version: Number.MAX_SAFE_INTEGER});
  },
}, async (client, {received}) => {
  const lease = await client.acquire('a');
  await Promise.all([lease.setValue('first'), lease.setValue('second')]);
  assert.equal(received.renew.at(-1).value, 'second');
  await assert.rejects(lease.setValue('old cluster'), {code: 'REFUSED', status: 'TOO_OLD'});
  assert(lease.isValid());
});

mockTest('the release of an ended lease is a loss', {release: x => x.fail(409, 'NOT_HOLDER')}, client =>
  eventually(() => client.withLock('a', () => false).catch(error => error.code === 'LOST'))); // needs one attempt

mockTest('a lost response to a release is no loss', {
  release: x => x.number === 1 ? x.drop() : x.fail(409, 'NOT_HOLDER'),
}, async client => assert.equal(await client.withLock('a', () => 7), 7));

mockTest('an exception releases the lock', {}, async (client, {awaitRelease}) => {
  await assert.rejects(client.withLock('a', () => assert.fail('failure')), {message: 'failure'});
  await awaitRelease('token', MAX_TOKEN);
});

mockTest('lead continues only after cancellation', {acquire: x => x.grant({recalled: true})}, async client => {
  const terms = [() => {}, signal => sleep(1, null, {signal}), signal => signal.throwIfAborted(), () => JSON.parse('')];
  await assert.rejects(client.lead('a', ({signal}) => terms.shift()(signal)), SyntaxError);
  assert.equal(terms.length, 0);
});

mockTest('close lets work drain', {acquire: shortTtl}, async (client, {received, awaitRelease}) => {
  const plain = await client.acquire('plain');
  await assert.rejects(client.lead('drains', async lease => {
    await client.close();
    assert.equal(lease.signal.reason.code, 'CLOSED');
    await awaitRelease('name', 'plain');
    const renewals = received.renew.length;
    await eventually(() => received.renew.length > renewals + 2);
    assert.deepEqual([lease.isValid(), plain.isValid()], [true, false]);
  }), {code: 'CLOSED'});
  await awaitRelease('name', 'drains');
  await assert.rejects(client.acquire('a'), {code: 'CLOSED'});
});

mockTest('many waits share a signal', {acquire: hang}, async (client, {received, awaitRelease}) => {
  const controller = new AbortController();
  const {signal} = controller;
  const waits = Promise.allSettled(Array.from({length: 30}, (_, i) => client.acquire(`${i}`, {signal})));
  await eventually(() => new Set(received.acquire.map(body => body.name)).size === 30);
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  controller.abort('enough');
  assert((await waits).every(({reason}) => reason === 'enough'));
  for (const body of received.acquire) await awaitRelease('request_id', body.request_id);
});

const leaderEvent = (id, value) => `id: ${id}\ndata: ${JSON.stringify({event: 'leader', token: MAX_TOKEN, value})}\n\n`;
mockTest('observe resumes', {
  observe(x) {
    const text = {
      undefined: `retry: 500\n\n:\n\n${leaderEvent(5, 'a')}id: 99\ndata: {"ev`,
      5: `${leaderEvent(6, 'a')}${leaderEvent(7, '𝄞')}id: 1\n\n`,
      1: 'id: 8\ndata: {"event":"gap"}\n\nid: 9\ndata: {"event":"vacant","token":null}\n\n',
    }[x.body.since];
    if (!text) return x.fail(403, 'DENIED');
    for (const byte of Buffer.from(text)) x.response.write(Buffer.of(byte));
    x.response.end();
  },
}, async client => {
  const states = [];
  await assert.rejects(async () => {
    for await (const leader of client.observe('a')) states.push(leader && `${leader.token} ${leader.value}`);
  }, {status: 'DENIED'});
  assert.deepEqual(states, [`${MAX_TOKEN} a`, `${MAX_TOKEN} 𝄞`, null]);
});

mockTest('a process exits in an outage, with or without close', {acquire: hang, release: hang}, async (_, {url}) => {
  const run = ending => promisify(execFile)(process.execPath, ['-e', `
    const client = new (require('lockd').Client)({gateways: ['${url}']});
    Promise.allSettled([1600, 2700].map(waitMs => client.acquire('a', {waitMs, ttlMs: 86400000}))).then(${ending});
  `], {timeout: 60000});
  for (const {stderr} of await Promise.all([run('() => client.close()'), run('')])) assert.equal(stderr, '');
});
