// A durable store on Node.js, with a file for each key. `GET /KEY` reads and `PUT /KEY` writes.
'use strict';

const { existsSync } = require('node:fs');
const fs = require('node:fs/promises');
const http = require('node:http');
const { text } = require('node:stream/consumers');

/** @param {string} path */
async function sync(path) {
  const file = await fs.open(path);
  await file.sync();
  await file.close();
}

/**
 * @param {string} path
 * @param {string} value
 */
async function write(path, value) {
  await fs.writeFile('next', value);
  await sync('next');
  await fs.rename('next', path);
  await sync('.');
}

/**
 * @param {http.IncomingMessage} request
 * @param {string} body
 * @param {http.ServerResponse} response
 */
async function answer(request, body, response) {
  const path = `${encodeURIComponent(request.url ?? '')}.value`;
  if (request.method === 'PUT') {
    await write(path, body);
    response.end();
  } else if (existsSync(path)) {
    response.end(await fs.readFile(path));
  } else {
    response.writeHead(404).end();
  }
}

// Requests take turns, so that no read sees a value before it is durable. The queue begins with a sync, because the
// process before may have been killed just after a rename. An error of the disk ends the process.
let queue = sync('.');

const server = http.createServer((request, response) => {
  text(request).then(
    (body) => {
      queue = queue.then(() => answer(request, body, response));
    },
    () => response.destroy(),
  );
});
server.listen(7000);
