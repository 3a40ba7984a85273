import { expect, it } from 'vitest';
import { concealValues } from '../../../../../src/docker/compose/settings/concealed.ts';

it("leaves a service's user readable, because seeding a volume reads it from the pinned file", () => {
  const variables = [{ name: 'UID', value: '1000', file: '.env' }];
  const set = { key: Buffer.alloc(32, 1).toString('base64'), variables };
  const model = { services: { db: { user: '1000:1000', environment: { OWNER: '1000' } } } };
  expect(concealValues({ model, files: [], declared: model }, set, new Set())).toMatchObject({
    services: { db: { user: '1000:1000', environment: { OWNER: expect.stringContaining('COVEY_VALUE') } } },
  });
});
