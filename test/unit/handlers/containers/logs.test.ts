import { expect, it } from 'vitest';
import type { LogsRequest } from '../../../../src/generated/covey/v1/LogsRequest.ts';
import { logsHandler } from '../../../../src/handlers/containers/logs.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' as const } };
const request = { app: 'shop', service: 'web', container: '', since: '1h', follow: true, node: '' };

const baseRecord = {
  repo_url: 'https://h/shop',
  branch: 'master',
  balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts: [] },
};

/** Simulates an app whose master is each of these nodes in turn. Each node's log has one line. */
function cluster(...masters: string[]) {
  const calls: [string, LogsRequest][] = [];
  const deps = fakeContext({
    kv: {
      list: async () => {
        const record = { ...baseRecord, master: masters.shift() };
        return [{ key: 'app/shop', value: JSON.stringify(record), modifyIndex: 1, createIndex: 1 }];
      },
    },
    members: async () => ['n1', 'n2'].map((name) => ({ name, state: 'alive' })),
    peer: fakePeers({
      async *ContainerLogs(node, nodeRequest) {
        calls.push([node, nodeRequest as LogsRequest]);
        yield { container: node };
      },
    }),
  });
  return { calls, read: logsHandler(deps) };
}

it('follows an app to its new master from the first line, and fails if that node stops streaming', async () => {
  const { calls, read } = cluster('n1', 'n2', 'n2');
  const seen: unknown[] = [];
  const reading = (async () => {
    for await (const { container } of read(request, call)) seen.push(container);
  })();
  await expect(reading).rejects.toMatchObject({
    code: 'unavailable',
    message: 'n2 stopped streaming the logs of shop.',
  });
  expect(seen).toEqual(['n1', 'n2']);
  expect(calls).toEqual([
    ['n1', request],
    ['n2', { ...request, tail: 10_000, since: '' }],
  ]);
});

it('finishes after one request without --follow', async () => {
  const { calls, read } = cluster('n1');
  await Array.fromAsync(read({ ...request, follow: false }, call));
  expect(calls).toHaveLength(1);
});

it('stays on the requested node even if the master changes', async () => {
  const { calls, read } = cluster('n1', 'n3');
  const reading = Array.fromAsync(read({ ...request, node: 'n2' }, call));
  await expect(reading).rejects.toMatchObject({ message: 'n2 stopped streaming the logs of shop.' });
  expect(calls).toEqual([['n2', { ...request, node: 'n2' }]]);
});
