// SPDX-License-Identifier: Apache-2.0
// A gateway whose answers the test chooses.
'use strict';
const {once} = require('node:events');
const http = require('node:http');
const {text} = require('node:stream/consumers');

const GRANTED = {held: true, token: '1', ttl_ms: 3600000, lease_ms: 3600000};
const RENEW_SOON = {...GRANTED, ttl_ms: 50};
const RECALLED = {...GRANTED, recalled: true};
const MALFORMED = {};

/** Returns the URL. `answer` receives the action and the lock's name. Each request needs a new connection. */
async function startGateway(t, answer, errorStatus = 409) {
  const server = http.createServer(async (request, response) => {
    const {name, leases} = await text(request).then(JSON.parse).catch(() => ({}));
    // The result 0 makes the client renew each lease of a list alone.
    const body = leases ? {leases_ms: leases.map(() => 0)} : await answer(request.url.split('/').pop(), name);
    response.writeHead(body.error ? errorStatus : 200, {Connection: 'close'}).end(JSON.stringify(body));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void server.close());
  return `http://127.0.0.1:${server.address().port}`;
}

module.exports = {GRANTED, MALFORMED, RECALLED, RENEW_SOON, startGateway};
