import { expect, test } from 'vitest';
import { undecidedLabelsOf } from '../../../src/app/settings/routes/labels/undecided.ts';
import type { UpRequest } from '../../../src/generated/covey/v1/UpRequest.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { routeApp } from '../../support/routed-app.ts';
import { expectTexts, findAccessibilityViolations, useBrowser } from './browser.ts';
import { openPage } from './configuration-pages.ts';

useBrowser();

const app = 'shop_main.41111';
const HOST = 'p.example.com';
const LABEL = 'traefik.http.routers.web.middlewares=sso@file';
const labels = {
  'traefik.http.routers.web.rule': `Host(\`${HOST}\`)`,
  'traefik.http.routers.web.middlewares': 'sso@file',
  'traefik.http.services.web.loadbalancer.server.port': '81',
};
const PROTECT = `Require a covey sign-in for ${HOST}`;
const IGNORE = `Ignore the label ${LABEL}`;

/** Opens a page whose plans are those of a project with a middleware that covey cannot apply. */
async function openLabelled(hash: string) {
  const ui = await openPage(hash);
  const { Plan: plan } = ui.responses;
  ui.responses.Plan = (request) => {
    const {
      addDomains = [HOST],
      protect = [],
      ignoreLabels = [],
      listProblems,
    }: UpRequest = Object(request.up);
    const { problems, siteLabels } = routeApp(
      { web: { labels } },
      {
        domains: addDomains,
        settings: { ignored_labels: ignoreLabels },
        context: { protectedSites: protect },
      },
    ).summary;
    if (problems.length > 0 && !listProblems) throw new CoveyError('invalid', problems.join(' '));
    const undecidedLabels = undecidedLabelsOf(
      siteLabels,
      protect.map((site) => ({ site, id: '' })),
    );
    const reply = Object(plan?.(request));
    return { plan: { ...reply.plan, summary: { ...reply.plan.summary, problems, undecidedLabels } } };
  };
  return { ...ui, toggle: (name: string) => ui.byRole('checkbox', name).click() };
}

test('a new app with an unsupported label is deployed only after a choice for its current domain', async () => {
  const { page, fill, click, toggle, shows, sent, errors } = await openLabelled('#/new/compose');
  await fill('Compose file', 'services: { web: { image: photos } }');
  await fill('Domain', 'old.example.com');
  await toggle('Require a covey sign-in for old.example.com');
  await page.waitForSelector('main .primary:enabled');
  await fill('Domain', HOST);
  await shows(PROTECT);
  await shows('Require a sign-in, or ignore the proxy labels.');
  expect(await page.$('main .primary:enabled')).toBeNull();
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await toggle(PROTECT);
  await shows(`covey up --protect ${HOST} --name photos`);
  await click('Deploy');
  await expect.poll(() => sent.Up).toMatchObject({ addDomains: [HOST], protect: [HOST], ignoreLabels: [] });
  expect(errors).toEqual([]);
});

test('a domain is added without an unsupported label only if the user ignores that label', async () => {
  const { page, fill, click, toggle, submit, shows, sent } = await openLabelled(`#/app/${app}/domains`);
  await click('Add a domain');
  await fill('Domain', HOST);
  await shows(IGNORE);
  await expectTexts(page, 'dialog [type=submit]').toEqual(['Show the plan']);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await toggle(IGNORE);
  await shows(`covey domain add ${app} ${HOST} --ignore-label`);
  await submit('Apply and deploy');
  expect(sent.Up).toMatchObject({ app, addDomains: [HOST], protect: [], ignoreLabels: [LABEL] });
});

test('an adoption can protect a site that has an unsupported label', async () => {
  const { click, toggle, submit, sent } = await openLabelled('#/app/mail_stable.41111/domains');
  await click('Adopt');
  await toggle(PROTECT);
  await submit('Adopt');
  expect(sent.Up).toMatchObject({ adopt: true, protect: [HOST] });
});
