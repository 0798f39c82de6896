// SPDX-License-Identifier: Apache-2.0
// Reads and checks the files of a bearer token, CAs and a client certificate.
'use strict';
const {X509Certificate, createPrivateKey} = require('node:crypto');
const {once} = require('node:events');
const fs = require('node:fs');
const {resolve} = require('node:path');
const {createSecureContext} = require('node:tls');
const {Worker} = require('node:worker_threads');
const {onTimeout} = require('./clock');
const {because} = require('./error');

const FILE_BYTES_MAX = 4 << 20;
const POOL_WAIT_MS = 500; // the program can occupy all of libuv's threads, so a worker then reads the files too
const READER = `const fs = require('node:fs'), {parentPort, workerData: paths} = require('node:worker_threads');
  if (paths.map(path => fs.statSync(path)).every(stats => stats.isFile() && stats.size <= ${FILE_BYTES_MAX}))
    parentPort.postMessage(paths.map(path => fs.readFileSync(path)));`;

/**
 * What an attempt presents and trusts. A change creates a new object.
 * @typedef {object} Credentials
 * @property {string} [bearerToken]
 * @property {number} [tokenNumber] counts the tokens that the file has held
 * @property {import('../index').TlsOptions} [tls]
 * @property {import('node:tls').SecureContext} [secureContext] made from `tls`
 * @property {number} [migrationEnd] set while an attempt may get a connection with earlier TLS files
 */

/** @typedef {(texts: string[], previous: Credentials) => Credentials} Parser */

/** The file of the token, that of the CAs, or those of the certificate and its key. */
class Source {
  #loaded = ''; // the last good contents
  failingSince = Infinity;
  isReported = false;

  /**
   * @param {string} option
   * @param {string[]} paths
   * @param {Parser} parse
   */
  constructor(option, paths, parse) {
    this.paths = paths.map(path => resolve(path)); // the program may change its directory
    this.failure = `cannot use ${option} (${this.paths.join(', ')})`;
    this.parse = parse;
  }

  /** @param {Credentials} previous */
  loadSync(previous) {
    try {
      for (const path of this.paths) checkFile(fs.statSync(path));
      return this.apply(this.paths.map(path => fs.readFileSync(path)), previous);
    } catch (error) {
      throw this.explain(error);
    }
  }

  /** @param {Credentials} previous */
  async load(previous) {
    try {
      return this.apply(await readFiles(this.paths), previous);
    } catch (error) {
      throw this.explain(error);
    }
  }

  /**
   * Returns `previous` unless the contents have changed.
   * @param {Buffer[]} files
   * @param {Credentials} previous
   */
  apply(files, previous) {
    const texts = files.map(decode);
    const contents = texts.join('\0');
    const next = contents === this.#loaded ? previous : this.parse(texts, previous);
    this.#loaded = contents;
    return next;
  }

  /** @param {any} cause */
  explain(cause) {
    if (cause.syscall) cause.message += '; check the path and its permissions';
    return because('REFUSED', this.failure, cause);
  }
}

/** @param {import('../index').ClientOptions} options */
function sourcesOf({bearerToken, bearerTokenFile, caFile, certFile, keyFile, tls, agent}) {
  if (bearerTokenFile && bearerToken) throw new TypeError('bearerTokenFile excludes bearerToken; set only one');
  if (caFile && tls?.ca) throw new TypeError('caFile excludes tls.ca; set only one');
  if (!certFile !== !keyFile) throw new TypeError('certFile and keyFile need each other; set both');
  if (certFile && (tls?.cert || tls?.key || tls?.pfx))
    throw new TypeError('certFile excludes a client certificate in tls; set only one');
  if (agent && (caFile || certFile))
    throw new TypeError('caFile and certFile do not apply to an agent; pass the TLS options to the agent instead');
  const sources = [];
  if (bearerTokenFile) sources.push(new Source('bearerTokenFile', [bearerTokenFile], parseToken));
  if (caFile) sources.push(new Source('caFile', [caFile], parseCas));
  if (certFile && keyFile) sources.push(new Source('certFile and keyFile', [certFile, keyFile], parsePair));
  return sources;
}

/**
 * Only the read in libuv's pool reports a failure.
 * @param {string[]} paths
 * @returns {Promise<Buffer[]>}
 */
function readFiles(paths) {
  return new Promise((resolve, reject) => {
    const readInWorker = async () => {
      const [files] = await once(new Worker(READER, {eval: true, workerData: paths, env: {}, execArgv: []}), 'message');
      resolve(files.map(Buffer.from));
    };
    const cancel = onTimeout(POOL_WAIT_MS, () => readInWorker().catch(() => {}), {ref: false});
    Promise.all(paths.map(path => fs.promises.stat(path).then(checkFile).then(() => fs.promises.readFile(path))))
      .then(resolve, reject).finally(cancel);
  });
}

/**
 * A pipe could block a thread of libuv's pool, and Node.js cannot exit until that thread returns.
 * @param {fs.Stats} stats
 */
function checkFile(stats) {
  if (!stats.isFile() || stats.size > FILE_BYTES_MAX)
    throw new Error('it is not a regular file of at most 4 MiB; check the path');
}

/** @param {Buffer} bytes */
function decode(bytes) {
  if (bytes.includes(0)) throw new Error('the file contains a NUL byte; expected UTF-8 text');
  const text = bytes.toString().replaceAll('\ufeff', '').replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, '');
  if (!text) throw new Error('the file is empty; check the program that writes it');
  return text;
}

/** @type {Parser} */
function parseToken([bearerToken], previous) {
  if (!/^[!-~]{1,16384}$/.test(bearerToken))
    throw new Error('expected UTF-8 text with one token of at most 16 KiB, ' +
      'in printable ASCII and without the word Bearer');
  return {...previous, bearerToken, tokenNumber: (previous.tokenNumber ?? 0) + 1};
}

/** @type {Parser} */
function parseCas([ca], previous) {
  parseCertificates(ca);
  return withTls(previous, {ca});
}

/** @type {Parser} */
function parsePair([cert, key], previous) {
  const [certificate] = parseCertificates(cert);
  let privateKey;
  try {
    privateKey = createPrivateKey({key, passphrase: previous.tls?.passphrase});
  } catch (cause) {
    throw new Error('the key is incomplete, encrypted or in another format; supply it as PEM, with any tls.passphrase',
      {cause});
  }
  if (!certificate.checkPrivateKey(privateKey))
    throw new Error('the key does not match the certificate; supply the files of one pair');
  return withTls(previous, {cert, key});
}

/**
 * Rejects a truncated or invalid bundle, which createSecureContext() would accept.
 * @param {string} text
 */
function parseCertificates(text) {
  const blocks = text.match(/-----BEGIN(?![A-Z0-9 ]*(KEY|PARAMETERS|CRL)-)[^]*?(?=-----BEGIN|$)/g) ?? [''];
  try {
    if (/.-----BEGIN/.test(text)) throw new Error('a block does not begin a line');
    return blocks.map(block => new X509Certificate(block));
  } catch (cause) {
    throw new Error('the certificates are incomplete or in another format; supply them as PEM', {cause});
  }
}

/**
 * @param {Credentials} previous
 * @param {import('../index').TlsOptions} change
 * @returns {Credentials}
 */
function withTls(previous, change) {
  const tls = previous.tls ? {...previous.tls, ...change} : change;
  const secureContext = createSecureContext(/** @type {import('node:tls').SecureContextOptions} */ (tls));
  return {...previous, tls, secureContext};
}

exports.sourcesOf = sourcesOf;
exports.withTls = withTls;
