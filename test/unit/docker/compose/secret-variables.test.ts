import { expect, it } from 'vitest';
import {
  valuelessVariables,
  variableFilesOf,
  withoutVariableFiles,
  withVariableFiles,
} from '../../../../src/docker/compose/secret-variables.ts';

const config = {
  services: {
    web: { environment: { PASSWORD: null, KEY: null, MODE: 'fast' } },
    task: { environment: { KEY: null, LATER: null }, profiles: ['tools'] },
    other: { image: 'x' },
  },
};
const options = { directory: '/run/covey-secrets', project: 'shop', names: ['KEY', 'LATER', 'MODE'] };
const path = (name: string) => `/run/covey-secrets/shop/variables/${name}`;

it('reads stored secrets for valueless variables from env files, and restores the declared model', () => {
  expect(valuelessVariables(config)).toEqual(['PASSWORD', 'KEY', 'LATER']);
  const model = withVariableFiles(config, options) as typeof config;
  const from = (...names: string[]) => names.map((name) => ({ path: path(name), required: false }));
  expect(model.services).toEqual({
    web: { environment: { PASSWORD: null, MODE: 'fast' }, env_file: from('KEY') },
    task: { environment: {}, profiles: ['tools'], env_file: from('KEY', 'LATER') },
    other: { image: 'x' },
  });
  const file = { uid: 0, gid: 0, mode: 0o400, isVariable: true };
  expect(variableFilesOf(model)).toEqual([
    { ...file, path: path('KEY'), name: 'KEY', optional: false },
    { ...file, path: path('LATER'), name: 'LATER', optional: true },
  ]);
  // Compose prints the values if the files exist.
  const { web } = model.services;
  const printed = {
    ...model,
    services: { ...model.services, web: { environment: { ...web.environment, KEY: 'v' } } },
  };
  expect(withoutVariableFiles(printed)).toEqual(config);
  expect(withoutVariableFiles(model)).toEqual(config);
});

it('leaves a model without secret variables unchanged', () => {
  expect(withVariableFiles(config, { ...options, names: [] })).toBe(config);
  expect([withoutVariableFiles(config), variableFilesOf(config)]).toEqual([config, []]);
});
