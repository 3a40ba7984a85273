import { expect, it } from 'vitest';
import { certificateCopyJobs } from '../../../../src/handlers/certificates/certificate-copy-jobs.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { previewWildcardsOf } from '../../../../src/proxy/certificates/preview-wildcards.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { recordOnFirstNode } from '../../../support/records.ts';

const preview = { of: 'shop', label: 'cart', hosts: {}, until: 0 };
const record = (host: string, fields: object) =>
  JSON.stringify({ ...recordOnFirstNode('app'), slave: null, domains: [host], ...fields });

const view = fakeMemory({
  records: {
    shop: record('*.shop.example.com', { owner: 'agency' }),
    cart: record('cart.shop.example.com', { owner: 'agency', trial: preview, master: 'n2' }),
    deep: record('cart.www.shop.example.com', { owner: 'agency', trial: preview, master: 'n3' }),
    plain: record('plain.shop.example.com', { owner: 'agency', master: 'n3' }),
    tenant: record('tenant.shop.example.com', { owner: 'other', trial: preview, master: 'n3' }),
    staff: record('staff.shop.example.com', { trial: preview, master: 'n3' }),
  },
}).view();

it('only a preview of the same owner may use a wildcard certificate that covers its host', () => {
  expect(previewWildcardsOf(view)).toMatchObject([
    { host: 'cart.shop.example.com', wildcard: '*.shop.example.com', source: 'n1' },
  ]);
});

it("only the preview's node copies the wildcard certificate, without a delay, and reloads Caddy", async () => {
  const events: string[] = [];
  const jobsOn = (node: string) =>
    certificateCopyJobs({
      node,
      fetchCertificates: async (from, hosts) => {
        events.push(`${from} ${hosts}`);
        return [{ host: 'wildcard_.shop.example.com', issuer: 'ca', outcome: 'kept' }];
      },
      reload: () => events.push('reload'),
      logger: createLogger({ level: 'silent' }),
    }).jobs(view);
  expect(await jobsOn('n3')).toEqual([]);
  const [job] = await jobsOn('n2');
  expect(job?.due).toBeLessThanOrEqual(Date.now());
  await job?.run(new AbortController().signal);
  expect(events).toEqual(['n1 *.shop.example.com', 'reload']);
});
