// Two apps from `covey up` lose their master node1 in one power cut, under bad conditions. The slave of
// `picky` lacks a host path. `fragile` has broken services, and is in the middle of a deploy. The tests
// run in order.

import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { readLog } from '../../e2e/container-log.ts';
import { arm, disarm } from '../../e2e/fault-injection.ts';
import { changePeerSettings, restorePeerSettings } from '../../e2e/peer-settings.ts';
import { covey, eventually, must, NODES, type NodeName, runOn } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { FRAGILE_FILES, HOST_PATH, PICKY_FILES } from './automatic-projects.ts';
import {
  bringBack,
  POLL,
  problemsOf,
  readStatus,
  recordOf,
  riskOf,
  waitForFailover,
} from './cluster-state.ts';

const [PICKY, PICKY_HOST] = ['picky', 'picky.up.lab'];
const [FRAGILE, FRAGILE_HOST] = ['fragile', 'fragile.up.lab'];
const PICKY_CONTAINER = `$(docker ps -q -f label=com.docker.compose.project=${PICKY})`;
const SNAPSHOTS = '/var/lib/buttervolume/snapshots';
let laptop: Laptop;

const shell = (node: NodeName, script: string) => must(node, 'sh', '-c', script);
const nodeList = () => must('node3', 'covey', 'node', 'list');
const readLease = () => must('node2', 'consul', 'kv', 'get', 'covey/lease/node1');
const obstacleOn = (node: NodeName) =>
  `the replica ${node} cannot start the app: host path ${HOST_PATH} does not exist`;

/** Returns the ID and the start time of the container of `picky`. */
const pickyStart = (node: NodeName) =>
  shell(node, `docker inspect --format '{{.Id}} {{.State.StartedAt}}' ${PICKY_CONTAINER}`);

async function clean(): Promise<void> {
  for (const app of [PICKY, FRAGILE]) await removeApp(app);
  for (const node of NODES) await must(node, 'rm', '-rf', HOST_PATH);
}

beforeAll(async () => {
  await clean();
  // If node2 could start `picky`, its zone would make it the best slave.
  await changePeerSettings((node) => ({ zone: node === 'node2' ? 'lyon' : 'paris' }));
  await eventually(nodeList, (table) => table.match(/paris|lyon/g)?.length === 3);
  for (const node of ['node1', 'node3']) await must(node, 'mkdir', HOST_PATH);
  // node1 also coordinates the operations.
  laptop = await createLaptop('node1');
  await laptop.write(PICKY, PICKY_FILES, NOTES_TEMPLATE);
  await laptop.write(FRAGILE, FRAGILE_FILES, NOTES_TEMPLATE);
});
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const script = `covey status; docker ps -a; docker logs covey-peer 2>&1 | grep -E '${PICKY}|${FRAGILE}' | tail -n 30`;
  console.log((await runOn('node2', ['sh', '-c', script])).stdout);
});
afterAll(async () => {
  await bringBack('node1');
  await disarm('node1');
  await restorePeerSettings();
  await clean();
  await laptop.remove();
});

describe('an app with several services', () => {
  it('gets automatic failover, and the summary states the trade-off', async () => {
    const placement = ['--master', 'node1', '--replica', 'node2'];
    const output = await laptop.covey(FRAGILE, 'up', '--domain', FRAGILE_HOST, ...placement, '--yes');
    expect(output).toContain('failover: automatic');
    expect(output).toContain('The app pauses while its master is cut off.');
    await fetchPage('node3', FRAGILE_HOST, '/release');
  });

  it('has its last writes replicated when it is stopped', async () => {
    await postForm(FRAGILE_HOST, '/notes', 'last');
    await laptop.covey(FRAGILE, 'stop', FRAGILE);
    const newest = `ls -d ${SNAPSHOTS}/${FRAGILE}_data@* | tail -n 1`;
    expect(await shell('node2', `cat "$(${newest})/notes"`)).toContain('last');
    await laptop.covey(FRAGILE, 'start', FRAGILE);
  });

  it('would still fail over if status reports an unhealthy service', async () => {
    await must('node1', 'docker', 'exec', `${FRAGILE}-db-1`, 'touch', '/data/broken');
    await expect.poll(() => problemsOf(FRAGILE), POLL).toContain(`container-failing ${FRAGILE}-db-1`);
    await waitForFailover(FRAGILE, 'automatic');
  });
});

