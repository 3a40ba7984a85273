import { expect, it } from 'vitest';
import { readApp } from '../../../../src/cluster/view.ts';
import { createCertificateLister } from '../../../../src/handlers/certificates/list.ts';
import { createSiteCa, DAY_MS } from '../../../support/certificates.ts';

it("lists the issuer and expiry of an app's site certificates, and skips corrupt ones", async () => {
  const { certificate } = await createSiteCa();
  const record = { repo_url: 'r', branch: 'b', master: 'n1', domains: ['a.example', 'b.example:8443'] };
  const list = createCertificateLister({
    view: () => ({ apps: [readApp('shop', JSON.stringify(record), 1)], maintenance: new Set(), members: [] }),
    storage: {
      certificates: async ([first = '', ...others]) => [
        await certificate(first),
        ...others.map((host) => ({ issuer: 'x', host, certificate: 'torn', key: '', metadata: '' })),
      ],
    },
  });
  const [own, ...others] = await list('shop');
  expect(own).toMatchObject({ host: 'a.example', issuer: expect.stringMatching(/covey/i) });
  expect(own?.until).toBeGreaterThan(Date.now() + 700 * DAY_MS);
  expect(others).toEqual([]);
  expect(await list('blog')).toEqual([]);
});
