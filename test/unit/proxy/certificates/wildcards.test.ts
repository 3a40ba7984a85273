import { expect, it, vi } from 'vitest';
import { createWildcardCertificateLoader } from '../../../../src/proxy/certificates/wildcards.ts';
import { createSiteCa, DAY_MS } from '../../../support/certificates.ts';

const HOSTS = ['*.example.com'];

it('loads a stored certificate, retains it while its files are unreadable, and drops it at its expiry', async () => {
  const stored = await (await createSiteCa()).certificate('shop');
  const pairs = [{ certificate: stored.certificate, key: stored.key }];
  const certificate = vi.fn().mockResolvedValue(undefined);
  const logger = { warn: vi.fn() };
  let now = Date.now();
  const loader = createWildcardCertificateLoader({
    storage: { certificate },
    issuer: () => 'ca',
    logger,
    now: () => now,
  });
  expect(await loader.load(HOSTS)).toEqual([]);
  expect(await loader.isOutdated()).toBe(false);

  certificate.mockResolvedValue(stored);
  expect(await loader.isOutdated()).toBe(true);
  expect(await loader.load(HOSTS)).toEqual(pairs);

  certificate.mockRejectedValueOnce(new Error('EIO'));
  expect(await loader.load(HOSTS)).toEqual(pairs);
  expect(logger.warn).toHaveBeenCalledOnce();
  expect(await loader.isOutdated()).toBe(false);

  now += 800 * DAY_MS;
  expect(await loader.isOutdated()).toBe(true);
  expect(await loader.load(HOSTS)).toEqual([]);
});
