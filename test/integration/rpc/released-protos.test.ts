import { join } from 'node:path';
import { expect, it } from 'vitest';
import { withCheckout } from '../../../lab/past-peer.ts';
import { RELEASES } from '../../../lab/releases.ts';
import { currentProtos, publishedProtos } from '../../support/proto-baseline.ts';
import { incompatibilities } from '../../support/proto-compatibility.ts';

it.each(Object.entries(RELEASES))('proto/baseline.json covers the complete API of %s', async (_, commit) => {
  const released = await withCheckout(commit, undefined, async (checkout) =>
    currentProtos(join(checkout, 'proto')),
  );
  expect(incompatibilities(released, publishedProtos())).toEqual([]);
});
