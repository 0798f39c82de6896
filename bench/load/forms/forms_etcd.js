// SPDX-License-Identifier: Apache-2.0
// forms_etcd.js ENDPOINT: the generator of the workload `forms` for npm's etcd3, which NODE_PATH must contain.
/* eslint-env node */
'use strict';
const {Etcd3} = require('etcd3');
const {serve} = require('./sampling');

const client = new Etcd3({hosts: process.argv[2]});
serve((name) => client.lock(name).do(() => undefined)).then(() => client.close());
