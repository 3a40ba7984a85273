import { expect, it } from 'vitest';
import { mixedVersionsSource, peerVersionsCheck } from '../../../../src/handlers/nodes/updates.ts';

const noticesFor = (...nodes: { version: string; commit?: string }[]) =>
  mixedVersionsSource({
    nodes: nodes.map((node, index) => ({ name: `n${index + 1}`, ...node })),
  } as Parameters<typeof mixedVersionsSource>[0]).flat();

it.each([
  [
    'versions',
    [{ version: '0.5.0' }, { version: '0.6.0' }, { version: '0.5.0' }],
    '0.5.0 on n1, n3; 0.6.0 on n2',
  ],
  ['commits', [{ version: '0.5.0' }, { version: '0.5.0', commit: 'abc' }], '0.5.0 on n1; 0.5.0 (abc) on n2'],
])('nodes with different %s are listed in a notice with the upgrade command', (_, nodes, groups) => {
  expect(noticesFor(...nodes)).toMatchObject([
    {
      reason: 'mixed-versions',
      severity: 'notice',
      message: `The nodes run different versions of covey: ${groups}.`,
      fix: expect.stringContaining('covey cluster upgrade'),
    },
  ]);
});

it('there is no notice if all nodes that report a version have the same one', () => {
  expect(noticesFor({ version: '0.5.0' }, { version: '' }, { version: '0.5.0' })).toEqual([]);
});

it('a node before the previous release is a problem with the upgrade path', () => {
  expect(noticesFor({ version: '0.6.0' }, { version: '0.4.0' })).toMatchObject([
    {
      reason: 'peer-too-old',
      severity: 'error',
      message: expect.stringContaining('n2 runs 0.4.0'),
      fix: expect.stringContaining('Upgrade to 0.5.0 first'),
    },
  ]);
});

it.each([
  ['0.4.0', { state: 'warning', hint: expect.stringContaining('Upgrade to 0.5.0 first') }],
  ['0.5.0', { state: 'ok' }],
  ['', { state: 'ok' }],
])('the doctor checks a node that reports the version "%s"', async (version, finding) => {
  const check = peerVersionsCheck(() => [{ name: 'n2', version }]);
  expect(await check.run(new AbortController().signal)).toMatchObject(finding);
});
