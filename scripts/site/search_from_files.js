// SPDX-License-Identifier: Apache-2.0
// A page that is opened as a file can load scripts, but can neither fetch the search index nor start a worker from a
// file. build_site.py therefore writes both into a script, and puts this one after them.
/* eslint-env browser */
/* global __index, __worker */
'use strict';

window.__search = {index: Promise.resolve(__index)};
window.Worker = class extends Worker {
  constructor() {
    super(URL.createObjectURL(new Blob([__worker], {type: 'text/javascript'})));
  }
};
