import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { readLog } from '../e2e/container-log.ts';
import { waitForAllNodes } from '../e2e/drill-app.ts';
import { arm, disarm } from '../e2e/fault-injection.ts';
import { FAULTS, type Fault, waitUntilIdle } from '../e2e/moves.ts';
import { expectAt, postNote } from '../e2e/placement.ts';
import { STRIKES } from '../e2e/strikes.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
  runOn,
} from '../e2e/support.ts';
import { clearWriteLogs, loggingCommand, overlaps, WRITE_LOG_DIR, writePeriods } from '../e2e/write-log.ts';

const HOST = 'uncommitted.lab';
let app: PublishedApp;

beforeAll(async () => {
  await clearWriteLogs();
  const compose = composeFile(HOST, loggingCommand('all')).replace(
    '["data:/data"]',
    `["data:/data", "${WRITE_LOG_DIR}:/writes"]`,
  );
  app = await publish('uncommitted', { compose });
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2', '--wait');
  await postNote('node3', HOST, 'one');
});
afterAll(async () => {
  await lab.heal('node2');
  for (const node of NODES) await disarm(node);
  await waitForAllNodes();
  await destroy(app.http);
  await dropSnapshots(app);
  await clearWriteLogs();
});

const MOVE = ['--master', 'node2', '--replica', 'node1', '--wait'];
const running = async (node: string) =>
  (await must(node, 'docker', 'ps', '--format', '{{.Names}}'))
    .split('\n')
    .filter((name) => name.includes(app.project)).length;

it('a new master that is partitioned before the commit stops the app, and the old master resumes it', async () => {
  const point = await arm('node3', 'end:start@node2', 'wait');
  const moving = covey('node3', 'app', 'deploy', app.http, 'master', ...MOVE);
  await point.reached(moving);
  expect(await running('node2')).toBe(1);
  await lab.partition('node2');
  await eventually(
    () => running('node2'),
    (count) => count === 0,
    30_000,
  );
  await point.release();
  expect((await moving).exitCode).not.toBe(0);
  // The old master restarts the app, while the undo on the partitioned node is still pending.
  await eventually(
    () => running('node1'),
    (count) => count === 1,
    60_000,
  );
  await lab.heal('node2');
  await eventually(
    () => covey('node2', 'debug', 'health'),
    ({ exitCode }) => exitCode === 0,
    120_000,
  );
  // The node can be healthy while the Consul agents of the other nodes still report it as failed.
  await waitUntilIdle([app]);
  await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
});

describe('a move that fails after the new master has started the app never runs it on both nodes', () => {
  const roles = { old: 'node1', next: 'node2', third: 'node3' } as const;
  const waitUntilResumed = () =>
    eventually(
      () => running('node1'),
      (count) => count === 1,
      90_000,
    );

  /** Injects the fault before the commit, and removes it once `meanwhile` has checked the result. */
  async function expectOneWriter(
    coordinator: NodeName,
    step: string,
    { strike, repair }: Fault,
    meanwhile: (stderr: string) => Promise<unknown>,
  ): Promise<void> {
    const point = await arm(coordinator, `begin:${step}`, 'wait');
    const moving = covey(coordinator, 'app', 'deploy', app.http, 'master', ...MOVE);
    await point.reached(moving);
    try {
      await strike(roles);
      await point.release();
      const { exitCode, stderr } = await moving;
      expect(exitCode).not.toBe(0);
      await meanwhile(stderr);
    } finally {
      await repair(roles);
    }
    await waitUntilIdle([app]);
    await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
    const periods = await writePeriods();
    expect(periods.map(({ node }) => node)).toContain('node2');
    expect(overlaps(periods)).toEqual([]);
  }

  beforeEach(() => clearWriteLogs());

  it("if the new master's Consul agent dies", () => {
    const { strike, repair } = STRIKES['a node loses its Consul'];
    const onNewMaster = { ...roles, old: roles.next };
    const fault = { strike: () => strike(onNewMaster), repair: () => repair(onNewMaster) };
    return expectOneWriter('node3', 'register@node2', fault, waitUntilResumed);
  });

  it("if the new master's peer dies", () =>
    expectOneWriter('node3', 'register@node2', FAULTS['the peer of the new master dies'], async (stderr) => {
      expect([await running('node1'), await running('node2')]).toEqual([0, 1]);
      expect(stderr).toContain('may still be running on node2');
    }));

  it('if only the coordinator cannot reach the new master', () =>
    expectOneWriter(
      'node1',
      'register@node2',
      FAULTS['the two ends do not reach each other'],
      waitUntilResumed,
    ));

  it('if the new master is the coordinator, and is cut off during the commit', () =>
    expectOneWriter('node2', 'commit@node2', FAULTS['the new master is cut off'], waitUntilResumed));
});

it('restarts the app on a new master that stopped it during a partition and missed the commit', async () => {
  const point = await arm('node3', 'begin:commit@node3', 'wait');
  const moving = covey('node3', 'app', 'deploy', app.http, 'master', ...MOVE);
  await point.reached(moving);
  await lab.partition('node2');
  await eventually(
    () => running('node2'),
    (count) => count === 0,
    30_000,
  );
  await point.release();
  expect((await moving).exitCode).toBe(0);
  await lab.heal('node2');
  await waitUntilIdle([app]);
  await eventually(
    () => running('node2'),
    (count) => count === 1,
    60_000,
  );
  await expectAt(app, HOST, { master: 'node2', slave: 'node1', notes: ['one'] });
});

it('an old master that restarts during a partition does not start the app that has moved away', async () => {
  await deploy('node3', app.http, ...MOVE);
  await clearWriteLogs();
  const point = await arm('node3', 'begin:commit@node3', 'wait');
  const moveBack = ['--master', 'node1', '--replica', 'node2', '--wait'];
  const moving = covey('node3', 'app', 'deploy', app.http, 'master', ...moveBack);
  await point.reached(moving);
  await lab.partition('node2');
  await point.release();
  expect((await moving).exitCode).toBe(0);
  const since = new Date().toISOString();
  await must('node2', 'docker', 'restart', 'covey-peer');
  // The peer uses its stored records after 30 s, and they name it as the master.
  const log = await eventually(
    () => readLog('node2', { since }),
    (text) => /Starting the app|Cannot start the app/.test(text),
    90_000,
  );
  expect(log).toContain('The app may have moved to node1');
  // Docker itself starts a container with `restart: always` when its daemon restarts.
  const filter = `label=com.docker.compose.project=${app.project}`;
  const id = (await must('node2', 'docker', 'ps', '--all', '--quiet', '--filter', filter)).trim();
  expect((await runOn('node2', ['docker', 'start', id])).stderr).toContain('may have moved to node1');
  await lab.heal('node2');
  await waitUntilIdle([app]);
  await expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one'] });
  expect(overlaps(await writePeriods())).toEqual([]);
});
