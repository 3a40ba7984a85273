import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { STATE_DIR } from '../../lab/identity.ts';
import * as lab from '../../lab/lab.ts';
import { writeJoinBundle } from '../../src/cli/certificates/bundle.ts';
import { postNote } from '../e2e/placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
  shortName,
} from '../e2e/support.ts';
import { startTraffic } from '../e2e/traffic.ts';

/** The fourth machine. */
const NEW_NODE = 'node4';
const HOST = 'membership.lab';
const UNINVOLVED_HOST = 'membership-stays.lab';
const options = { log: (line: string) => process.stderr.write(`lab: ${line}\n`) };

let app: PublishedApp;
let uninvolvedApp: PublishedApp;
let traffic: ReturnType<typeof startTraffic>;

/** Returns the fourth node's state as another node reports it, or 'none' if it is not listed. */
const stateOf = async (node: string): Promise<string> => {
  const result = JSON.parse(await must(node, 'covey', 'node', 'list', '--json')) as {
    nodes: { name: string; state: string; silent: boolean }[];
  };
  const found = result.nodes.find(({ name }) => name === NEW_NODE);
  if (found === undefined) return 'none';
  return found.state === 'alive' && !found.silent ? 'alive answers' : found.state;
};
const waitForState = async (state: string) => {
  for (const node of NODES)
    await eventually(
      () => stateOf(node),
      (result) => result === state,
    );
};

/**
 * Waits until the fourth machine's Consul container is removed, so that Docker cannot restart it.
 */
const waitUntilConsulRemoved = () =>
  eventually(
    () => must(NEW_NODE, 'docker', 'ps', '--all', '--format', '{{.Names}}'),
    (names) => !names.includes('covey-consul'),
  );

/** Returns the number of voting Consul servers. */
const countVoters = async () => {
  const result = await must('node1', 'consul-api', 'status/peers');
  return (JSON.parse(result) as string[]).length;
};

/** Creates the join bundle for the new machine, as an operator would, and returns its contents. */
async function createJoinBundle(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-e2e-'));
  try {
    const like = join(directory, 'node1.env');
    await writeFile(like, await must('node1', 'cat', '/etc/covey/node.env'), { mode: 0o600 });
    const dir = join(STATE_DIR, 'ca');
    const address = await lab.address(NEW_NODE);
    const file = await writeJoinBundle({
      name: NEW_NODE,
      address,
      like,
      dir,
      out: join(directory, 'join'),
      force: false,
    });
    return await readFile(file, 'utf8');
  } finally {
    await rm(directory, { recursive: true });
  }
}

const expectNotesVia = async (...nodes: string[]) => {
  for (const node of nodes) {
    const page = await eventually(
      () => requestVia(node, { host: HOST, path: '/notes' }),
      ({ status }) => status === 200,
    );
    expect([node, page.body]).toEqual([node, 'text=one\n']);
  }
};

beforeAll(async () => {
  app = await publish('membership');
  uninvolvedApp = await publish('membership-stays', { compose: composeFile(UNINVOLVED_HOST) });
  await destroy(app.http);
  await destroy(uninvolvedApp.http);
  await deploy('node1', app.http, '--master', 'node1', '--replica', 'node2');
  await deploy('node1', uninvolvedApp.http, '--master', 'node2');
  await postNote('node2', HOST, 'one');
  traffic = startTraffic(UNINVOLVED_HOST, '/release');
});
afterAll(async () => {
  await traffic?.end();
  // Remove the fourth machine even after a failure, because other test files expect three.
  try {
    for (const each of [app, uninvolvedApp]) {
      await destroy(each.http);
      await dropSnapshots(each);
    }
  } finally {
    if ((await lab.machineNames()).includes(NEW_NODE)) await lab.remove(NEW_NODE, options);
  }
  await eventually(
    () => stateOf('node1'),
    (result) => !result.startsWith('alive'),
  );
  while ((await stateOf('node1')) !== 'none') await must('node1', 'covey', 'node', 'remove', NEW_NODE);
});

