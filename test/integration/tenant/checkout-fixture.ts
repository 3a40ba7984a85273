import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, expect, vi } from 'vitest';
import { validateTenantRelease } from '../../../src/app/tenant/validate.ts';
import { formatPolicyViolation } from '../../../src/app/tenant/violation.ts';
import { type CheckAsOptions, limitsFromCheckOptions } from '../../../src/cli/apps/check-as-options.ts';
import { checkAppDirectory } from '../../../src/cli/apps/check-directory.ts';
import { openCheckout } from '../../../src/docker/compose/checkout.ts';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import { dockerTools } from '../../support/docker-tools.ts';

/** The current test's checkout. Its parent directory contains secret files. */
export let dir: string;

/** File contents by path, relative to the checkout. `->TARGET` creates a symlink to TARGET. */
export type Files = Readonly<Record<string, string>>;

const DRIVER = 'anybox/buttervolume:latest';

export const SECRET = 'of-somebody-else';

/** Sets up docker compose once for the test file, and a new checkout directory for each test. */
export function useCheckout(): void {
  vi.setConfig({ testTimeout: 60_000, hookTimeout: 300_000 });
  let parent: string;
  beforeAll(async () => {
    const { dockerConfig } = await dockerTools();
    vi.stubEnv('DOCKER_CONFIG', dockerConfig); // `covey check` finds compose there.
  });
  beforeEach(async () => {
    parent = await mkdtemp(path.join(tmpdir(), 'covey-tenant-'));
    dir = path.join(parent, 'repository');
    await mkdir(dir);
    await writeFile(path.join(parent, 'secret.env'), `SECRET=${SECRET}\n`);
    await writeFile(
      path.join(parent, 'secret.yaml'),
      `services: {base: {image: x, environment: {SECRET: ${SECRET}}}}\n`,
    );
  });
  afterEach(() => rm(parent, { recursive: true }));
}

/** Adds files to the repository. */
export async function addFiles(files: Files): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    const file = path.join(dir, name);
    await mkdir(path.dirname(file), { recursive: true });
    if (text.startsWith('->')) await symlink(text.slice(2), file);
    else await writeFile(file, text);
  }
}

/** Adds the files, and returns the result of `covey check --as tenant` for the repository. */
export async function checkAsTenant(files: Files, options: Omit<CheckAsOptions, 'as'> = {}) {
  await addFiles(files);
  const input = { ...options, as: 'tenant', driver: DRIVER } as const;
  return checkAppDirectory(dir, input, new AbortController().signal);
}

/** Marks the end of each line that the tenant policy must reject. */
const MARK = '# <-';

/** Expects the tenant policy to reject exactly the marked lines, with a matching message. */
export async function expectRejected(files: Files, message: RegExp, options: CheckAsOptions = {}) {
  await addFiles(files);
  const compose = createCompose({ dockerConfig: process.env.DOCKER_CONFIG ?? '' });
  const reading = { ...openCheckout(dir), config: () => compose.config(dir, 'own', { allProfiles: true }) };
  const input = {
    limits: limitsFromCheckOptions(options),
    project: 'own',
    releaseDir: dir,
    driver: DRIVER,
    taken: [],
  };
  const { refusals } = await validateTenantRelease(reading, input);
  const locations = refusals.map(({ file, line }) => `${file}:${line}`);
  const marked = Object.entries(files).flatMap(([file, text]) =>
    text.split('\n').flatMap((line, index) => (line.includes(MARK) ? [`${file}:${index + 1}`] : [])),
  );
  expect({ refusals, lines: [...new Set(locations)].sort() }).toEqual({ refusals, lines: marked.sort() });
  const messages = refusals.map(formatPolicyViolation);
  expect(messages.join('\n')).toMatch(message);
  // Each message must state the problem, followed by a sentence on how to fix it.
  for (const each of messages) expect(each).toMatch(/: .+[^.]\. [A-Z].+\.$/s);
  expect(messages.join('\n')).not.toContain(SECRET);
}

/** Returns a compose file with one service that uses an image and has these additional lines. */
export const web = (...lines: string[]): Files => ({
  'compose.yaml': [
    'services:',
    '  web:',
    '    image: nginx:1',
    ...lines.map((line) => `    ${line}`),
    '',
  ].join('\n'),
});

export const webWithBuild = (...lines: string[]): Files => ({
  'compose.yaml': ['services:', '  web:', '    build:', ...lines.map((line) => `      ${line}`), ''].join(
    '\n',
  ),
  Dockerfile: '# syntax=docker/dockerfile:1\nFROM alpine:3\n',
});

/** Appends top-level lines to the compose file. */
export const withTopLevel = (files: Files, ...lines: string[]): Files => ({
  ...files,
  'compose.yaml': `${files['compose.yaml']}${lines.join('\n')}\n`,
});

/** A test case: a label, the files that violate the policy, and the expected message. */
export type Row = [label: string, files: Files, message: RegExp, options?: Omit<CheckAsOptions, 'as'>];
