import { expect, it } from 'vitest';
import type { ConsulMembers } from '../../../../src/consul/members.ts';
import { createMissingImageFetcher } from '../../../../src/handlers/images/image-transfers.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';

const { signal } = new AbortController();

/**
 * Sets up node n1. Node n2 has failed, and each other node succeeds or throws as `results`
 * specifies. `asked` lists the queried nodes.
 */
function setUp(results: Record<string, CoveyError | undefined>) {
  const asked: string[] = [];
  const members = {
    list: async () =>
      ['n1', 'n2', ...Object.keys(results)].map((name) => ({
        name,
        state: name === 'n2' ? 'failed' : 'alive',
      })),
  } as unknown as Pick<ConsulMembers, 'list'>;
  const take = async (node: string, names: readonly string[]) => {
    asked.push(`${node} ${names}`);
    const error = results[node];
    if (error) throw error;
    return { bytes: 1 };
  };
  const deps = { node: 'n1', members, logger: createLogger({ level: 'silent' }) };
  return {
    asked,
    regain: createMissingImageFetcher({ ...deps, take }),
    insecure: createMissingImageFetcher({ ...deps, take: undefined }),
  };
}

it('fetches a missing image from the first live node that has it', async () => {
  const notFound = new CoveyError('not-found', 'n3 has none');
  const { asked, regain, insecure } = setUp({ n3: notFound, n4: undefined, n5: undefined });
  expect([await regain('image', signal), asked]).toEqual([true, ['n3 image', 'n4 image']]);
  expect([await insecure('image', signal), asked.length]).toEqual([false, 2]);
  expect(await setUp({ n3: notFound }).regain('image', signal)).toBe(false);
});

it('tries no further node if the local disk is full', async () => {
  const full = new CoveyError('refused', "Docker's disk is full");
  const { asked, regain } = setUp({ n3: full, n4: undefined });
  await expect(regain('image', signal)).rejects.toBe(full);
  expect(asked).toEqual(['n3 image']);
});
