// Each released version writes its data in a new lab, and its peers die during a move. This version
// then opens everything that they have left. The tests of a version run in order.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { RELEASES, removeMachines, upAtRelease, upgradeNodes } from '../../../lab/releases.ts';
import { JOURNAL_PREFIX } from '../../../src/app/keys.ts';
import { readLog } from '../../e2e/container-log.ts';
import { arm } from '../../e2e/fault-injection.ts';
import { expectAt, postNote } from '../../e2e/placement.ts';
import { covey, must, NODES, type PublishedApp, publish, record } from '../../e2e/support.ts';
import { deployWithOldCli, expectPage, gitApp, WAIT } from './git-app.ts';
import { linkedApp } from './linked-app.ts';
import { mountedApp } from './mounted-app.ts';
import { uploadedApp } from './uploaded-app.ts';

const LAB_OPTIONS = { log: (line: string) => process.stderr.write(`lab: ${line}\n`) };
const SETUP_TIMEOUT_MS = 20 * 60_000;
const MOVED_HOST = 'moved.lab';

/** Each release has a format of its own, as listed in docs/design/formats.md. */
const FORMATS = Object.entries(RELEASES).map(([version, commit], index) => ({
  format: index + 1,
  version,
  commit,
}));

/** Returns the IDs and start times of the apps' containers on node3. */
const appContainers = () =>
  must(
    'node3',
    'sh',
    '-ec',
    `docker inspect --format '{{.Name}} {{.Id}} {{.State.StartedAt}}' $(docker ps --quiet) | grep -v ^/covey- | sort`,
  );

/** The upgrade stores the identity of a link's target, which `linkedApp` checks. */
function withoutLinkMigration(stored: Awaited<ReturnType<typeof record>>): object | undefined {
  return stored?.links ? { ...stored, links: undefined, revision: undefined } : stored;
}

const hasJournal = async ({ name }: PublishedApp) =>
  (await must('node1', 'consul', 'kv', 'get', '-keys', JOURNAL_PREFIX)).includes(name);

/** Moves an app from node1 to node2, and kills all peers once it has started there. */
async function interruptMove(app: PublishedApp): Promise<void> {
  const point = await arm('node3', 'end:start@node2', 'wait');
  const moving = covey('node3', 'deploy', app.http, 'master', '--master', 'node2', '--slave', 'node1');
  await point.reached(moving);
  // The coordinator dies last, so that no peer of the old version undoes the move.
  for (const node of NODES) await must(node, 'docker', 'kill', 'covey-peer');
  await moving;
  await point.release();
  expect(await hasJournal(app)).toBe(true);
}

afterAll(async () => {
  await removeMachines(LAB_OPTIONS);
  await lab.up(NODES.length, LAB_OPTIONS);
}, SETUP_TIMEOUT_MS);

describe.each(FORMATS)('format $format, written by version $version', ({ format, commit }) => {
  const cleanup = new AsyncDisposableStack();
  const apps = [
    gitApp(format, cleanup),
    ...(format >= 3 ? [uploadedApp(format)] : []),
    ...(format >= 5 ? [linkedApp, mountedApp] : []),
  ];
  let moved: PublishedApp;
  let containersBefore: string;
  let recordsBefore: unknown[];
  const records = () => Promise.all(apps.map(async ({ name }) => withoutLinkMigration(await record(name()))));

  beforeAll(async () => {
    await upAtRelease(commit, NODES.length, LAB_OPTIONS);
    for (const app of apps) await app.write();
    moved = await publish('moved');
    await deployWithOldCli(moved, '--master', 'node1', '--slave', 'node2');
    await postNote('node1', MOVED_HOST, 'before');
    containersBefore = await appContainers();
    recordsBefore = await records();
    await interruptMove(moved);
    await upgradeNodes(NODES, LAB_OPTIONS);
  }, SETUP_TIMEOUT_MS);
  afterAll(() => cleanup.disposeAsync());

  it('the interrupted move is undone from its journal', async () => {
    await expect.poll(() => hasJournal(moved), WAIT).toBe(false);
    await expectPage(MOVED_HOST, '/notes', 'text=before\n');
    await expectAt(moved, MOVED_HOST, { master: 'node1', slave: 'node2', notes: ['before'] });
  });

  it('every peer reads its state files, and reports no problem', async () => {
    for (const node of NODES) {
      await expect.poll(async () => (await covey(node, 'status')).stdout, WAIT).toContain('All is well.');
      expect(await readLog(node)).not.toContain('is corrupt or has an unexpected format');
    }
  });

  it('the other apps keep their records and their running containers', async () => {
    expect(containersBefore).toContain('kept');
    expect(await appContainers()).toBe(containersBefore);
    expect(await records()).toEqual(recordsBefore);
  });

  for (const app of apps) describe(app.title, app.declareTests);
});
