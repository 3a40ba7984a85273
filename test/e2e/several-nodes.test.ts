// A stateless service on several nodes. The tests run in order, on one app.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import type { Problem } from '../../src/lib/problem.ts';
import { balancedBackend } from '../../src/render/haproxy/balance.ts';
import { haproxyCommand } from './haproxy.ts';
import { waitUntilIdle } from './moves.ts';
import {
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
  rootCertificate,
  shortName,
} from './support.ts';
import { startTraffic } from './traffic.ts';

const HOST = 'several.lab';
let app: PublishedApp;

/** Returns a compose file with one stateless service on these nodes. `extra` adds lines to it. */
const compose = (nodes: string, extra = '') => `services:
  web:
    build: .
    restart: unless-stopped
    labels:
      covey.nodes: "${nodes}"
    environment:
      CADDYFILE: |
        http://${HOST}, https://${HOST} {
            reverse_proxy http://$CONTAINER:8000
        }
    networks: [cluster_default]
${extra}
networks:
  cluster_default:
    external: true
`;

/** Returns the service's release directory for each node on which it runs. */
async function releaseDirsByNode(): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const node of NODES) {
    const format = '{{.Names}} {{.Label "com.docker.compose.project.working_dir"}}';
    const listed = await must(node, 'docker', 'ps', '--format', format);
    const line = listed.split('\n').find((each) => each.startsWith(`${app.project}-web-1 `));
    if (line !== undefined) found[node] = line.split(' ')[1] ?? '';
  }
  return found;
}

/** Waits until exactly these nodes run the release in the app's record. */
async function expectOn(nodes: readonly string[]): Promise<void> {
  const directory = `/deploy/${app.name}-${(await record(app.name))?.deploy_id}`;
  const expected = Object.fromEntries(nodes.map((node) => [node, directory]));
  await eventually(
    () => releaseDirsByNode(),
    (found) => JSON.stringify(found) === JSON.stringify(expected),
    120_000,
  );
}

/** Sends several requests through each node and returns the distinct responses. */
async function servedReleases(ca?: string): Promise<string[]> {
  const found = new Set<string>();
  for (const node of NODES) {
    for (let count = 0; count < 6; count += 1) {
      const { status, body } = await requestVia(node, { host: HOST, path: '/release', ...(ca && { ca }) });
      found.add(`${status} ${body.trim()}`);
    }
  }
  return [...found];
}

/**
 * Publishes a commit with `nodes` as its `covey.nodes` label. `extra` adds lines to the service.
 */
const publishOn = (nodes: string, release: string, extra?: string): Promise<PublishedApp> =>
  publish('several', { compose: compose(nodes, extra), release });

/** Deploys with --wait, because a node may still hold the lock to catch up with the last release. */
const attemptDeploy = (master: string) =>
  covey('node2', 'app', 'deploy', app.http, 'master', '--master', master, '--wait');

/** Deploys while clients send requests through every node, and checks that none fails. */
async function deployUnderTraffic(master: string) {
  const traffic = startTraffic(HOST, '/release');
  const result = await attemptDeploy(master);
  const { failed, served } = await traffic.end();
  expect(failed).toEqual([]);
  return { ...result, served };
}

/** Returns the ID of the image that the service runs on a node. */
async function imageOn(node: string): Promise<string> {
  return (await must(node, 'docker', 'inspect', '--format', '{{.Image}}', `${app.project}-web-1`)).trim();
}

async function hasImage(node: string, id: string): Promise<boolean> {
  return (await lab.exec(node, ['docker', 'image', 'inspect', id])).exitCode === 0;
}

/** Returns the status that a node's HAProxy has for `server` in the app's HTTP backend. */
async function serverStatus(node: string, server: string): Promise<string | undefined> {
  const stats = await haproxyCommand(node, 'show stat');
  const row = stats
    .split('\n')
    .find((line) => line.startsWith(`${balancedBackend(app.name)}-http,${server},`));
  return row?.split(',')[17];
}

beforeAll(async () => {
  // Wait for the shared root CA. Until then, a new machine issues certificates under its own root.
  await eventually(
    () => Promise.all(NODES.map(rootCertificate)),
    (roots) => new Set(roots).size === 1,
  );
  app = await publishOn('all', 'one');
  await destroy(app.http);
});
afterAll(async () => {
  await lab.start('node3');
  await waitUntilIdle([app]);
  await destroy(app.http);
});

