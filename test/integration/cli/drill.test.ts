import { execa } from 'execa';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { cliPath } from '../../support/built-package.ts';
import { failDeploy, shop, startCluster } from './drill-nodes.ts';
import { certificates, covey, peerArgs, useCertificates } from './run-cli.ts';

useCertificates();

let cluster: Awaited<ReturnType<typeof startCluster>> | undefined;
afterEach(async () => {
  await cluster?.end();
  cluster = undefined;
});

/** Starts a cluster, and returns a function that runs a drill of its app. */
async function startDrillCluster(...clusterArgs: Parameters<typeof startCluster>) {
  cluster = await startCluster(...clusterArgs);
  const args = ['debug', 'drill', 'shop', ...peerArgs(cluster.served)];
  return { ...cluster, args, drill: (...extraArgs: string[]) => covey([...args, ...extraArgs]) };
}

const lines = (text: string) => text.split('\n').map((line) => JSON.parse(line));

describe('covey drill', () => {
  test('--plan prints the steps and sends no requests', async () => {
    const { requests, nodes, drill } = await startDrillCluster();
    expect(await drill('--plan', '--rate', '200', '--path', '/up')).toMatchObject({
      exitCode: 0,
      stdout: [
        'shop: send 200 requests per second to http://shop.lab/up and https://shop.lab/up through node1, node2 and node3 during these steps:',
        '   1  redeploy on node1',
        '   2  move to node2',
        '   3  move back to node1',
      ].join('\n'),
    });
    expect([requests, nodes.map(({ requestCount }) => requestCount)]).toEqual([[], [0, 0, 0]]);
  });

  test('redeploys the same commit, moves the app away and back, and reports no failed requests', async () => {
    const { requests, nodes, deploys, drill } = await startDrillCluster();
    const { stdout, stderr, exitCode } = await drill('--yes');
    expect({ stderr, exitCode }).toEqual({ stderr: '', exitCode: 0 });
    expect(deploys()).toEqual(['node1/node2', 'node2/node1', 'node1/node2']);
    for (const request of requests) expect(request).toMatchObject({ sameCommit: true, fromReplica: false });
    expect(requests.map(({ wait }) => wait)).toEqual([false, true, true]);
    expect(stdout).toMatch(/\nshop: redeploying on node1\n(.*\n)*.*done, deploy id-1/);
    expect(stdout).toMatch(/\nmove back to node1 +\d+ +0 +\d+ +\d+ ms +.* 1\.4 MiB\nall /);
    expect(stdout.split('\n').at(-1)).toBe('No request failed.');
    for (const { requestCount } of nodes) expect(requestCount).toBeGreaterThan(40);
  });

  test('--json prints the report as its last line, and exits with 1 if a request failed', async () => {
    const { nodes, drill } = await startDrillCluster(shop(), async (deployNumber) => {
      const node2 = nodes.find(({ name }) => name === 'node2');
      if (deployNumber === 2) await node2?.failNewRequests(5);
    });
    const { stdout, exitCode } = await drill('--yes', '--json', '--to', 'node3', '--rate', '100');
    expect(exitCode).toBe(1);
    const last = lines(stdout).at(-1);
    const counts = { retried: expect.any(Number), p99Ms: expect.any(Number), longestMs: expect.any(Number) };
    const phase = (name: string, master: string, failed: unknown) => ({
      phase: name,
      master,
      slave: 'node2',
      state: 'done',
      requests: expect.any(Number),
      failed,
      operationMs: expect.any(Number),
      sentBytes: 1_500_000,
      ...counts,
    });
    const anyNumber = expect.any(Number);
    expect(last).toEqual({
      app: 'shop',
      sites: ['http://shop.lab/', 'https://shop.lab/'],
      rate: 100,
      before: { requests: anyNumber, failed: 0, ...counts },
      phases: [phase('redeploy', 'node1', 0), phase('there', 'node3', anyNumber), phase('back', 'node1', 0)],
      all: { requests: anyNumber, failed: anyNumber, ...counts },
      nodes: ['node1', 'node2', 'node3'].map((node) => ({ node, requests: anyNumber, failed: anyNumber })),
      failures: expect.any(Array),
    });
    expect(last.all.failed).toBe(5);
    expect(last.nodes.map(({ failed }: { failed: number }) => failed > 0)).toEqual([false, true, false]);
    expect(last.failures[0]).toMatchObject({
      phase: 'there',
      node: 'node2',
      problem: '503 instead of 200',
    });
  });

  test('stops after a failed move, and does not move the app back', async () => {
    const { deploys, drill } = await startDrillCluster(shop(), async (deployNumber) =>
      deployNumber === 2 ? failDeploy() : undefined,
    );
    const { stdout, stderr, exitCode } = await drill('--yes');
    expect({ exitCode, stderr }).toEqual({
      exitCode: 69,
      stderr: 'covey: no way to node2\nLook at the cable.',
    });
    expect(deploys()).toEqual(['node1/node2', 'node2/node1']);
    expect(stdout).toMatch(/\nmove to node2 \(failed\) .*\nmove back to node1 \(not done\) +0 /);
  });

  test('retries the move back if it fails', async () => {
    const { deploys, drill } = await startDrillCluster(shop(), async (deployNumber) =>
      deployNumber === 3 ? failDeploy() : undefined,
    );
    const { stdout, stderr, exitCode } = await drill('--yes');
    expect({ exitCode, stderr }).toEqual({
      exitCode: 69,
      stderr: 'covey: no way to node2\nLook at the cable.',
    });
    expect(deploys()).toEqual(['node1/node2', 'node2/node1', 'node1/node2', 'node1/node2']);
    expect(stdout).toMatch(/\n\nshop: returning to node1\n/);
  });

  test('prints the command to move the app back if the retry fails too', async () => {
    const app = shop({ slave: '' });
    const { drill } = await startDrillCluster(app, async (deployNumber) =>
      deployNumber >= 3 ? failDeploy() : undefined,
    );
    const { stderr, exitCode } = await drill('--yes', '--json');
    expect(exitCode).toBe(69);
    const moveCommand = 'covey move shop --to node1 --same-commit';
    const hint = `Look at the cable. Cannot move shop back to node1: no way to node2. Run \`${moveCommand}\` to retry.`;
    expect(lines(stderr)).toEqual([{ error: { code: 'unavailable', message: 'no way to node2', hint } }]);
  });

  test('Ctrl-C stops the load and the operation, and prints the command to move the app back', async () => {
    const started = Promise.withResolvers<void>();
    const { deploys, drill } = await startDrillCluster(shop(), async (deployNumber) => {
      if (deployNumber < 2) return;
      started.resolve();
      await new Promise(() => {});
    });
    const running = drill('--yes');
    await started.promise;
    running.kill('SIGINT');
    const { exitCode, stderr, stdout } = await running;
    const moveCommand = 'covey move shop --to node1 --replica node2 --same-commit';
    const hint = `Run \`covey app show shop\`. If the app is not on node1, run \`${moveCommand}\`.`;
    expect({ exitCode, stderr }).toEqual({ exitCode: 130, stderr: `covey: Interrupted.\n${hint}` });
    expect(stdout.split('\n').at(-1)).toBe('No request failed.');
    expect(deploys()).toHaveLength(2);
  });

  test('aborts after --timeout', async () => {
    const { deploys, drill } = await startDrillCluster(shop(), () => new Promise(() => {}));
    const { exitCode, stderr } = await drill('--redeploy-only', '--yes', '--timeout', '5s');
    expect(exitCode).toBe(124);
    expect(stderr).toMatch(/^covey: The drill did not finish within 5s\.\nIncrease `--timeout`\./);
    expect(deploys()).toHaveLength(1);
  });

  test('changes nothing if requests already fail under the load alone', async () => {
    const { requests, nodes, drill } = await startDrillCluster();
    const running = drill('--yes', '--redeploy-only');
    const node2 = nodes[1];
    if (!node2) throw new Error('three nodes');
    // The initial probes send two requests per protocol, so any further requests are the load.
    await vi.waitFor(() => expect(node2.requestCount).toBeGreaterThan(10), 15_000);
    node2.status = 503;
    const { exitCode, stderr } = await running;
    expect(exitCode).toBe(72);
    expect(stderr).toMatch(
      /\d+ of \d+ requests failed before the drill changed anything\.\nUse a lower `--rate`/,
    );
    expect(requests).toEqual([]);
  });

  test('does not start if a node does not serve the app', async () => {
    const { requests, nodes, drill } = await startDrillCluster();
    await nodes[2]?.close();
    expect(await drill('--yes')).toMatchObject({
      exitCode: 69,
      stderr: expect.stringMatching(
        /^covey: Cannot reach https?:\/\/shop\.lab\/ through node3: the connection was refused\.\n/,
      ),
    });
    expect(requests).toEqual([]);
  });

  test.each([
    [shop({ urls: ['http://10.0.0.1'] }), 'shop has no site that the drill can send requests to.', 72],
    [shop({ maintenance: true }), 'shop is in maintenance.', 72],
    [shop({ error: 'not JSON' }), 'not JSON', 65],
  ])('rejects the app %j', async (app, message, status) => {
    const { drill } = await startDrillCluster(app);
    const { stderr, exitCode } = await drill('--yes');
    expect({ exitCode, firstLine: stderr.split('\n')[0] }).toEqual({
      exitCode: status,
      firstLine: `covey: ${message}`,
    });
  });

  test.each([
    ['--rate', '1001', 'Expected at most 1000.'],
    ['--rate', '0', 'Expected a positive integer.'],
    ['--path', 'up', 'starts with "/"'],
    ['--timeout', '2d', 'at most one day.'],
  ])('rejects %s %s as a usage error', async (option, value, message) => {
    const { stderr, exitCode } = await covey(['debug', 'drill', 'shop', '--yes', option, value]);
    expect(exitCode).toBe(64);
    expect(stderr).toContain(message);
  });

  test('prints the plan and asks for confirmation on a terminal', async () => {
    const { requests, args, drill } = await startDrillCluster();
    expect(await drill()).toMatchObject({ exitCode: 65 });
    const command = [process.execPath, cliPath, ...args].join(' ');
    const { stdout } = await execa('script', ['-qec', command, '/dev/null'], {
      input: 'n\n',
      env: { COVEY_TLS_DIR: certificates.dir('alice'), TERM: 'dumb' },
    });
    expect(stdout).toMatch(/move back to node1\s+Start the drill\? \[y\/N\]/);
    expect(requests).toEqual([]);
  });
});
