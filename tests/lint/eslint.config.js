// SPDX-License-Identifier: Apache-2.0
// The rules of `scripts.sh ROOT eslint`. The patterns are relative to ROOT.
'use strict';
const js = require('@eslint/js');
const globals = require('globals');

const BROWSER_FILES = ['gateways/**/*.js', 'scripts/site/**/*.js'];

module.exports = [
  js.configs.recommended,
  {rules: {'eqeqeq': 'error', 'no-eval': 'error', 'no-implied-eval': 'error', 'no-var': 'error', 'prefer-const': 'error'}},
  {files: BROWSER_FILES, languageOptions: {globals: globals.browser}},
  {ignores: BROWSER_FILES, languageOptions: {globals: globals.node, sourceType: 'commonjs'}},
];
