// A project with a web service, its store, a migration and a worker. Every service runs one script.

/**
 * The store appends each entry to a file before it confirms it. A web release with `BROKEN` writes an
 * entry and exits, and a migration with `MIGRATION=fails` does the same after a while.
 */
const SCRIPT = `
const { appendFileSync, existsSync, readFileSync } = require('node:fs');
const { createServer } = require('node:http');
const { BROKEN, TITLE, MIGRATION } = process.env;
const store = (path, method = 'GET') => fetch('http://store:9000' + path, { method }).then((reply) => reply.text());
const fail = async (entry) => {
  await store('/' + entry, 'POST');
  console.error('cannot start: ' + entry);
  process.exit(3);
};
const roles = {
  store: () => createServer((request, response) => {
    if (request.method === 'POST') appendFileSync('/data/entries', request.url.slice(1) + '\\n');
    if (request.url === '/config') return response.end(readFileSync('/config/store.conf'));
    response.end(existsSync('/data/entries') ? readFileSync('/data/entries') : '');
  }).listen(9000),
  web: () => BROKEN ? fail('from-broken-web') : createServer(async (request, response) => {
    const body = request.url === '/' ? TITLE : await store(request.url, request.method).catch(() => undefined);
    response.writeHead(body === undefined ? 500 : 200).end(body);
  }).listen(8080),
  migrate: () => MIGRATION === 'fails' && setTimeout(fail, 2_500, 'from-broken-migration'),
  worker: () => BROKEN ? fail('from-broken-worker') : setInterval(() => undefined, 60_000),
};
process.on('SIGTERM', () => process.exit(0));
roles[process.argv[2]]();
`;

export const SHOP_COMPOSE = `
x-common: &common
  image: node:26-trixie-slim
  restart: unless-stopped
services:
  store:
    <<: *common
    command: node /shop.js store
    volumes: [data:/data, ./shop.js:/shop.js:ro, ./config:/config]
    healthcheck: {test: "bash -c ': > /dev/tcp/127.0.0.1/9000'"}
  migrate:
    <<: *common
    restart: "no"
    command: node /shop.js migrate
    volumes: [./shop.js:/shop.js:ro]
    environment: {MIGRATION: "\${MIGRATION:-1}"}
    depends_on: {store: {condition: service_healthy}}
  web:
    <<: *common
    command: node /shop.js web
    volumes: [./shop.js:/shop.js:ro]
    environment: {TITLE: "\${TITLE:-first}", BROKEN: "\${BROKEN_WEB:-}"}
    ports: ["18480:8080"]
    depends_on: {migrate: {condition: service_completed_successfully}, store: {condition: service_healthy}}
  worker:
    <<: *common
    command: node /shop.js worker
    volumes: [./shop.js:/shop.js:ro]
    environment: {QUEUE: "\${QUEUE:-mail}", BROKEN: "\${BROKEN_WORKER:-}"}
volumes:
  data:
`;

export const SHOP_FILES = { 'compose.yaml': SHOP_COMPOSE, 'shop.js': SCRIPT, 'config/store.conf': 'one' };
