import { expect, it } from 'vitest';
import {
  type PinOptions,
  PRE_STOP_LABEL,
  pinModel,
  unpinModel,
} from '../../../../src/docker/compose/pinned.ts';

const declared = { name: 'shop', services: { web: { image: 'nginx' } } };
const pinOptions: PinOptions = { images: {}, logLimits: undefined, tenant: { name: 'agency' } };

it("a tenant's service without hooks overrides the hook label that its image may have", () => {
  const model = pinModel(declared, pinOptions);
  expect(model).toMatchObject({ services: { web: { labels: { [PRE_STOP_LABEL]: '[]' } } } });
  expect(unpinModel(model)).toEqual(declared);
});
