// An app with durable writes that saves next to its code.
import { beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { images } from '../../../lab/settings.ts';
import { eventually, requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'till';
const HOST = 'till.covey.test';
const { covey, attempt, write } = useProject(APP);

/** Stores the path of each POST request, by a rename over db.json and in a log. */
const SERVER = `
const fs = require('node:fs');
require('node:http').createServer(({ method, url }, response) => {
  if (method === 'POST') {
    fs.writeFileSync('/app/next', JSON.stringify([url]));
    fs.renameSync('/app/next', '/app/db.json');
    fs.appendFileSync('/app/audit.log', url + '\\n');
  }
  response.end('ok');
}).listen(8000);`;

beforeAll(async () => {
  await lab.copyImageToMachines(images.node);
  const web = { image: images.node, command: ['node', '/app/server.cjs'], init: true, volumes: ['.:/app'] };
  await write({
    'compose.yaml': JSON.stringify({ services: { web } }),
    'server.cjs': SERVER,
    'db.json': '[]',
  });
  await covey('up', '--domain', `${HOST}=web:8000`, '--durable', ...ON_NODES);
  await eventually(
    async () => JSON.parse((await attempt('status', '--json')).stdout).risks as Record<string, string>[],
    (risks) => risks.some(({ app, durability }) => app === APP && durability === 'active'),
    120_000,
  );
});

it.for(['db.json', 'audit.log'])('the replica has each write to %s when it is confirmed', async (file) => {
  const ca = await rootCertificate('node3');
  const search = `grep -rqF --include="$0" "$1" /var/lib/buttervolume/snapshots/${APP}_*`;
  const missing: string[] = [];
  for (let round = 0; round < 5; round++) {
    const path = `/sale-${crypto.randomUUID()}`;
    expect(await requestVia('node3', { host: HOST, path, ca, form: {} })).toMatchObject({ status: 200 });
    if ((await runOn('node2', ['sh', '-c', search, file, path])).exitCode !== 0) missing.push(path);
  }
  expect(missing).toEqual([]);
});
