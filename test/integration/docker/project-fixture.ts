import { randomBytes } from 'node:crypto';
import { afterEach, beforeAll, beforeEach, vi } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { dockerTools } from '../../support/docker-tools.ts';

export const engine = createDockerEngine();
export let project: string;

/** Returns the `docker` arguments that label a resource as part of the project. */
export const label = () => [
  '--label',
  `com.docker.compose.project=${project}`,
  '--label',
  'com.docker.compose.oneoff=False',
];

/** Starts a container in the project and returns its ID. */
export async function start(...args: string[]): Promise<string> {
  return (await runCommand('docker', ['run', '--detach', ...label(), ...args])).stdout;
}

/**
 * Sets up Docker once for the test file, and a new project for each test. The project's containers
 * and networks are removed after the test.
 */
export function useProject(): void {
  // Starting or stopping a container takes seconds on a busy two-core machine.
  vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });
  beforeAll(async () => {
    await dockerTools();
  }, 300_000);
  beforeEach(() => {
    project = `coveytest${randomBytes(3).toString('hex')}`;
  });
  afterEach(async () => {
    for (const { id } of await engine.containers({ project }))
      await engine.removeContainer(id, { force: true });
    await engine.removeNetworks(project);
  });
}
