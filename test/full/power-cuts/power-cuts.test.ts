// Power cuts that lose all unsynced data, while a client writes. `npm run test:faults -- --of power`
// runs every combination of a moment and the nodes, in random order.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { disarm } from '../../e2e/fault-injection.ts';
import { missingRows, rowsInSnapshots } from '../../e2e/fleet.ts';
import { waitUntilIdle } from '../../e2e/moves.ts';
import { eventually, must, NODES, type NodeName, runOn } from '../../e2e/support.ts';
import { seededRandom } from '../../support/gossip-simulation.ts';
import { APP, COORDINATOR, deployApp, type Placement, type PowerCutApp } from './app.ts';
import { MOMENTS, type Reached } from './moments.ts';

const VICTIMS = {
  'the master': ({ master }) => [master],
  'the replica': ({ replica }) => [replica],
  'the master and the replica': ({ master, replica }) => [master, replica],
  'all nodes': () => [...NODES],
} satisfies Record<string, (placement: Placement) => NodeName[]>;
type Case = [victims: keyof typeof VICTIMS, moment: string];

const RELEASE_CASES: Case[] = [
  ['the replica', 'while the replica receives a snapshot'],
  ['the replica', 'while the replica receives an image'],
  ['the master and the replica', 'right after a deploy'],
  ['all nodes', 'right after a first upload'],
  ['all nodes', 'in a move, after adopt@replica'],
  ['the master', 'in a restore, after restore@master'],
];

/** Returns all combinations in the seed's order, as often as the number of rounds requires. */
function randomCases(): Case[] {
  const { COVEY_SEED, COVEY_ROUNDS, COVEY_STRIKES = '' } = process.env;
  const random = seededRandom(Number(COVEY_SEED));
  const all = Object.keys(MOMENTS)
    .flatMap((moment) => Object.keys(VICTIMS).map((victims) => [victims, moment] as Case))
    .filter((each) => COVEY_STRIKES.split(',').some((words) => each.join(' ').includes(words)))
    .map((each) => ({ each, rank: random() }))
    .sort((one, other) => one.rank - other.rank);
  if (all.length === 0) throw new Error(`--strikes: expected words of ${Object.keys(MOMENTS).join('; ')}`);
  return Array.from({ length: Number(COVEY_ROUNDS) }, (_, round) => all[round % all.length]?.each as Case);
}

it('a power cut discards unsynced files of the store, the peer and Consul, and keeps synced ones', async () => {
  const directories = ['/var/lib/buttervolume', '/var/lib/covey', '/var/lib/docker/volumes/covey_consul'];
  const inEach = (command: string) =>
    must('node3', 'sh', '-c', `for each; do cd "$each"; ${command}; done`, 'sh', ...directories);
  await inEach('echo kept > synced; sync synced .');
  await inEach('echo lost > unsynced');
  await lab.kill('node3');
  await lab.start('node3');
  const contents = await inEach('cat synced; [ ! -e unsynced ] || cat unsynced; rm -f synced unsynced');
  await waitUntilIdle([]);
  expect(contents).toBe('kept\n'.repeat(directories.length));
});

it.each([
  ['empty', 0],
  ['truncated', 100],
])("a node returns with Consul's keyrings empty and Caddy's configuration %s", async (_, bytes) => {
  const volume = (name: string) => `/var/lib/docker/volumes/covey_${name}/_data`;
  await must('node3', 'docker', 'kill', 'covey-consul', 'covey-caddy');
  await must('node3', 'truncate', '--size', '0', `${volume('consul')}/serf/local.keyring`);
  await must('node3', 'truncate', '--size', `${bytes}`, `${volume('caddy-config')}/caddy/autosave.json`);
  await must('node3', 'docker', 'start', 'covey-consul', 'covey-caddy');
  await waitUntilIdle([]);
  await expect
    .poll(() => runOn('node3', ['covey', 'debug', 'health']), { timeout: 60_000 })
    .toMatchObject({ exitCode: 0 });
});

describe('nothing that was replicated is lost, and no operator is needed', () => {
  let app: PowerCutApp;
  beforeAll(async () => {
    app = await deployApp();
    await app.waitForWrite();
    await app.waitForReplication(await app.placement());
    await waitUntilProtected();
  });
  afterAll(() => app.remove());

  /** Waits until the app would fail over again, and `covey status` has no problem. */
  async function waitUntilProtected(): Promise<void> {
    await eventually(
      async () => {
        const { problems, risks } = JSON.parse((await app.laptop.attempt(APP, ['status', '--json'])).stdout);
        return { problems, risk: risks.find((risk: { app: string }) => risk.app === APP) };
      },
      ({ problems, risk }) => problems.length === 0 && risk.failover === 'automatic',
      180_000,
      1_000,
    );
  }

  /** A finished restore must stay in effect. The rows that any restore removes must be in a snapshot. */
  async function expectRestored({ restore, running }: Reached, rows: string[]): Promise<void> {
    const { kept = [], removed = [] } = restore ?? {};
    expect(missingRows(kept, rows.join('\n'))).toEqual([]);
    if (running === undefined) expect(missingRows(removed, rows.join('\n'))).toEqual(removed);
    expect(missingRows(removed, `${rows.join('\n')}\n${await rowsInSnapshots(APP, NODES)}`)).toEqual([]);
  }

  const cases = process.env.COVEY_FAULTS_OF === 'power' ? randomCases() : RELEASE_CASES;
  it.each(cases)('if the power of %s is cut %s', async (victims, moment) => {
    await app.waitForWrite();
    const before = await app.placement();
    const snapshot = await app.newestSnapshotOn(before.replica);
    const replicated = await app.rowsIn(before.replica, snapshot);
    const reached = await MOMENTS[moment]?.(app, before);
    if (reached === undefined) throw new Error(`There is no moment "${moment}".`);
    const placement = reached.placement ?? before;
    if (!reached.restore)
      replicated.push(
        ...(await app.rowsIn(placement.replica, await app.newestSnapshotOn(placement.replica))),
      );

    const nodes = VICTIMS[victims](placement);
    await Promise.all(nodes.map((node) => lab.kill(node)));
    await Promise.all(
      NODES.map(async (node) => {
        if (nodes.includes(node)) await lab.start(node);
        else await runOn(node, ['pkill', '-CONT', '--full', '^btrfs .*receive|dist/peer.js']);
        if (node === COORDINATOR) await disarm(node);
      }),
    );
    await reached.running;
    await waitUntilIdle([{ name: APP }]);
    await waitUntilProtected();

    const rows = await app.rows();
    expect(missingRows(replicated, rows.join('\n'))).toEqual([]);
    if (reached.restore) await expectRestored(reached, rows);
    const { master, replica } = await app.placement();
    const newest = await app.waitForReplication({ master, replica });
    expect(await app.checksumsOf(replica, newest)).toBe(await app.checksumsOf(master, newest));
    await reached.check?.();
    if (reached.hasNewImage) await app.laptop.covey(APP, 'move', APP, '--to', replica, '--wait');
  });
});
