import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { ProjectCheckResult } from '../../../src/cli/apps/check-project.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { writeSourceTree } from '../../support/source-tree.ts';
import { covey, useCertificates } from './run-cli.ts';

useCertificates();

/** Returns the output of `covey check --up` for a project in a directory called `shop`. */
async function check(files: Record<string, string>, flags: string[], shell: Record<string, string> = {}) {
  const root = await mkdtemp(join(tmpdir(), 'covey-differences-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await writeSourceTree(join(root, 'shop'), files);
  const { dockerConfig } = await dockerTools();
  const env = {
    PATH: process.env.PATH ?? '',
    DOCKER_CONFIG: dockerConfig,
    DOCKER_HOST: 'unix:///nowhere.sock',
  };
  return (await covey(['check', join(root, 'shop'), '--up', ...flags], { ...env, ...shell })).stdout;
}

test('covey check reports the differences that only the files and the shell reveal', async () => {
  const files = {
    'compose.yaml': `name: store
services:
  web:
    build: .
    logging: { driver: local }
    environment: { BASE: "\${PWD}/files", TAG: "\${TAG:-1}", TOKEN: null }
    volumes: ["./.env:/app/.env:ro"]
`,
    Dockerfile: 'FROM scratch\nCOPY . .\nRUN git describe > version\n',
    '.env': 'KEY=value\n',
    '.gitignore': '*.pem\n',
    'key.pem': '',
  };
  const output = await check(files, ['--json'], { TAG: '2', TOKEN: 'made-up-value', EDITOR: 'vi' });
  const { summary, warningDetails }: ProjectCheckResult = JSON.parse(output);
  expect(summary?.differences.map(({ id, subjects }) => `${id} ${subjects}`)).toEqual([
    'project-name shop',
    'node-variable PWD',
    'env-file web',
    'build-without-git web',
    'release-files web',
  ]);
  expect(warningDetails.map(({ reason, subject }) => `${reason} ${subject}`)).toEqual(
    expect.arrayContaining(['shell-variable-ignored TAG, TOKEN', 'file-not-deployed key.pem']),
  );
  expect(output).not.toContain('made-up-value');
});

test('covey check prints one difference for a plain project with one service', async () => {
  const files = {
    'compose.yaml': `name: shop\nservices: { web: { build: ., volumes: ["\${PWD}/data:/data"] } }`,
    Dockerfile: 'FROM scratch\n# Not: git describe\nCOPY .gitignore /\n',
  };
  expect(await check(files, [], { PWD: '/somewhere' })).toMatch(
    /\ndifferences from docker compose:\n {2}Logs are rotated.*\nwarning: The app has no domain.*\n +fix: .*$/,
  );
});
