// SPDX-License-Identifier: Apache-2.0
// Adapts the theme's search, which runs in a worker.
/* global __index, __worker */
'use strict';

// A page that is opened as a file can load scripts, but can neither fetch the index nor start a worker from a file.
// Such a page has loaded both from search/search_index.js, where newer versions of the theme also look.
const isFile = location.protocol === 'file:';
if (isFile) window.__search = {index: Promise.resolve(__index)};

// Users paste flags and error messages, whose hyphens and colons lunr would read as operators. A hyphen inside a word
// stays, as it does in the index. The theme puts a plus sign before each word of a quoted phrase.
function literalQuery(text) {
  return (text.match(/(?:(?<!\S)\+)?\w+(?:-\w+)*/g) ?? []).join(' ');
}

window.Worker = class extends Worker {
  constructor(url) {
    super(isFile ? URL.createObjectURL(new Blob([__worker], {type: 'text/javascript'})) : url);
  }

  postMessage(message) {
    super.postMessage(typeof message.data === 'string' ? {...message, data: literalQuery(message.data)} : message);
  }
};
