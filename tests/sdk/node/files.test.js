// SPDX-License-Identifier: Apache-2.0
// Credentials in files, beyond the conformance suite's part `rotation`.
'use strict';
const assert = require('node:assert/strict');
const {execFileSync} = require('node:child_process');
const fs = require('node:fs');
const http = require('node:http');
const https = require('node:https');
const {test} = require('node:test');
const {setTimeout: sleep} = require('node:timers/promises');
const tls = require('node:tls');
const {Worker} = require('node:worker_threads');
const {DAY_MS, connect, eventually} = require('./harness');

const {LOCKD_BEARER_TOKEN, TEST_CERTIFICATES, TEST_HTTPS_GATEWAY, TEST_TOKEN_FILES} = process.env;
const [caFile, certFile, keyFile, otherKey] =
  ['ca.crt', 'user.crt', 'user.key', 'node.key'].map(file => `${TEST_CERTIFICATES}/${file}`);
const ca = fs.readFileSync(caFile, 'utf8');
const withFiles = options => connect({bearerToken: undefined, ...options});

function write(path, text) {
  fs.writeFileSync(`${path}.new`, text);
  fs.renameSync(`${path}.new`, path);
  return path;
}

test('unusable files and conflicts fail at once', () => {
  for (const [options, expected] of [
    [{bearerTokenFile: 'missing'}, /missing.*check the path/],
    [{bearerTokenFile: '.'}, /not a regular file/],
    [{caFile: write('utf16', Buffer.from(`\ufeff${ca}`, 'utf16le'))}, /utf16.*expected UTF-8 text/],
    [{caFile: keyFile}, /as PEM/],
    [{caFile: write('truncated', ca + ca.slice(0, 99))}, /incomplete/],
    [{caFile: write('joined', ca.trim() + ca)}, /incomplete/],
    [{certFile, keyFile: otherKey}, /does not match/],
    [{certFile, keyFile: caFile}, /the key is/],
    [{certFile}, /set both/],
    [{bearerTokenFile: 'a', bearerToken: 'b'}, /only one/],
    [{caFile, tls: {ca}}, /only one/],
    [{certFile, keyFile, tls: {cert: ca}}, /only one/],
    [{caFile, agent: new https.Agent()}, /to the agent/],
  ]) assert.throws(() => withFiles(options), expected);
});

test('the first call finds a new CA, and a change replaces the connections gradually', async t => {
  const {mock} = t.mock.method(tls, 'connect');
  const both = write('both', fs.readFileSync(keyFile) + fs.readFileSync(certFile));
  const client = withFiles(
    {gateways: [TEST_HTTPS_GATEWAY], caFile: write('ca', tls.rootCertificates[0]), certFile: both, keyFile: both});
  await assert.rejects(client.leader('files'), {code: 'REFUSED', unavailable: false});
  write('ca', ca);
  await client.withLock('files', {ttlMs: DAY_MS}, async () => {
    const sockets = mock.calls.map(call => call.result.setTimeout(0));
    const changed = Date.now();
    write('ca', ca + ca);
    await eventually(() => sockets.every(socket => socket.destroyed));
    assert(Date.now() - changed > 10000, 'the connections are closed at once');
  });
});

test('a slow read fails no call, and an idle client reads nothing', async t => {
  const {readFile} = fs.promises;
  let failures = 0;
  const {promise: resumed, resolve: resume} = Promise.withResolvers();
  const {mock} = t.mock.method(fs.promises, 'readFile', path => resumed.then(() => readFile(path)));
  t.mock.method(Worker.prototype, 'emit', () => false); // a slow disk delays a worker's read too
  const reads = name => mock.calls.filter(call => call.arguments[0].endsWith(name)).length;
  const valid = withFiles({bearerTokenFile: write('valid', LOCKD_BEARER_TOKEN)});
  await valid.withLock('slow', {ttlMs: DAY_MS}, lease => lease.setValue('renewed'));
  await valid.close();

  const client = withFiles({bearerTokenFile: write('token', 'expired'), onError: () => failures++});
  write('token', LOCKD_BEARER_TOKEN);
  const call = client.withLock('slow', {ttlMs: DAY_MS}, () => {});
  await eventually(() => failures > 4 && reads('token'));
  assert.equal(reads('token'), 1);
  resume();
  await call;
  await eventually(async () => await sleep(1500, reads('token')) === reads('token'));
});

