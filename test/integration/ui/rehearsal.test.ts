import { expect, test } from 'vitest';
import type { Progress } from '../../../src/generated/covey/v1/Progress.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { addConfigResponses } from '../../support/fake-responses/config.ts';
import { findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

const app = 'shop_main.41111';
const digests = { running: 'sha256:a', newest: 'sha256:a' };
const newer = (change: string, image: string) => ({ change, image, tag: image.split(':')[1] });
const wiki = {
  ...digests,
  image: 'wiki:1.4.2',
  newerTags: [newer('patch', 'wiki:1.4.7'), newer('major', 'wiki:2.0.0')],
};
const images = [
  { ...digests, service: 'db', image: 'postgres:17', outdated: true, tagsError: 'No <b>route</b>.' },
  { ...wiki, service: 'web' },
  { ...wiki, service: 'worker' },
  { ...digests, service: 'api', image: 'node:22', base: true, newerTags: [newer('major', 'node:24')] },
];

test('newer images and tags are rehearsed from the settings, and a pass leads to the deploy', async () => {
  const requests: object[] = [];
  async function* run(_method: string, request): AsyncGenerator<Progress> {
    requests.push(request);
    yield { step: { id: 'build', node: 'node1', title: 'build the images', state: 'DONE' } };
    const image = request.rehearsal?.images.web;
    if (image === 'wiki:2.0.0') throw new CoveyError('failed', 'The migration has failed.');
    const rehearsal = { id: image ? '' : 'r1', node: 'node2', waitMs: 4_000, found: 'shop.test: 200' };
    yield { outcome: { app, ...(request.rehearsal && { rehearsal }) } };
  }
  const { page, navigate, waitForText, byRole, errors } = await openUi({
    run,
    prepare: (cluster) => {
      addConfigResponses(cluster);
      cluster.responses.Outdated = () => ({ images, problems: [] });
    },
  });
  const rehearse = async (image: string) => {
    await navigate(`#/app/${app}/settings`);
    await byRole('button', `Rehearse ${image}`).click();
    await byRole('button', 'Start the rehearsal').click();
  };
  await navigate(`#/app/${app}/settings`);
  await waitForText('Cannot check for newer tags: No <b>route</b>.');
  await waitForText('Change its tag in the Dockerfile.');
  expect(await page.$('[aria-label="Rehearse node:24"]')).toBeNull();
  expect(await findAccessibilityViolations(page)).toEqual([]);

  await rehearse('postgres:17');
  await waitForText('clients would wait about 4');
  await byRole('button', 'Deploy these images').click();
  await page.locator('dialog [type=submit]:not([aria-disabled])::-p-text(Deploy)').click();
  await page.waitForSelector('dialog', { hidden: true });

  await rehearse('wiki:1.4.7');
  await waitForText('service worker in the compose file to image: wiki:1.4.7');
  expect(await page.$('main ::-p-text(Deploy these images)')).toBeNull();
  await rehearse('wiki:2.0.0');
  await waitForText('The migration has failed.');

  const rehearsed = { sameCommit: true, planOnly: true };
  expect(requests).toMatchObject([
    { ...rehearsed, newestImages: true, rehearsal: { images: {} } },
    { sameCommit: true, rehearsalId: 'r1' },
    { ...rehearsed, newestImages: false, rehearsal: { images: { web: 'wiki:1.4.7', worker: 'wiki:1.4.7' } } },
    rehearsed,
  ]);
  expect(requests[1]).not.toHaveProperty('planOnly');
  expect(errors).toEqual([]);
});
