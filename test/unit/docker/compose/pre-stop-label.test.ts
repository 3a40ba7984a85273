import { expect, it } from 'vitest';
import { opened, PRE_STOP_LABEL, type Seal, sealed } from '../../../../src/docker/compose/sealed.ts';

const declared = { name: 'shop', services: { web: { image: 'nginx' } } };
const pinOptions: Seal = { images: {}, logLimits: undefined, tenant: { name: 'agency' } };

it("a tenant's service without hooks overrides the hook label that its image may have", () => {
  const model = sealed(declared, pinOptions);
  expect(model).toMatchObject({ services: { web: { labels: { [PRE_STOP_LABEL]: '[]' } } } });
  expect(opened(model)).toEqual(declared);
});