describe('a service with `covey.nodes: all`', () => {
  it('runs on every node and is served through each', async () => {
    await deploy('node3', app.http, '--master', 'node1');
    expect(await record(app.name)).toMatchObject({
      master: 'node1',
      balanced: { nodes: ['node1', 'node2', 'node3'], services: ['web'], hosts: [HOST] },
    });
    await expectOn(NODES);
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
    const one = await covey('node1', 'app', 'show', app.name);
    expect(one.exitCode).toBe(1);
    expect(one.stdout).toMatch(/^node3 +web +down: web is exited$/m);
    expect((await covey('node2', 'app', 'list')).stdout).toContain('node1, node2, node3 (down)');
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
    const { stdout, exitCode } = await covey('node1', 'node', 'drain', 'node3', '--plan');
    expect(exitCode).toBe(0);
    expect(stdout).toMatch(
      new RegExp(`^node3 runs services with the \`covey.nodes\` label for: .*${app.name}`, 'm'),
    );
  });

  it('is updated node by node without a failed request', async () => {
    await publishOn('all', 'two');
    const before = await Promise.all(NODES.map(imageOn));
    const { exitCode, stderr, served } = await deployUnderTraffic('node1');
    expect(exitCode, stderr).toBe(0);
    for (const node of NODES) expect(served[node]).toBeGreaterThan(10);
    await expectOn(NODES);
    expect(await servedReleases()).toEqual(['200 two']);
    // Every node retains the previous image, so a rollback works even after another node is lost.
    const hasPreviousImage = await Promise.all(
      NODES.map((node, index) => hasImage(node, before[index] ?? '')),
    );
    expect(hasPreviousImage).toEqual([true, true, true]);
  });

  it('keeps the old release on every node if the new one does not start', async () => {
    await publishOn('all', 'broken', '    command: "false"');
    const { exitCode, stderr } = await deployUnderTraffic('node1');
    expect(exitCode).not.toBe(0);
    expect(stderr).toContain('The operation was undone.');
    await expectOn(NODES);
    expect(await servedReleases()).toEqual(['200 two']);
  });

  it('is served by the other nodes if the master’s container is missing, and a deploy recreates it', async () => {
    await must('node1', 'docker', 'rm', '-f', `${app.project}-web-1`);
    // HAProxy closes the connections to a node when it marks the node down, which fails their requests.
    await eventually(
      () => Promise.all(NODES.map((node) => serverStatus(node, 'node1'))),
      (statuses) => statuses.every((status) => status === 'DOWN'),
    );
    expect(await servedReleases()).toEqual(['200 two']);
    await publishOn('all', 'three');
    expect(await deployUnderTraffic('node1')).toMatchObject({ exitCode: 0 });
    await expectOn(NODES);
    expect(await servedReleases()).toEqual(['200 three']);
  });

  it('runs from the recorded release directory on the other nodes after a redeploy of the same commit', async () => {
    expect(await attemptDeploy('node1')).toMatchObject({ exitCode: 0 });
    const directory = `/deploy/${app.name}-${(await record(app.name))?.deploy_id}`;
    expect(await releaseDirsByNode()).toMatchObject({ node2: directory, node3: directory });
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
    const { stdout } = await deploy('node1', app.http, '--master', 'node2', '--wait');
    expect(stdout).toContain('node3 is skipped for now');
    expect((await record(app.name))?.balanced).toMatchObject({ nodes: ['node2', 'node1', 'node3'] });
    await expect(requestVia('node1', { host: HOST, path: '/release' })).resolves.toMatchObject({
      status: 200,
    });
  });

  it('runs the current release when it returns', async () => {
    await lab.start('node3');
    await expectOn(NODES);
    await eventually(
      () => servedReleases(),
      (found) => `${found}` === '200 four',
    );
  });
});

it('a deploy changes the master and leaves a node that is no longer listed, without a failed request', async () => {
  await publishOn('node1,node2', 'five');
  expect(await deployUnderTraffic('node1')).toMatchObject({ exitCode: 0 });
  await expectOn(['node1', 'node2']);
  expect(await servedReleases()).toEqual(['200 five']);
  expect(await must('node3', 'ls', '/deploy')).not.toContain(app.name);
});

it('a deploy is rejected if `covey.nodes` lists an unknown node', async () => {
  await publishOn('node1,node9', 'none');
  const { exitCode, stderr } = await attemptDeploy('node1');
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain('The label `covey.nodes` lists nodes that are not in the cluster: node9.');
  await expectOn(['node1', 'node2']);
});

it('destroying the app removes its containers and directories from every node', async () => {
  await destroy(app.http);
  expect(await releaseDirsByNode()).toEqual({});
  for (const node of NODES) expect(await must(node, 'ls', '/deploy')).not.toContain(app.name);
});
