import { expect, it } from 'vitest';
import { checkResultText } from '../../../../src/cli/apps/check-text.ts';
import { routeApp } from '../../../support/routed-app.ts';

it('lists the data and the needs of a project whose domain has no port', () => {
  const { summary } = routeApp({ app: {} }, { domains: ['shop.example.com'] });
  const paths = [{ path: 'old', mounts: ['app:/data'], protection: 'external' as const, unprotected: true }];
  const text = checkResultText(
    {
      dir: '/shop',
      mode: 'up',
      project: 'shop',
      problems: summary.problems,
      warnings: [],
      warningDetails: [],
      unprotected: paths,
      summary: { ...summary, paths, needs: ['the volume old'] },
      caddyfiles: [],
      serviceJson: false,
      checks: [],
    },
    false,
  );
  expect(text).toMatch(/No web port.*NOT PROTECTED.*the volume old/s);
});
