import { expect, it } from 'vitest';
import { routeApp } from '../../../support/routed-app.ts';

const build = { context: '/deploy/shop' };

it.each<[string, Record<string, object>, boolean]>([
  ['loses its build', { web: { build } }, false],
  ['is built with `pull_policy: build`', { web: { build, pull_policy: 'build' } }, true],
  ['is built if it no longer names an image', { web: { build, image: undefined } }, true],
  [
    'is built if another build uses it as a context',
    { web: { build }, worker: { build: { ...build, additional_contexts: { base: 'service:web' } } } },
    true,
  ],
])('a service that has run an existing image %s', (_, services, isBuilt) => {
  const { model, summary } = routeApp(services, { settings: { prebuilt: ['web'] } });
  expect([model.services.web?.build !== undefined, summary.services[0]?.built]).toEqual([isBuilt, isBuilt]);
});

it.each<[object, boolean]>([
  [{ image: 'example/web:1' }, true],
  [{ image: 'web', pull_policy: 'always' }, true],
  [{ image: 'web' }, false],
  [{ image: 'example/web:1', pull_policy: 'build' }, false],
])("a tenant's service with a build and %j is built, with a warning: %s", (keys, isWarned) => {
  const { summary } = routeApp({ web: { build, ...keys } }, { owner: 'agency' });
  expect(summary.services).toEqual([{ name: 'web', image: '', built: true }]);
  expect(summary.warnings?.some(({ message }) => message.includes('is always built'))).toBe(isWarned);
});
