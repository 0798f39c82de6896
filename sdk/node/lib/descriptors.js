// SPDX-License-Identifier: Apache-2.0
'use strict';
const {readFileSync} = require('node:fs');

const ASSUMED_LIMIT = 10240; // as on macOS

function readLimit() {
  try {
    return Number(/Max open files +(\d+)/.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1] ?? ASSUMED_LIMIT);
  } catch {
    return ASSUMED_LIMIT;
  }
}

const LIMIT = readLimit();
// These shares are small, because connections stay open at each gateway that was used, and a window admits several
// times its size while requests are overdue.
const LONG_POLLS_MAX = Math.floor(LIMIT / 8);
const WINDOW_SIZE = Math.min(Math.ceil(LIMIT / 32), 32);

exports.LONG_POLLS_MAX = LONG_POLLS_MAX;
exports.WINDOW_SIZE = WINDOW_SIZE;
