import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { createCompose } from '../../../../../src/docker/compose/compose.ts';
import { writePinnedModel } from '../../../../../src/docker/compose/release-files.ts';
import { writeReleaseSettings } from '../../../../../src/docker/compose/release-settings.ts';
import type { VariableStore } from '../../../../../src/docker/compose/settings/value-files.ts';

it("replaces values in a release's output, but not the names of its project, services and images", async () => {
  const dir = await mkdtemp(join(tmpdir(), 'covey-redact-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const values = { NAME: 'wordpress', HOST: 'database', USER: 'postgres', PASSWORD: 'correct horse' };
  const variables = Object.entries(values).map(([name, value]) => ({ name, value, file: '.env' }));
  const store = { read: async () => ({ key: '', variables }) } as unknown as VariableStore;
  const settings = appSettingsSchema.parse({ variables: { version: 'v', names: [] } });
  await writeReleaseSettings(dir, { app: 'wordpress', settings });
  await writePinnedModel(dir, 'wordpress', { services: { database: { image: 'postgres:16' } } });
  const redact = await createCompose({ driver: 'ours', variables: store }).redactor(dir, 'wordpress');
  expect(redact('wordpress-database-1 (postgres:16) rejects correct horse')).toBe(
    `wordpress-database-1 (postgres:16) rejects \${PASSWORD}`,
  );
});
