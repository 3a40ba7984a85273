import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, vi } from 'vitest';
import { type Compose, createCompose } from '../../../src/docker/compose/compose.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';

export let compose: Compose;
export let dockerConfig: string;
/** The directory and the name of the current test's project. */
export let dir: string;
export let project: string;

/** Writes a file in the project directory, and creates its parent directories. */
export async function write(name: string, text: string): Promise<void> {
  const file = path.join(dir, name);
  await mkdir(path.dirname(file), { recursive: true });
  await writeFile(file, text);
}

/**
 * Returns a compose file with a service `web` that uses the tiny image, followed by `extraYaml`.
 */
export const service = (extraYaml = '') => `services:\n  web:\n    image: ${TINY_IMAGE}\n${extraYaml}`;

/** Sets up compose once for the test file, and a new project for each test. */
export function useCompose(): void {
  // Starting or stopping a container takes seconds on a busy two-core machine.
  vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });
  beforeAll(async () => {
    ({ dockerConfig } = await dockerTools());
    // Build as the peer does, which has no buildx plugin. The machine's may be too old for compose.
    compose = createCompose({ dockerConfig, env: { COMPOSE_BAKE: 'false' } });
  }, 300_000);
  beforeEach(async () => {
    dir = await mkdtemp(path.join(tmpdir(), 'covey-compose-'));
    project = `coveytest${randomBytes(3).toString('hex')}`;
  });
  afterEach(() => rm(dir, { recursive: true }));
}
