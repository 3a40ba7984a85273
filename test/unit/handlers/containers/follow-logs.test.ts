import { expect, it } from 'vitest';
import type { KvEntry } from '../../../../src/consul/kv.ts';
import type { Container } from '../../../../src/docker/containers.ts';
import type { LogLine, LogOptions } from '../../../../src/docker/log-lines.ts';
import {
  type ContainerLogDeps,
  followContainerLogs,
} from '../../../../src/handlers/containers/follow-logs.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createFeed } from '../../../support/feed.ts';

const app = 'shop_master.ddb14';
const run = (id: string, start: number) =>
  ({ id, name: `shop-${id}`, service: id, startedAt: new Date(start) }) as Container;

/**
 * Simulates the node n1. Each run of a container logs one line with the requested tail and time.
 */
function fakeNode() {
  const containers = createFeed<Container[]>();
  const records = createFeed<{ entries: KvEntry[] }>();
  let runs = 0;
  const deps = {
    node: 'n1',
    kv: { watch: (_: string, signal: AbortSignal) => records.watch(signal) },
    engine: {
      watchContainers: ({ signal }: { signal: AbortSignal }) => containers.watch(signal),
      async *logLines(id: string, { tail, since }: LogOptions): AsyncGenerator<LogLine> {
        const line = Buffer.from(`${id}, ${tail} lines since ${since}`);
        yield { stream: 'stdout', time: `time ${++runs}`, line, partial: false };
      },
    },
  } as unknown as ContainerLogDeps;
  const master = (name: string) => {
    const value = JSON.stringify({ repo_url: 'https://h/shop', branch: 'master', master: name });
    records.put({ entries: [{ key: `app/${app}`, value, modifyIndex: 1, createIndex: 1 }] });
  };
  const over = new AbortController();
  const selector = { app, service: '', container: '', node: '' };
  const log = followContainerLogs(deps, selector, { tail: 5, since: undefined }, over.signal);
  const next = async () => String((await log.next()).value?.line);
  return { containers, master, over, log, next };
}

it('follows a container across restarts and a new container from its first line, until the app moves', async () => {
  const { containers, master, log, next } = fakeNode();
  master('n1');
  containers.put([run('web', 1)]);
  expect(await next()).toBe('web, 5 lines since undefined');
  const restarted = next();
  containers.put([run('web', 1)]);
  containers.put([run('web', 2)]);
  expect(await restarted).toBe('web, 10000 lines since time 1');
  const added = next();
  containers.put([run('web', 2), run('db', 3)]);
  expect(await added).toBe('db, 10000 lines since undefined');
  const end = log.next();
  master('n2');
  expect(await end).toEqual({ value: undefined, done: true });
});

it('rejects with the abort reason while it is waiting for a container to restart', async () => {
  const { containers, master, over, log, next } = fakeNode();
  master('n1');
  containers.put([run('web', 1)]);
  await next();
  const waiting = log.next();
  over.abort(new CoveyError('cancelled', 'enough'));
  await expect(waiting).rejects.toThrow('enough');
});
