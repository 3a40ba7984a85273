import { describe, expect, it } from 'vitest';
import { volumesHandler } from '../../../../src/handlers/volumes/volumes.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { node, onMaster, record } from '../volume-fixtures.ts';

describe('the Volumes call', () => {
  const memory = fakeMemory({
    nodes: [node('node1', onMaster), { name: 'node2', reachable: false }],
    records: {
      shop: JSON.stringify(record()),
      wiki: JSON.stringify(record({ volumes: ['pages'] })),
      broken: '{',
    },
  });
  const deps = fakeContext({ memory });
  const listVolumes = async (name: string) => {
    const call = {
      signal: new AbortController().signal,
      caller: { name: 'alice', role: 'operator' as const },
    };
    return (await volumesHandler(deps)({ app: name, retention: false }, call)).volumes?.map(
      ({ app: appName, volume }) => [appName, volume],
    );
  };

  it('lists the volumes of all readable apps, or of one app', async () => {
    expect(await listVolumes('')).toEqual([
      ['shop', 'db'],
      ['wiki', 'pages'],
    ]);
    expect(await listVolumes('wiki')).toEqual([['wiki', 'pages']]);
  });

  it('rejects an unknown app and an unreadable record', async () => {
    await expect(listVolumes('nothing')).rejects.toMatchObject({ code: 'not-found' });
    await expect(listVolumes('broken')).rejects.toMatchObject({ code: 'invalid' });
  });
});