test('a new token is read while the program occupies the threads of libuv', async t => {
  const client = withFiles({bearerTokenFile: write('busy', 'expired'), onError() {}});
  write('busy', LOCKD_BEARER_TOKEN);
  execFileSync('mkfifo', ['occupied']);
  const opened = Array.from({length: 4}, () => fs.promises.open('occupied'));
  t.after(async () => {
    const writer = fs.openSync('occupied', 'r+');
    for (const file of await Promise.all(opened)) await file.close();
    fs.closeSync(writer);
  });
  await client.withLock('busy', {ttlMs: DAY_MS, waitMs: 30_000}, () => {});
});

test('the table of token files', async t => {
  const server = http.createServer({maxHeaderSize: 1 << 16}, (request, response) => {
    received = request.headers.authorization;
    response.writeHead(401, {connection: 'close'}).end();
  });
  let received;
  await new Promise(resolve => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close());
  const gateways = [`http://127.0.0.1:${server.address().port}`];
  const expand = column => unescape(column.replace('*', 'x'.repeat(16384)));
  for (const row of fs.readFileSync(TEST_TOKEN_FILES, 'utf8').match(/^[^#\n].*/gm)) {
    const [description, contents, outcome, expected] = row.split('|').map(expand);
    const open = () => withFiles({gateways, bearerTokenFile: write('tabled', Buffer.from(contents, 'latin1'))});
    if (outcome === 'token') {
      await assert.rejects(open().leader('a'), {httpStatus: 401}, description);
      assert.equal(received, `Bearer ${expected}`, description);
    } else {
      assert.throws(open, ({message}) => RegExp(`tabled.*${expected}`).test(message) && !/secret/.test(message),
        description);
    }
  }
});

test('the table of plaintext URLs', t => {
  t.after(() => delete process.env.LOCKD_ALLOW_PLAINTEXT);
  const isRefusal = ({message}) => /LOCKD_ALLOW_PLAINTEXT/.test(message) && !/secret/.test(message);
  for (const row of fs.readFileSync(process.env.TEST_PLAINTEXT_URLS, 'utf8').match(/^[^#\n].*/gm)) {
    const [outcome, ...gateways] = row.split(' ');
    process.env.LOCKD_ALLOW_PLAINTEXT = '0';
    for (const token of [{bearerToken: 'secret'}, {bearerTokenFile: write('plaintext', 'secret')}]) {
      if (outcome === 'accepted') withFiles({gateways, ...token});
      else assert.throws(() => withFiles({gateways, ...token}), isRefusal, row);
    }
    withFiles({gateways});
    connect({gateways, allowPlaintext: true});
    process.env.LOCKD_ALLOW_PLAINTEXT = '1';
    connect({gateways});
  }
});

test('new acquires share no batch with releases that use the previous token', async t => {
  const {mock} = t.mock.method(http, 'request');
  const warnings = [];
  const onError = ({message}) => /previous token/.test(message) && warnings.push(message);
  const client = withFiles({bearerTokenFile: write('rotated', LOCKD_BEARER_TOKEN), onError});
  const acquireAll = prefix => Array.from({length: 100}, (_, i) => client.acquire(`${prefix}/${i}`, {ttlMs: DAY_MS}));
  const leases = await Promise.all(acquireAll('previous'));
  write('rotated', 'unknown');
  await eventually(() => leases[0].setValue('').then(() => warnings.length > 0));
  mock.resetCalls();
  const releases = leases.map(lease => lease.release());
  for (const {reason} of await Promise.allSettled(acquireAll('new'))) assert.equal(reason?.httpStatus, 401);
  await Promise.all(releases);
  assert(mock.calls.some(({arguments: [{path, headers}]}) =>
    path === '/v1/lease/batch' && headers.Authorization.endsWith(LOCKD_BEARER_TOKEN)));
  assert.equal(warnings.length, 1);
});
