// An SQLite database that is mounted as a single file, with a transaction that is larger than its cache.
import { beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { images } from '../../../lab/settings.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'prices';
const ROWS = 30_000;
const { covey, write } = useProject(APP);

/** Runs the SQL in the path of each request. */
const SERVER = `
const db = new (require('node:sqlite').DatabaseSync)('/app.sqlite');
require('node:http').createServer(({ url }, response) => {
  response.end(JSON.stringify(db.prepare(decodeURIComponent(url.slice(1)) || 'select 1').get() ?? {}));
}).listen(8000);`;

async function query(sql: string): Promise<object> {
  const script = `fetch('http://127.0.0.1:8000/' + encodeURIComponent(process.argv[1])).then((each) => each.text()).then(console.log)`;
  return JSON.parse(await covey('exec', APP, 'web', '--', 'node', '-e', script, sql));
}

beforeAll(async () => {
  await lab.copyImageToMachines(images.node);
  const web = {
    image: images.node,
    command: ['node', '/server.cjs'],
    init: true,
    volumes: ['./server.cjs:/server.cjs:ro', './app.sqlite:/app.sqlite'],
  };
  await write({
    'compose.yaml': JSON.stringify({ services: { web } }),
    'server.cjs': SERVER,
    'app.sqlite': '',
  });
  await covey('up', '--domain', 'prices.covey.test=web:8000', ...ON_NODES);
  await query(`create table accounts as select 0 as price, hex(randomblob(100)) as note from (
    with recursive ids(id) as (select 1 union all select id + 1 from ids limit ${ROWS}) select id from ids)`);
});

it.for(['delete', 'truncate', 'persist', 'wal'])(
  'a snapshot has every committed row and none of an open transaction in the journal mode %s',
  async (mode) => {
    await query(`pragma journal_mode = ${mode}`);
    await query('update accounts set price = 100');
    await query('begin');
    await query('update accounts set price = 200');
    const [snapshot = ''] = /prices_\S+@[\d:.T-]+/.exec(await covey('snapshot', 'create', APP)) ?? [];
    await query('commit');
    expect(await query('select min(price) as price from accounts')).toEqual({ price: 200 });
    await covey('snapshot', 'restore', APP, '--snapshot', snapshot, '--yes', '--wait');
    expect(await query('select count(*) as count from accounts where price = 100')).toEqual({ count: ROWS });
    expect(await query('pragma integrity_check')).toEqual({ integrity_check: 'ok' });
  },
);
