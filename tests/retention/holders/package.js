// SPDX-License-Identifier: Apache-2.0
// package.js PACKAGE: holders that use the Node.js package in this directory; see ../ways.bash.
'use strict';
const readline = require('node:readline');
const {Client} = require(process.argv[2]);

const endings = [];

async function hold(name, urls) {
  const client = new Client({
    gateways: urls.split(','), bearerToken: process.env.LOCKD_BEARER_TOKEN, caFile: process.env.GATEWAY_CA_FILE,
  });
  try {
    await client.withLock(name, {}, ({signal}) => new Promise((resolve) => {
      console.log(`held ${name}`);
      endings.push(resolve);
      signal.addEventListener('abort', () => {
        console.log(`stopped ${name}`);
        resolve();
      });
    }));
  } finally {
    await client.close();
  }
}

readline.createInterface({input: process.stdin}).on('line', (line) => {
  if (line) hold(...line.split(' ')).catch((error) => console.error(line, error.message));
  else endings.splice(0).forEach((end) => end());
});
