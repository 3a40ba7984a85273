import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { releaseSchema } from '../../../../src/app/release.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-inspect-'));
});
afterEach(() => rm(directory, { recursive: true }));

const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'foo', fence: 1, operation: 'o' },
};

/** Calls `fill` to populate the release's directory, and returns the result of the step. */
const inspected = async (fill: () => Promise<unknown>, more: { isOld?: boolean } = {}) => {
  await fill();
  const compose = { config: async () => ({ services: { web: {} } }) };
  const actions = actionsWith({ compose, driver: 'ours' } as unknown as StepFakes);
  return actions.run(
    { kind: 'inspect', folder: directory, project: 'foo', commit: '0123abc', ...more },
    options,
  );
};
const serviceJson = () => join(directory, 'service.json');

it.each<[string, () => Promise<unknown>, string]>([
  ['exists', () => writeFile(serviceJson(), '{"name": "foo"}'), '{"name": "foo"}'],
  ['is missing', async () => undefined, ''],
])('returns the text of service.json, or an empty string, if the file %s', async (_, fill, text) => {
  expect(await inspected(fill)).toMatchObject({ serviceJson: text });
});

it('validates by the older rules unless the coordinator sets isOld to false', async () => {
  const check = { http: 'http://127.0.0.1:8500/', interval: '60s' };
  const fill = () => writeFile(serviceJson(), JSON.stringify({ name: 'foo', check }));
  expect(await inspected(fill)).toMatchObject({ serviceJson: expect.stringContaining('8500') });
  await expect(inspected(fill, { isOld: false })).rejects.toThrow('port 8500 is reserved on the node');
});

describe('comparing a release with the running one', () => {
  const data = { volumes: [{ source: 'd' }] };
  const startFirst = { labels: { 'covey.beside': 'true' } };
  /**
   * Inspects the release with these Compose results or errors, by directory. Also returns the
   * directories that were read.
   */
  async function read(configs: Record<string, object>, before?: string, signal = options.signal) {
    const readDirs: string[] = [];
    const config = async (dir: string) => {
      readDirs.push(dir);
      const services = configs[dir] ?? new CoveyError('invalid', `There is no compose file in ${dir}`);
      if (services instanceof CoveyError) throw services;
      return { services };
    };
    const compose = { config, redactor: async () => (text: string) => text };
    const deps = { compose, engine: { loggingDriver: async () => 'local' }, driver: 'ours' };
    const actions = actionsWith(deps as unknown as StepFakes);
    const inspect = {
      kind: 'inspect',
      folder: directory,
      project: 'foo',
      commit: '0123abc',
      before,
    } as const;
    return { release: await actions.run(inspect, { ...options, signal }), asked: readDirs };
  }
  const current = () => ({ [directory]: { web: startFirst, db: data } });

  it('lists the services that stay unchanged during a start-first deploy', async () => {
    const { release } = await read({ ...current(), '/old': { web: {}, db: data } }, '/old');
    expect(release).toMatchObject({ swap: { services: ['web'], kept: ['db'], changed: [] } });
  });

  it.each<[string, Record<string, object>, string | undefined]>([
    ['defines it differently', { '/old': { db: {} } }, '/old'],
    ['no longer exists', {}, '/old'],
    ['is not specified', {}, undefined],
  ])('reports a service as changed if the previous release %s', async (_, old, before) => {
    const { release } = await read({ ...current(), ...old }, before);
    expect(release).toMatchObject({ swap: { changed: ['db'] } });
  });

  it('ignores added log limits when it lists unchanged services, and reads each release once', async () => {
    const logged = { ...data, logging: { driver: 'json-file' } };
    const services = { web: { image: 'web:2' }, db: data, api: { build: {} } };
    const old = { web: { image: 'web:1' }, db: logged, api: { build: {} } };
    const { release, asked: readDirs } = await read({ [directory]: services, '/old': old }, '/old');
    expect(release).toMatchObject({ built: ['api'], unchanged: ['db'] });
    expect(readDirs).toEqual([directory, '/old']);
  });

  it.each<[string, Record<string, object>, string | undefined]>([
    ['is not specified', {}, undefined],
    ['no longer exists', {}, '/old'],
    ['cannot be read', { '/old': new CoveyError('timeout', 'docker compose took too long') }, '/old'],
  ])('reports no service as unchanged if the previous release %s', async (_, old, before) => {
    const { release } = await read({ [directory]: { web: {}, db: data }, ...old }, before);
    expect(release).toMatchObject({ unchanged: [] });
  });

  it('is aborted with its operation', async () => {
    const aborted = AbortSignal.abort(new Error('the lock is lost'));
    await expect(read({ [directory]: { web: {} } }, '/old', aborted)).rejects.toThrow('the lock is lost');
  });
});

it.each<[string, () => Promise<unknown>, string]>([
  ['empty', () => writeFile(serviceJson(), ''), 'invalid JSON'],
  ['not a valid service definition', () => writeFile(serviceJson(), '{"id": "foo"}'), 'name: '],
  [
    'too large',
    () => writeFile(serviceJson(), ' '.repeat(32_769)),
    'service.json is too large: it has 32769 bytes, and the limit is 32768.',
  ],
  ['a directory', () => mkdir(serviceJson()), 'service.json is not a regular file'],
  [
    'a link to a file outside the repository',
    () => symlink('/etc/hostname', serviceJson()),
    'is outside the repository',
  ],
])('a service.json that is %s fails the deploy before anything is stopped', async (_, fill, why) => {
  await expect(inspected(fill)).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringContaining(why),
  });
});

it.each([['post_migrate.sh'], ['update.sh']])('reports whether the release has %s', async (name) => {
  const has = async () => {
    const { hasPostMigrateScript, hasUpdateScript } = releaseSchema.parse(
      await inspected(async () => undefined),
    );
    return name === 'update.sh' ? hasUpdateScript : hasPostMigrateScript;
  };
  expect(await has()).toBe(false);
  await writeFile(join(directory, name), '');
  expect(await has()).toBe(true);
});
