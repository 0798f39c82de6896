// SPDX-License-Identifier: Apache-2.0
// index.d.ts documents the public interface.
'use strict';
const {Client} = require('./lib/client');
const {LockdError} = require('./lib/error');

module.exports = {Client, LockdError};
