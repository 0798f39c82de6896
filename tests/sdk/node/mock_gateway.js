// SPDX-License-Identifier: Apache-2.0
/* eslint-env node */
'use strict';
const assert = require('node:assert/strict');
const {once} = require('node:events');
const http = require('node:http');
const {setTimeout: sleep} = require('node:timers/promises');

const MAX_TOKEN = '18446744073709551615';

async function eventually(condition) {
  for (const end = Date.now() + 60000; !await condition(); await sleep(10))
    assert(Date.now() < end, `waited in vain for ${condition}`);
}

const aborted = signal => signal.aborted || once(signal, 'abort');

// Starts a gateway that grants, renews and releases, unless it has a handler for the last element of the path. A handler
// that does not respond imitates a frozen gateway.
async function startMock(t, handlers = {}) {
  const received = {acquire: [], renew: [], release: [], observe: []};
  const server = http.createServer((request, response) => {
    const chunks = [];
    request.on('data', chunk => chunks.push(chunk)).on('end', () => {
      const url = new URL(request.url, 'http://127.0.0.1');
      const action = url.pathname.split('/').pop();
      const body = chunks.length > 0 ? JSON.parse(Buffer.concat(chunks)) : Object.fromEntries(url.searchParams);
      const reply = (status, document) => response.writeHead(status).end(JSON.stringify(document));
      const exchange = {
        body, response, reply,
        number: received[action].push(body),
        grant: changes =>
          reply(200, {held: true, token: MAX_TOKEN, lease_ms: 60000, ttl_ms: 60000, ttl_version: 1, ...changes}),
        fail: (httpStatus, status) => reply(httpStatus, {error: {status, field: null, message: 'mock failure'}}),
        drop: () => response.destroy(),
      };
      (handlers[action] ?? (x => x.grant()))(exchange);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  const awaitRelease = (key, value) => eventually(() => received.release.some(body => body[key] === value));
  return {url: `http://127.0.0.1:${server.address().port}`, received, awaitRelease};
}

module.exports = {MAX_TOKEN, aborted, eventually, startMock};
