// SPDX-License-Identifier: Apache-2.0
// index.d.ts documents the public interface.
/* eslint-env node */
'use strict';
const {Client} = require('./lib/client');
const {LockdError} = require('./lib/error');

module.exports = {Client, LockdError};