describe('an app that needs a host path', () => {
  const up = (...flags: string[]) => laptop.covey(PICKY, 'up', ...flags);

  it('gets the slave that has the path, and its plan warns about a named slave that lacks it', async () => {
    const first = ['--domain', PICKY_HOST, '--master', 'node1'];
    expect(await up(...first, '--replica', 'node2', '--plan')).toContain(obstacleOn('node2'));
    expect(await up(...first, '--yes')).not.toContain('cannot start the app');
    expect(await recordOf(PICKY)).toMatchObject({ slave: 'node3' });
    await waitForFailover(PICKY, 'automatic');
  });

  it('can be restarted during the image copy of a deploy, and its slave still gets the images', async () => {
    const imagesOn = (node: NodeName) =>
      shell(node, `docker images --format '{{.Tag}}' covey-kept/${PICKY} | sort`);
    const copy = await arm('node3', 'run:build', 'wait');
    onTestFinished(() => disarm('node3'));
    await laptop.write(PICKY, { release: 'interrupted' });
    const deploying = laptop.attempt(PICKY, ['up', '--yes']);
    await copy.reached();
    await expect.poll(() => shell('node1', `consul kv get lock/app/${PICKY}`), POLL).toContain('givesWay');
    const images = await imagesOn('node1');
    expect(await imagesOn('node3')).not.toBe(images);

    await laptop.covey(PICKY, 'restart', PICKY);
    const { exitCode, all } = await deploying;
    expect([exitCode, all]).toEqual([0, expect.stringContaining('node3 repeats the step in the background')]);
    await expect.poll(() => imagesOn('node3'), POLL).toBe(images);
  });

  it('gets a new slave in a drain only if that node has the path and is not cordoned', async () => {
    const plannedNodes = async () => {
      const { moves } = JSON.parse(
        (await covey('node1', 'node', 'drain', 'node1', '--plan', '--json')).stdout,
      );
      return moves.find(({ app }: { app: string }) => app === PICKY)?.to;
    };
    expect(await plannedNodes()).toEqual({ master: 'node3', slave: 'node1' });
    await must('node2', 'mkdir', HOST_PATH);
    onTestFinished(async () => {
      await must('node2', 'rmdir', HOST_PATH);
      await must('node1', 'covey', 'node', 'uncordon', 'node2');
    });
    expect(await plannedNodes()).toEqual({ master: 'node3', slave: 'node2' });
    await must('node1', 'covey', 'node', 'cordon', 'node2');
    await expect.poll(nodeList, POLL).toMatch(/^node2 .* cordoned$/m);
    expect(await plannedNodes()).toEqual({ master: 'node3', slave: 'node1' });
  });

  it('is reported by a deploy and by status until its slave has the path again', async () => {
    await must('node3', 'rmdir', HOST_PATH);
    await laptop.write(PICKY, { release: 'second' });
    const obstacle = obstacleOn('node3');
    expect.soft(await up('--plan')).toContain(obstacle);
    expect(await up('--yes')).toContain(obstacle);
    await waitForFailover(PICKY, 'none');
    expect((await readStatus()).details).toContainEqual(
      expect.objectContaining({
        app: PICKY,
        reason: 'failover-blocked',
        fix: expect.stringContaining(HOST_PATH),
      }),
    );
    expect((await covey('node3', 'status', '--if-lost', 'node1')).stdout).toContain(obstacle);
    expect(await laptop.covey(PICKY, 'failover', 'show', PICKY)).toContain(`${obstacle}. On node3: Create`);

    await must('node3', 'mkdir', HOST_PATH);
    await waitForFailover(PICKY, 'automatic');
  });

  it('keeps running while its failover is turned off and on', async () => {
    const started = await pickyStart('node1');
    expect(await laptop.covey(PICKY, 'failover', 'off', PICKY)).toContain('failover: manual');
    await expect.poll(readLease, POLL).not.toContain(`"${PICKY}"`);
    expect(await laptop.covey(PICKY, 'failover', 'on', PICKY)).toContain('failover: automatic');
    await expect.poll(readLease, POLL).toContain(`"${PICKY}"`);
    expect(await pickyStart('node1')).toBe(started);
  });

  it('gets a lease term that follows `--after`', async () => {
    const term = async () => JSON.parse(await readLease()).terms?.[PICKY];
    await laptop.covey(PICKY, 'failover', 'on', PICKY, '--after', '1m');
    await expect.poll(term, POLL).toBe(60_000);
    // The lease omits the default term.
    await laptop.covey(PICKY, 'failover', 'on', PICKY, '--after', '10s');
    await expect.poll(term, POLL).toBeUndefined();
  });

  it('keeps running while it gets another slave, with a warning that this one lacks the path', async () => {
    const started = await pickyStart('node1');
    const { deploy_id: deployId, settings } = (await recordOf(PICKY)) ?? {};
    await fetchPage('node3', PICKY_HOST, '/notes');
    await postForm(PICKY_HOST, '/notes', 'copied');
    const move = ['move', PICKY, '--to', 'node1', '--replica', 'node2', '--wait'];
    expect
      .soft(await laptop.covey(PICKY, ...move, '--plan'))
      .toContain('the replica node2 cannot start the app');
    expect(await laptop.covey(PICKY, ...move)).toContain('the replica node2 cannot start the app');
    expect(await recordOf(PICKY)).toMatchObject({ slave: 'node2', deploy_id: deployId, settings });
    await expect.poll(() => must('node3', 'ls', '/deploy'), POLL).not.toContain(deployId);
    expect(await pickyStart('node1')).toBe(started);
    await waitForFailover(PICKY, 'none');
  });
});

