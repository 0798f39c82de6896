// SPDX-License-Identifier: Apache-2.0
'use strict';
const {hostname} = require('node:os');
const {basename, isAbsolute} = require('node:path');

function host() {
  try {
    return hostname().replace(/[^\w.-]|^$/g, '_').slice(0, 64);
  } catch {
    return '_'; // a sandbox hides the name
  }
}

// Without a script, as with `node -e`, the first argument is the user's data.
const script = isAbsolute(process.argv[1] ?? '') ? basename(process.argv[1]) : 'node';
const program = [...script.replace(/\p{C}/gu, '_')].slice(0, 40).join('');

// This is the form by which `lockctl why` recognizes a process. It fits the limit of 256 bytes.
exports.DEFAULT_LABEL = `${program} (pid ${process.pid} on ${host()})`;
