import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { formatOperations, type PastOperation } from '../../../../src/app/history.ts';
import { projectOf } from '../../../../src/app/identity.ts';
import { recordSchema } from '../../../../src/app/record.ts';
import type { Kv } from '../../../../src/consul/kv.ts';
import { formatEnvFileLine } from '../../../../src/docker/compose/secret-variables.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { engineWithRemovalHook } from '../../../../src/docker/removal-hook.ts';
import type { PreviousLogsRequest } from '../../../../src/generated/covey/v1/PreviousLogsRequest.ts';
import {
  readSavedLogHandler,
  savedLogsHandler,
} from '../../../../src/handlers/containers/previous/node-saved-logs.ts';
import { previousLogsHandler } from '../../../../src/handlers/containers/previous/previous-logs.ts';
import { createLogSaver } from '../../../../src/handlers/containers/previous/saver.ts';
import { openSavedLogStore } from '../../../../src/handlers/containers/previous/store.ts';
import type { Caller } from '../../../../src/rpc/handler.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import { app, cleanup, fakeMembers, startContainer, startNodes, useNodes } from './app-nodes.ts';

useNodes();

const SECRET = 'pa$$"word-1';
const GRACEFUL = `trap 'echo bye; exit' TERM; echo "hello $TOKEN"; while :; do sleep 0.1; done`;

test('the logs of a replaced and of a failed release are saved, and read through another node', async () => {
  const deployRoot = await mkdtemp(join(tmpdir(), 'covey-previous-'));
  cleanup.add(() => rm(deployRoot, { recursive: true }));
  const project = projectOf(app);
  const dirOf = (release: string) => join(deployRoot, `${app}-${release}`);
  const labelOf = (release: string) => [
    '--label',
    `com.docker.compose.project.working_dir=${dirOf(release)}`,
  ];
  const secretFile = { path: join(deployRoot, 'TOKEN'), name: 'TOKEN', uid: 0, gid: 0, mode: 0o400 };
  const files = [{ ...secretFile, optional: false, isVariable: true }];
  for (const release of ['one', 'two']) await mkdir(dirOf(release));
  await writeFile(secretFile.path, formatEnvFileLine('TOKEN', SECRET));
  const pinned = { services: {}, 'x-covey-variables': { files, services: {} } };
  await writeFile(join(dirOf('one'), 'covey.compose.yml'), JSON.stringify(pinned));

  const record = recordSchema.parse({
    repo_url: 'r',
    branch: 'b',
    master: 'node2',
    deploy_id: 'one',
    owner: 'ann',
  });
  const docker = createDockerEngine();
  const store = openSavedLogStore(join(deployRoot, 'saved'));
  const warn = vi.fn();
  const saver = createLogSaver({
    engine: docker,
    store,
    deployRoot,
    compose: { redactor: async () => (text) => text },
    variables: { readSecret: async () => Buffer.alloc(0) },
    recordOf: () => record,
    findContainer: () => undefined,
    logger: { warn },
  });
  const engine = engineWithRemovalHook(docker, saver.beforeRemoval);
  async function removeAll(): Promise<void> {
    const containers = await engine.containers({ project });
    await Promise.all(containers.map(({ id }) => engine.stopContainer(id)));
    for (const { id } of containers) await engine.removeContainer(id);
  }
  const printed = (name: string, text: string) =>
    vi.waitFor(async () => expect(await docker.logs(name, { lines: 5 })).toContain(text), 30_000);

  const [web] = await Promise.all([
    startContainer('node2', 'web', GRACEFUL, [
      ...labelOf('one'),
      '--env',
      `TOKEN=${SECRET}`,
      '--log-driver',
      'local',
    ]),
    startContainer('node2', 'mute', 'echo lost', [...labelOf('one'), '--log-driver', 'none']),
  ]);
  await printed(web, 'hello');
  const step = { app, operation: 'two', action: { kind: 'start', folder: dirOf('two'), project } };
  await saver.aroundStep({ ...step, undoes: false }, async () => {
    await removeAll();
    await printed(await startContainer('node2', 'web', 'echo crash >&2; exit 1', labelOf('two')), 'crash');
  });
  await saver.aroundStep({ ...step, undoes: true }, removeAll);

  const placement = { master: 'node2', slave: null };
  const times = { by: 'ann', begun: 1, ended: 2, coordinator: 'node1', pending: false };
  const failure: PastOperation = {
    ...times,
    id: 'two',
    operation: 'deploy',
    outcome: 'failed',
    to: placement,
  };
  const keys = new Map([
    [`app/${app}`, JSON.stringify(record)],
    [`covey/history/${app}`, formatOperations([failure])],
  ]);
  const kv = {
    get: async (key: string) => (keys.has(key) ? { key, value: keys.get(key) } : undefined),
  } as Kv;
  const down: string[] = [];
  let caller: Caller = { name: 'alice', role: 'operator' };
  const { node1 } = await startNodes((node, peer) => {
    const handler = previousLogsHandler({ kv, peer, members: fakeMembers(down) });
    const deps = { node, store, saver, engine };
    return {
      Cluster: { PreviousLogs: (request, call) => handler(request, { ...call, caller }) },
      Peer: { SavedLogs: savedLogsHandler(deps), ReadSavedLog: readSavedLogHandler(deps) },
    };
  });
  async function read(request: PreviousLogsRequest = {}) {
    const events = await Array.fromAsync(node1.stream(clusterMethods.PreviousLogs, { app, ...request }, {}));
    return events.map(({ part, line, warning }) =>
      part ? `${part.release} ${part.failed ? 'failed' : 'good'}` : (line?.line.toString() ?? warning),
    );
  }

  const failed = ['two failed', 'crash'];
  const unreadable = expect.stringMatching(/^Lines of \S+-mute-\S+ were not saved/);
  expect(await read()).toEqual(['one good', unreadable, `hello \${TOKEN}`, 'bye', ...failed]);
  expect(await read({ outcome: 'GOOD', service: 'web', tail: 1 })).toEqual(['one good', 'bye']);
  expect(await read({ release: 'tw', since: '1h' })).toEqual(failed);
  expect(await read({ outcome: 'FAILED', since: '2999-01-01T00:00:00Z' })).toEqual(['two failed']);
  await expect(read({ service: 'db' })).rejects.toMatchObject({ hint: expect.stringContaining('mute, web') });
  expect(warn).not.toHaveBeenCalled();

  down.push('node2');
  await expect(read()).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('node2'),
  });
  down.pop();

  // Another tenant sees nothing, with or without a record, and neither does a later owner.
  caller = { name: 'bob', role: 'tenant' };
  await expect(read()).rejects.toThrow(`There is no app ${app}.`);
  keys.set(`app/${app}`, JSON.stringify({ ...record, owner: 'bob' }));
  await expect(read()).rejects.toThrow('has no saved logs');
  keys.delete(`app/${app}`);
  await expect(read()).rejects.toThrow(`There is no app ${app}.`);
  caller = { name: 'ann', role: 'tenant' };
  expect(await read({ outcome: 'FAILED' })).toEqual(failed);
});
