import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import type { Problem } from '../../src/lib/problem.ts';
import {
  expectOn,
  HOST,
  publishMultiNodeApp,
  publishOn,
  releaseDirsByNode,
  servedReleases,
} from './multi-node-app.ts';
import {
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  record,
  requestVia,
  rootCertificate,
  shortName,
} from './support.ts';
import { startTraffic } from './traffic.ts';

let app: PublishedApp;

/** Returns the ID of the image that the service runs on a node. */
async function imageOn(node: string): Promise<string> {
  return (await must(node, 'docker', 'inspect', '--format', '{{.Image}}', `${app.project}-web-1`)).trim();
}

async function hasImage(node: string, id: string): Promise<boolean> {
  return (await lab.exec(node, ['docker', 'image', 'inspect', id])).exitCode === 0;
}

beforeAll(async () => {
  app = await publishMultiNodeApp();
});
afterAll(() => destroy(app.http));

describe('a service with `covey.nodes: all`', () => {
  it('runs on every node and is served through each', async () => {
    await deploy('node3', app.http, '--master', 'node1');
    expect(await record(app.name)).toMatchObject({
      master: 'node1',
      balanced: { nodes: ['node1', 'node2', 'node3'], services: ['web'], hosts: [HOST] },
    });
    await expectOn(app, NODES);
    expect(await servedReleases()).toEqual(['200 one']);
    const ca = await rootCertificate('node1');
    await eventually(
      () => servedReleases(ca),
      (found) => `${found}` === '200 one',
    );
  });

  it('is listed for each node, and is reported as a problem if it is down on one', async () => {
    /** Returns "node: state" for each node, the app's service problems and the exit status. */
    const readStatus = async () => {
      const { stdout, exitCode } = await covey('node2', 'status', '--json');
      const { balanced, details } = JSON.parse(stdout) as {
        balanced: { app: string; node: string; state: string }[];
        details: Problem[];
      };
      const states = balanced.filter((each) => each.app === app.name);
      const wrong = details.filter((each) => each.app === app.name && each.kind === 'service');
      return { states: states.map(({ node, state }) => `${node}: ${state}`), wrong, exitCode };
    };
    const web = `${app.project}-web-1`;
    await eventually(readStatus, ({ states }) => `${states}` === 'node1: up,node2: up,node3: up');
    expect((await readStatus()).wrong).toEqual([]);
    await must('node3', 'docker', 'stop', web);
    const down = await eventually(readStatus, ({ states }) => states.includes('node3: down'));
    expect(down).toMatchObject({
      wrong: [{ reason: 'service-down', node: 'node3', subject: 'web' }],
      exitCode: 1,
    });
    const metrics = await must('node3', 'curl', '--silent', 'http://127.0.0.1:7702/metrics');
    expect(metrics).toContain(`covey_service_running{app="${app.name}",service="web"} 0`);
    const one = await covey('node1', 'app', app.name);
    expect(one.exitCode).toBe(1);
    expect(one.stdout).toMatch(/^node3 +web +down: web is exited$/m);
    expect((await covey('node2', 'apps')).stdout).toContain('node1, node2, node3 (down)');
    await must('node3', 'docker', 'start', web);
    await eventually(readStatus, ({ states, wrong }) => states.includes('node3: up') && wrong.length === 0);
  });

  it('is reachable on a specific node with `logs --node` and `exec --node`', async () => {
    const hostname = (...options: string[]) =>
      covey('node2', 'exec', app.name, ...options, '--', 'cat', '/etc/hostname');
    const id = async (node: string) =>
      (await must(node, 'docker', 'inspect', '--format', '{{.Id}}', `${app.project}-web-1`)).slice(0, 12);
    for (const node of NODES) {
      expect(await hostname('--node', node)).toMatchObject({ exitCode: 0, stdout: `${await id(node)}\n` });
      const line = `line of ${node}`;
      const write = ['sh', '-c', `echo "${line}" > /proc/1/fd/1`];
      await covey('node1', 'exec', app.name, '--node', node, '--', ...write);
      await eventually(
        () => covey('node2', 'logs', app.name, '--node', node),
        ({ stdout }) => stdout.includes(line),
      );
    }
    expect((await hostname()).stdout).toBe(`${await id('node1')}\n`);
    expect((await covey('node3', 'logs', app.name)).stdout).not.toMatch(/line of node[23]/);
    const refused = await covey('node1', 'logs', app.name, '--node', 'node9');
    expect(refused.exitCode).toBe(72);
    expect(refused.stderr).toContain(`${shortName(app)} runs no services on node9.`);
    expect(refused.stderr).toContain("Choose one of the app's nodes: node1, node2, node3.");
  });

  it('stays on a drained node, and the drain plan mentions it', async () => {
    const { stdout, exitCode } = await covey('node1', 'drain', 'node3', '--plan');
    expect(exitCode).toBe(0);
    expect(stdout).toMatch(
      new RegExp(`^node3 runs services with the \`covey.nodes\` label for: .*${app.name}`, 'm'),
    );
  });

  it('is updated node by node without a failed request', async () => {
    await publishOn('all', 'two');
    const before = await Promise.all(NODES.map(imageOn));
    const traffic = startTraffic(HOST, '/release');
    await deploy('node2', app.http, '--master', 'node1');
    const { failed, served } = await traffic.end();
    expect(failed).toEqual([]);
    for (const node of NODES) expect(served[node]).toBeGreaterThan(10);
    await expectOn(app, NODES);
    expect(await servedReleases()).toEqual(['200 two']);
    // Every node retains the previous image, so a rollback works even after another node is lost.
    const hasPreviousImage = await Promise.all(
      NODES.map((node, index) => hasImage(node, before[index] ?? '')),
    );
    expect(hasPreviousImage).toEqual([true, true, true]);
  });
});

describe('a lost node', () => {
  it('stops receiving requests within 3 s, and a deploy skips it', async () => {
    await lab.kill('node3');
    const lostAt = Date.now();
    const failureTimes: number[] = [];
    while (Date.now() - lostAt < 8_000) {
      for (const node of ['node1', 'node2']) {
        const sentAt = Date.now();
        const status = await requestVia(node, { host: HOST, path: '/release' }).then(
          (page) => page.status,
          () => 0,
        );
        if (status !== 200) failureTimes.push(sentAt - lostAt);
      }
    }
    expect(Math.max(0, ...failureTimes)).toBeLessThan(3_000);
    await publishOn('all', 'four');
    await eventually(
      () => must('node1', 'consul', 'members'),
      (members) => /^node3 .* failed /m.test(members),
    );
    const { stdout } = await deploy('node1', app.http, '--master', 'node2');
    expect(stdout).toContain('node3 is skipped for now');
    expect((await record(app.name))?.balanced).toMatchObject({ nodes: ['node2', 'node1', 'node3'] });
    await expect(requestVia('node1', { host: HOST, path: '/release' })).resolves.toMatchObject({
      status: 200,
    });
  });

  it('runs the current release when it returns', async () => {
    await lab.start('node3');
    await expectOn(app, NODES);
    await eventually(
      () => servedReleases(),
      (found) => `${found}` === '200 four',
    );
  });
});

describe('destroying an app on several nodes', () => {
  it('removes its containers and directories from every node', async () => {
    await destroy(app.http);
    expect(await releaseDirsByNode(app)).toEqual({});
    for (const node of NODES) expect(await must(node, 'ls', '/deploy')).not.toContain(app.name);
  });
});
