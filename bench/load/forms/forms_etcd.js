// SPDX-License-Identifier: Apache-2.0
// forms_etcd.js ENDPOINT: the generator of the workload `forms` for npm's etcd3, which NODE_PATH must contain.
'use strict';
const fs = require('node:fs');
const {Etcd3} = require('etcd3');
const {serve} = require('./sampling');

const read = (kind) => fs.readFileSync(process.env[`ETCDCTL_${kind}`]);
const credentials = process.env.ETCDCTL_CERT &&
  {rootCertificate: read('CACERT'), certChain: read('CERT'), privateKey: read('KEY')};
// gRPC would pass the endpoint's IP address as the TLS server name, which Node.js rejects.
const grpcOptions = credentials && {'grpc.ssl_target_name_override': 'localhost'};
const client = new Etcd3({hosts: process.argv[2], credentials, grpcOptions});
serve((name) => client.lock(name).do(() => undefined)).then(() => client.close());
