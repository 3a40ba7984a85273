import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { resolveContainerNode } from '../../../../src/handlers/containers/app-containers.ts';

const existing = {
  name: 'shop',
  index: 1,
  record: parseRecord(
    'shop',
    JSON.stringify({
      repo_url: 'u',
      branch: 'b',
      master: 'n1',
      slave: 'n4',
      balanced: { nodes: ['n1', 'n2', 'n3'], services: ['web'], hosts: [] },
    }),
  ),
};
const members = (...failed: string[]) =>
  ['n1', 'n2', 'n3', 'n4'].map((name) => ({
    name,
    address: '10.0.0.1',
    server: true,
    state: failed.includes(name) ? ('failed' as const) : ('alive' as const),
  }));

it.each([
  ['no node', '', 'n1'],
  ['the master', 'n1', 'n1'],
  ['an additional node', 'n3', 'n3'],
])('a request for %s resolves to a node that runs the app', (_, requested, node) => {
  expect(resolveContainerNode(existing, requested, members())).toBe(node);
});

it('an additional node can be requested while the master is down', () => {
  expect(resolveContainerNode(existing, 'n2', members('n1'))).toBe('n2');
});

it.each([
  [
    'the replica, which runs no services',
    'n4',
    'shop runs no services on n4.',
    "Choose one of the app's nodes: n1, n2, n3.",
  ],
  ['an unknown node', 'x', 'shop runs no services on x.', "Choose one of the app's nodes: n1, n2, n3."],
  [
    'a node that is down',
    'n2',
    'n2, which runs services of shop, is down or unreachable.',
    "Choose another of the app's nodes: n1, n2, n3. Run `covey node list` to see which are alive.",
  ],
])('rejects a request for %s', (_, requested, message, hint) => {
  const refused = expect.objectContaining({ code: 'refused', message, hint });
  expect(() => resolveContainerNode(existing, requested, members('n2'))).toThrow(refused);
});

it('rejects a master that is down, whether or not the request names it', () => {
  for (const requested of ['', 'n1'])
    expect(() => resolveContainerNode(existing, requested, members('n1'))).toThrow(
      'n1, the master of shop, is down or unreachable.',
    );
});
