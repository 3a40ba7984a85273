import { expect, it } from 'vitest';
import { unpinRelease } from '../../../../src/docker/compose/release-files.ts';
import { compose, dir, project, service, useCompose, write } from '../compose-fixture.ts';

useCompose();

/** The warnings for a checkout that was prepared as a node prepares it. */
async function warningsFor(files: Record<string, string>): Promise<string[]> {
  for (const [name, text] of Object.entries(files)) await write(name, text);
  await unpinRelease(dir);
  const warnings: string[] = [];
  await compose.config(dir, project, { onWarning: (warning) => warnings.push(warning.message) });
  return warnings;
}

it('names each unset variable once, and none that has a value or a default', async () => {
  const environment = `    environment:
      URL: postgres://shop:\${DB_PASSWORD}@$DB_HOST/\${DB_PASSWORD}
      OTHERS: \${SET} \${EMPTY} \${DEFAULTED:-a} $$ESCAPED $CONTAINER\n`;
  const warnings = await warningsFor({ 'compose.yaml': service(environment), '.env': 'SET=a\nEMPTY=\n' });
  expect(warnings).toEqual([
    expect.stringMatching(
      /^The variables DB_HOST, DB_PASSWORD are not set, so compose uses an empty string\./,
    ),
  ]);
});

it('names an env_file that is missing from the commit, also in an included file', async () => {
  const warnings = await warningsFor({
    'compose.yaml': 'include: [web.yaml]\n',
    'web.yaml': service('    env_file: [.env, a.env, {path: config/local.env, required: false}]\n'),
    'a.env': 'A=1\n',
  });
  expect(warnings).toEqual([
    expect.stringMatching(/^The `env_file` \.env of web is empty or not committed/),
    expect.stringMatching(/^The `env_file` config\/local\.env of web is empty or not committed/),
  ]);
});

it('does not warn about a committed .env', async () => {
  expect(await warningsFor({ 'compose.yaml': service('    env_file: .env\n'), '.env': 'A=1\n' })).toEqual([]);
});

it('rejects a missing required env_file, without the log lines of compose', async () => {
  const files = { 'compose.yaml': service('    env_file: prod.env\n    user: $UNSET\n') };
  await expect(warningsFor(files)).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringMatching(/exited with 1\.\n {4}env file \S+prod\.env not found/),
    hint: expect.stringContaining('committed'),
  });
});

it('names a declared secret that no service lists, and keys that compose ignores', async () => {
  const keys = '    secrets: [used]\n    pull_refresh_after: 1h\n';
  const top = `secrets: {used: {external: true}, forgotten: {external: true}}
networks: {default: {ipam: {options: {a: b}}}}`;
  expect(await warningsFor({ 'compose.yaml': `${service(keys)}${top}` })).toEqual([
    expect.stringMatching(/^The compose file declares the secret forgotten, but no service/),
    expect.stringMatching(/^In service web, `pull_refresh_after` has no effect/),
    expect.stringMatching(/^In network default, `ipam.options` has no effect/),
  ]);
});

it('names a secret or config whose source is an unset variable', async () => {
  const top = `secrets: {a: {environment: SET}, b: {environment: PASSWORD}}
configs: {c: {environment: SETTINGS}}`;
  const file = `${service('    secrets: [a, b]\n    configs: [c]\n')}${top}`;
  expect(await warningsFor({ 'compose.yaml': file, '.env': 'SET=1\n' })).toEqual([
    expect.stringMatching(/^The secret b has no value: the variable PASSWORD is not set/),
    expect.stringMatching(/^The config c has no value: the variable SETTINGS is not set/),
  ]);
});