describe('the loss of the master', () => {
  let deploying: ReturnType<Laptop['attempt']> | undefined;
  afterAll(() => void deploying?.kill());

  it('is preceded by a deploy, which hides the problems of the services that it replaces', async () => {
    const brokenReplicas = () => runOn('node2', ['sh', '-c', `ls ${SNAPSHOTS}/${FRAGILE}_data@*/broken`]);
    await expect.poll(brokenReplicas, POLL).toMatchObject({ exitCode: 0 });
    const point = await arm('node1', 'begin:start@node1', 'wait');
    deploying = laptop.attempt(FRAGILE, ['env', 'set', FRAGILE, 'ROUND=2', '--yes']);
    await point.reached();
    expect(await problemsOf(FRAGILE)).toEqual([]);
  });

  it('makes the slave refuse a failover for the reported cause, and take over once that is fixed', async () => {
    await postForm(PICKY_HOST, '/notes', 'diverged');
    await must('node1', 'sync', '--file-system', SNAPSHOTS);
    // A constant writer ensures that the master's disk has newer data than any replica.
    const writer = 'while sleep 0.2; do date >> /data/clock; sync /data/clock; done';
    await must('node1', 'docker', 'exec', '--detach', `${PICKY}-web-1`, 'sh', '-c', writer);
    // The slave must have seen a renewal of the new lease.
    const lease = await readLease();
    await expect.poll(readLease, POLL).not.toBe(lease);

    const since = new Date().toISOString();
    await lab.kill('node1');
    deploying?.kill();
    await expect
      .poll(() => readLog('node2', { since }), POLL)
      .toContain(`host path ${HOST_PATH} does not exist`);
    await must('node2', 'mkdir', HOST_PATH);
    await expect.poll(() => recordOf(PICKY), POLL).toMatchObject({ master: 'node2' });
  });

  it('is followed by a new replica, without a command or a restart', async () => {
    const started = await pickyStart('node2');
    await expect.poll(() => recordOf(PICKY), POLL).toMatchObject({ slave: 'node3' });
    expect(await fetchPage('node3', PICKY_HOST, '/notes')).toContain('text=copied');
    expect(await pickyStart('node2')).toBe(started);
  });

  it('fails over the app that was being deployed, although its services are broken', async () => {
    await expect.poll(() => riskOf(FRAGILE), POLL).toMatchObject({ master: 'node2' });
    await expect
      .poll(() => problemsOf(FRAGILE), POLL)
      .toEqual(
        expect.arrayContaining([
          `container-failing ${FRAGILE}-db-1`,
          `container-failing ${FRAGILE}-worker-1`,
          'service-down task',
          'service-down web',
        ]),
      );
  });

  it('starts the previous release of its site as soon as the database has recovered', async () => {
    await must('node2', 'docker', 'exec', `${FRAGILE}-db-1`, 'rm', '/data/broken');
    expect(await fetchPage('node3', FRAGILE_HOST, '/notes')).toBe('text=last\n');
    expect(await fetchPage('node3', FRAGILE_HOST, '/round')).toBe('1');
  });
});

describe('the returning master', () => {
  it('removes its half-deployed copy', async () => {
    await bringBack('node1');
    await expect
      .poll(() => must('node1', 'docker', 'ps', '-aq', '--filter', `name=${FRAGILE}`), POLL)
      .toBe('');
  });

  it('retains its newer data when it becomes the slave, and status reports that data', async () => {
    const started = await pickyStart('node2');
    await laptop.covey(PICKY, 'move', PICKY, '--to', 'node2', '--replica', 'node1', '--wait');
    expect(await recordOf(PICKY)).toMatchObject({ master: 'node2', slave: 'node1' });
    await expect
      .poll(async () => JSON.stringify(await readStatus()), POLL)
      .toMatch(/picky_[^" ]*@\+diverged/);
    expect(await shell('node1', `cat ${SNAPSHOTS}/${PICKY}_*@+diverged/notes`)).toContain('text=diverged');
    expect(await pickyStart('node2')).toBe(started);
  });
});
