// SPDX-License-Identifier: Apache-2.0
// Certificates, agents, name lookups, and the exit of the process.
'use strict';
const assert = require('node:assert/strict');
const {execFile, execFileSync} = require('node:child_process');
const dns = require('node:dns');
const {once} = require('node:events');
const fs = require('node:fs');
const http = require('node:http');
const https = require('node:https');
const net = require('node:net');
const {test} = require('node:test');
const {promisify} = require('node:util');
const {DAY_MS, PATIENCE_MS, connect, eventually, port, startRelay} = require('./harness');

const {TEST_CERTIFICATES, TEST_HTTPS_GATEWAY} = process.env;
const [ca, cert, key] = ['ca.crt', 'user.crt', 'user.key'].map(file => fs.readFileSync(`${TEST_CERTIFICATES}/${file}`));
const connectWithTls = options => connect({gateways: [TEST_HTTPS_GATEWAY], bearerToken: undefined, ...options});
const ownerOfLock = client => client.withLock('tls', {ttlMs: DAY_MS}, async () => (await client.leader('tls')).owner);

test('certificates', async () => {
  await assert.rejects(connectWithTls().lead('tls', assert.fail), {code: 'REFUSED', message: /certificate.*; set caFile/});
  await assert.rejects(connectWithTls({tls: {ca}}).lead('tls', assert.fail), {code: 'REFUSED', httpStatus: 401});
  assert.equal(await ownerOfLock(connectWithTls({tls: {ca, cert, key}})), 'certified');
});

test('the user supplies an agent', async () => {
  const agent = new https.Agent({keepAlive: true, ca, cert, key});
  const client = connectWithTls({agent});
  assert.equal(await ownerOfLock(client), 'certified');
  await client.close();
  assert(Object.values(agent.freeSockets).flat().some(socket => !socket.destroyed));
  await assert.rejects(connectWithTls({agent: new http.Agent()}).acquire('tls'), {code: 'REFUSED', message: /https/});
  for (const options of [{agent, tls: {ca}}, {agent: {}}]) assert.throws(() => connectWithTls(options), TypeError);
});

