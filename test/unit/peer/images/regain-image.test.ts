import { expect, it } from 'vitest';
import type { Members } from '../../../../src/consul/members.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { imageRegainer } from '../../../../src/peer/images/images.ts';

const { signal } = new AbortController();

/** Node n1, where n2 is not alive and others give what a test says; and whom it has asked. */
function regainer(answers: Record<string, CoveyError | undefined>) {
  const asked: string[] = [];
  const members = {
    list: async () =>
      ['n1', 'n2', ...Object.keys(answers)].map((name) => ({
        name,
        state: name === 'n2' ? 'failed' : 'alive',
      })),
  } as unknown as Pick<Members, 'list'>;
  const take = async (node: string, names: readonly string[]) => {
    asked.push(`${node} ${names}`);
    const error = answers[node];
    if (error) throw error;
    return { bytes: 1 };
  };
  const deps = { node: 'n1', members, logger: createLogger({ level: 'silent' }) };
  return {
    asked,
    regain: imageRegainer({ ...deps, take }),
    insecure: imageRegainer({ ...deps, take: undefined }),
  };
}

it('an image that is gone comes from the first live node that gives it', async () => {
  const lacks = new CoveyError('not-found', 'n3 has none');
  const { asked, regain, insecure } = regainer({ n3: lacks, n4: undefined, n5: undefined });
  expect([await regain('image', signal), asked]).toEqual([true, ['n3 image', 'n4 image']]);
  expect([await insecure('image', signal), asked.length]).toEqual([false, 2]);
  expect(await regainer({ n3: lacks }).regain('image', signal)).toBe(false);
});

it('nobody else is asked where there is no room for it here', async () => {
  const full = new CoveyError('refused', "Docker's disk is full");
  const { asked, regain } = regainer({ n3: full, n4: undefined });
  await expect(regain('image', signal)).rejects.toBe(full);
  expect(asked).toEqual(['n3 image']);
});