describe('a fourth machine', () => {
  it('joins the cluster, and an app moves to it with its data', async () => {
    await lab.up(4, options);
    await waitForState('alive answers');
    expect(await countVoters()).toBe(4);
    await must('node3', 'covey', 'move', app.name, '--to', NEW_NODE, '--replica', 'node1');
    expect(await record(app.name)).toMatchObject({ master: NEW_NODE, slave: 'node1' });
    await expectNotesVia(...NODES, NEW_NODE);
  });

  it('cannot leave or be removed while it is an app’s master', async () => {
    const leaving = await covey('node2', 'node', 'leave', NEW_NODE);
    expect([leaving.exitCode, leaving.stderr]).toEqual([
      72,
      expect.stringContaining(`${NEW_NODE} is still the master of ${shortName(app)}.`),
    ]);
    const removing = await covey('node2', 'node', 'remove', NEW_NODE);
    expect([removing.exitCode, removing.stderr]).toEqual([
      72,
      expect.stringContaining(`Cannot remove ${NEW_NODE}, because it is alive.`),
    ]);
    await waitForState('alive answers');
  });

  it('leaves after it is drained, with a command that runs on the machine itself', async () => {
    await must('node3', 'covey', 'node', 'drain', NEW_NODE, '--replicas', '--yes');
    expect(await record(app.name)).toMatchObject({ master: 'node1' });
    await must(NEW_NODE, 'covey', 'node', 'leave', NEW_NODE);
    await waitUntilConsulRemoved();
    await waitForState('left');
    expect(await countVoters()).toBe(3);
  });

  it('delays no operation after it has left', async () => {
    const { stdout } = await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2', '--json');
    expect(JSON.parse(stdout.trim().split('\n').at(-1) ?? '')).toMatchObject({
      outcome: { silentNodes: [] },
    });
    expect((await covey('node1', 'status')).stdout).not.toContain(NEW_NODE);
    await expectNotesVia(...NODES);
  });

  it('rejoins with a join bundle', async () => {
    await must(NEW_NODE, 'docker', 'compose', '--project-directory', '/opt/covey', 'down');
    await must(NEW_NODE, 'rm', '-r', '/etc/covey/tls', '/etc/covey/node.env');
    // On a lab machine, the directory `cluster` is a mount point, so it can only be emptied.
    await must(NEW_NODE, 'sh', '-c', 'cd /etc/covey/consul && find . -mindepth 1 ! -path ./cluster -delete');
    await runOn(NEW_NODE, ['sh', '-c', 'umask 77; cat > /root/node4.join'], {
      input: await createJoinBundle(),
    });
    await must(NEW_NODE, '/opt/covey/node/install.sh', '--bundle', '/root/node4.join', '--start');
    await waitForState('alive answers');
    expect(await countVoters()).toBe(4);
    await must('node3', 'covey', 'node', 'uncordon', NEW_NODE);
  });

  it('cannot be removed after its loss while it is an app’s slave', async () => {
    await deploy('node3', app.http, '--master', 'node1', '--replica', NEW_NODE);
    await lab.remove(NEW_NODE, options);
    await waitForState('failed');
    const { exitCode, stderr } = await covey('node2', 'node', 'remove', NEW_NODE);
    expect([exitCode, stderr]).toEqual([
      72,
      expect.stringContaining(`${NEW_NODE} is still the replica of ${shortName(app)}.`),
    ]);
  });

  it('is removed once it has no role, and the cluster is healthy again', async () => {
    await deploy('node3', app.http, '--master', 'node1');
    expect(await must('node2', 'covey', 'node', 'remove', NEW_NODE)).toContain(
      `Removed ${NEW_NODE} from the cluster.`,
    );
    await waitForState('left');
    expect(await countVoters()).toBe(3);
    await eventually(
      () => must('node3', 'covey', 'status'),
      (result) => result.includes('All is well.'),
    );
    await expectNotesVia(...NODES);
  });

  it('is no longer listed after a second `covey node remove`', async () => {
    await must('node3', 'covey', 'node', 'remove', NEW_NODE);
    await waitForState('none');
  });
});

it('an uninvolved app served every request through every node during the membership changes', async () => {
  const { failed, served } = await traffic.end();
  expect(failed).toEqual([]);
  for (const node of NODES) expect(served[node]).toBeGreaterThan(20);
});
