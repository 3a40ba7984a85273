import { expect, test } from 'vitest';
import { parseYamlNodes } from '../../../../src/app/tenant/yaml-nodes.ts';
import { describeDifferences, inferProfiles } from '../../../../src/cli/import/plan/differences.ts';
import {
  assertOnlyChosenHosts,
  portsClosedInRehearsal,
  rehearsalNameOf,
} from '../../../../src/cli/import/plan/rehearsal.ts';
import { recoverShellVariables } from '../../../../src/cli/import/plan/shell-variables.ts';
import { bindMount, hostContainer } from './host-fixtures.ts';

type Values = Record<string, string>;

test.each<[string, string, Values, Values, Values]>([
  ['a missing variable', 'environment: { A: $X }', { A: 'p$w' }, {}, { X: 'p$w' }],
  ['an unset variable', 'environment: { A: $X }', { A: '' }, {}, { X: '' }],
  ['a name without a value', 'environment: [A]', { A: '1' }, {}, { A: '1' }],
  ['a name with a null value', 'environment:\n      A:', { A: '1' }, {}, { A: '1' }],
  [
    'a part of a value',
    'environment: ["A=pg://$U:$X@db"]',
    { A: 'pg://me:a.b@db' },
    { U: 'me' },
    { X: 'a.b' },
  ],
  ['an overridden default', `environment: { A: "\${X:-dev}" }`, { A: 'prod' }, {}, { X: 'prod' }],
  ['a default that applies', `environment: { A: "\${X:-dev}" }`, { A: 'dev' }, {}, {}],
  ['an env file that agrees', 'environment: { A: $X }', { A: '1' }, { X: '1' }, {}],
  ['an env file that was edited', 'environment: { A: $X }', { A: 'old' }, { X: 'new' }, { X: 'old' }],
  ['an ambiguous value', 'environment: { A: $X-$Y }', { A: 'a-b-c' }, {}, {}],
  [
    'an ambiguity that another value resolves',
    'environment: { A: $X-$Y, B: $Y }',
    { A: 'a-b-c', B: 'c' },
    {},
    { X: 'a-b', Y: 'c' },
  ],
  ['an escaped dollar sign', 'environment: { A: $$X }', { A: '$X' }, {}, {}],
  ['a built-in variable', 'environment: { A: $PWD }', { A: '/srv' }, {}, {}],
  ['an image tag', 'image: web:$TAG', {}, {}, { TAG: '1' }],
  ['a port', 'ports: ["$PORT:80"]', {}, {}, { PORT: '8080' }],
  ['a mounted path', 'volumes: ["$DIR/db:/data"]', {}, {}, { DIR: '/mnt' }],
  ['a relative mounted path', 'volumes: ["$DIR/db:/data"]', {}, { DIR: '.' }, {}],
])('recovering variables handles %s', (_, service, environment, known, expected) => {
  const container = hostContainer('web', {
    environment: new Map(Object.entries(environment)),
    ports: ['8080:80', '8080:80/tcp'],
    mounts: [bindMount('/mnt/db', '/data')],
  });
  const documents = parseYamlNodes(`services:\n  web:\n    ${service}\n`);
  const recovered = recoverShellVariables(documents, [container], new Map(Object.entries(known)));
  expect(Object.fromEntries(recovered)).toEqual(expected);
});

test('a value that a later compose file overrides recovers no variable', () => {
  const files = ['$X', 'fixed'].flatMap((value) =>
    parseYamlNodes(`services: { web: { environment: { A: ${value} } } }`),
  );
  const container = hostContainer('web', { environment: new Map([['A', 'fixed']]) });
  expect(recoverShellVariables(files, [container], new Map()).size).toBe(0);
});

test('the inferred profile starts the fewest services that are not running', () => {
  const profiles = new Map([
    ['worker', ['all', 'jobs']],
    ['debug', ['all']],
  ]);
  expect(inferProfiles(profiles, ['web', 'worker'])).toEqual(['jobs']);
  expect(inferProfiles(profiles, ['web'])).toEqual([]);
});

test('differences from the compose file name variables but not their values', () => {
  const services = { web: { image: 'web:2', environment: { A: 'secret', B: '$$1' } }, db: {} };
  const web = hostContainer('web', { environment: new Map([['B', '$1']]) });
  expect(describeDifferences(services, [web, hostContainer('orphan')])).toEqual([
    'Service web runs web:1, but the compose file names web:2. The running image is imported.',
    'Service web will get other values than it has now for A.',
    'Service orphan runs, but is not in the compose file. It is not imported.',
    'Service db is not running, but will be started in the cluster.',
  ]);
});

test('a rehearsal gets a valid name of its own, and none of the ports and domains of the real app', () => {
  expect(rehearsalNameOf('shop')).toBe('shop-rehearsal');
  expect(rehearsalNameOf('a'.repeat(40))).toHaveLength(40);
  const port = { service: 'web', target: '80', protocol: 'tcp', reach: 'every-node' as const };
  const ports = ['25', '6000-6010', '', '99'].map((published) => ({ ...port, published }));
  expect(portsClosedInRehearsal(ports, [99])).toEqual([25, 6000]);
  expect(() => assertOnlyChosenHosts(['shop.test', 'copy.test'], ['copy.test'])).toThrow(
    'would serve shop.test,',
  );
});