/** A relay to the HTTPS gateway. Its connections wait in `held` until they are called. */
async function holdHandshakes(t) {
  const url = new URL(TEST_HTTPS_GATEWAY);
  const [gatewayPort, held] = [url.port, []];
  const server = net.createServer(client => {
    client.unref().on('error', () => {});
    held.push(() => client.pipe(net.connect(gatewayPort, '127.0.0.1').unref().on('error', () => {})).pipe(client));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void server.close());
  url.port = server.address().port;
  return {url: url.href, held};
}

test('a handshake outlasts its request, and its connection serves the next one', async t => {
  const {url, held} = await holdHandshakes(t);
  const {mock} = t.mock.method(require('node:tls'), 'connect');
  const client = connectWithTls({gateways: [url], tls: {ca, cert, key}});
  const controller = new AbortController();
  const reads = Promise.allSettled(Array.from({length: 20}, () => client.leader('free', {signal: controller.signal})));
  assert.equal(mock.callCount(), 1);
  const sockets = mock.calls.map(call => call.result);
  await eventually(() => held.length >= 1 && !sockets.some(socket => socket.connecting));
  controller.abort();
  await reads;
  const count = mock.callCount();
  for (const resume of held) resume();
  await eventually(() => sockets.every(socket => socket.authorized));
  assert.equal(await client.leader('free'), null);
  assert.equal(mock.callCount(), count);
  await client.close();
  assert(sockets.every(socket => socket.destroyed));
});

test('a spare connection carries no token, and follows the addresses of a name', async t => {
  const hosts = ['127.0.0.1', '127.0.0.2'];
  t.mock.method(Math, 'random', () => 0); // the first spare request follows the first renewal
  t.mock.method(dns, 'lookup', (name, options, callback) =>
    setImmediate(callback, null, hosts.map(address => ({address, family: 4}))));
  const requests = [];
  let fails = () => requests.length <= 2; // the lock is granted through the last target, after the URL and an address
  t.mock.method(https, 'request', options => {
    requests.push(options);
    const outgoing = http.request({...options, agent: false, host: '127.0.0.1'});
    if (fails(options.host)) outgoing.destroy(new Error('crashed'));
    return outgoing;
  });
  const client = connect({gateways: [`https://localhost:${port}`]});
  await client.withLock('spare', async () => {
    const used = requests.at(-1).host;
    await eventually(() => requests.some(({path}) => path === '/readyz'));
    const spare = requests.find(({path}) => path === '/readyz');
    assert.deepEqual([spare.host, spare.headers.Authorization], [hosts.find(host => host !== used), undefined]);
    const count = requests.length;
    fails = host => host === used;
    await eventually(() => requests.length >= count + 2);
    assert.deepEqual(requests.slice(count, count + 2).map(({host}) => host), [used, spare.host]);
    assert.equal(requests[count + 1].agent, spare.agent);
  });
});

test('a new connection does not need the thread pool', async () => {
  const lease = await connect({gateways: [`http://localhost:${port}`]}).acquire('pool', {ttlMs: DAY_MS});
  execFileSync('mkfifo', ['fifo']);
  const threads = Number(process.env.UV_THREADPOOL_SIZE ?? 4);
  const opening = Array.from({length: threads}, () => fs.promises.open('fifo', 'r'));
  try {
    await lease.setValue('renewed', {signal: AbortSignal.timeout(PATIENCE_MS)});
  } finally {
    const writer = fs.openSync('fifo', 'w');
    for (const reader of await Promise.all(opening)) await reader.close();
    fs.closeSync(writer);
    fs.rmSync('fifo');
    await lease.release();
  }
});

test('a failed lookup is repeated once a second', async t => {
  const times = [];
  t.mock.method(dns, 'lookup', (name, options, callback) => {
    const error = times.push(performance.now()) === 1 ? new Error('no such name') : null;
    setImmediate(callback, error, [{address: '127.0.0.1', family: 4}]);
  });
  const errors = [];
  const client = connect({gateways: [`http://localhost:${port}`], onError: error => errors.push(error.message)});
  assert.equal(await client.withLock('lookup', {ttlMs: DAY_MS, waitMs: PATIENCE_MS}, () => 7), 7);
  assert.match(errors.join(), /no such name/);
  assert(times[1] - times[0] >= 1000, `lookups at ${times}`);
});

test('background work does not keep the process alive', async t => {
  const url = await startRelay(t, {admits: request => !/lease\/release|"silent"/.test(request)});
  const withoutLists = await startRelay(t, {admits: request => !request.includes('"leases"')});
  const {url: hung} = await holdHandshakes(t);
  const programs = [
    `await require('./harness').connect({gateways: ['${hung}']}).acquire("a", {waitMs: 100}).catch(() => {})`,
    // The list is unanswered when its leases are released. Its copies would time out after 10 s.
    `await require('./harness').connect({gateways: ['${withoutLists}']}).withLock("listed", {moreNames: ["listed/b"]},
      () => require('node:timers/promises').setTimeout(3500, null, {ref: false}));
    setTimeout(() => console.error('still running'), 5000).unref()`,
    'await client.acquire("unreleased/a", {moreNames: ["unreleased/b"], ttlMs}); await client.close()',
    'await Promise.allSettled([100, 5700].map(waitMs => client.acquire("silent", {waitMs, ttlMs})))',
    'await client.acquire("silent", {waitMs: 100, ttlMs}).catch(() => client.close())',
    'await (await client.acquire("cooldown", {ttlMs})).release({cooldownMs: ttlMs}).catch(() => {})',
    'await client.acquire("unreleased", {ttlMs}); await client.close()',
  ];
  await Promise.all(programs.map(async program => {
    const {stdout, stderr} = await promisify(execFile)(process.execPath, ['-e', `
      const client = require('./harness').connect({gateways: ['${url}']}), ttlMs = ${DAY_MS};
      (async () => { ${program}; console.log('finished'); })();
    `], {timeout: PATIENCE_MS});
    assert.deepEqual([stdout, stderr], ['finished\n', ''], program);
  }));
});
