import { describe, expect, it } from 'vitest';
import { checkAsTenant, expectRejected, type Files, SECRET, useCheckout } from './checkout-fixture.ts';

useCheckout();

const web = (...lines: string[]) =>
  ['services:', '  web:', '    image: nginx:1', ...lines.map((line) => `    ${line}`), ''].join('\n');

describe('the tenant policy for files that compose reads', () => {
  it.each<[label: string, files: Files, message: RegExp]>([
    [
      'an env_file above the repository',
      { 'compose.yaml': web('env_file: ../secret.env # <-') },
      /env_file: ..\/secret.env is outside/,
    ],
    [
      'an env_file at an absolute path on the node',
      { 'compose.yaml': web('env_file:', '  - /etc/environment # <-') },
      /is outside/,
    ],
    [
      'an outside env_file in the long syntax',
      { 'compose.yaml': web('env_file:', '  - {path: ../secret.env, required: false} # <-') },
      /is outside/,
    ],
    [
      'an env_file path that contains a variable',
      { 'compose.yaml': web(`env_file: "\${WHERE}" # <-`), '.env': 'WHERE=../secret.env\n' },
      /contains a variable/,
    ],
    [
      'an env_file that is a symlink out of the repository',
      { 'compose.yaml': web('env_file: own.env # <-'), 'own.env': '->../secret.env' },
      /links to a path outside/,
    ],
    [
      'an outside env_file set through a YAML anchor',
      { 'compose.yaml': `x-all: &all\n  env_file: ../secret.env # <-\n${web('<<: *all')}` },
      /is outside/,
    ],
    [
      'an outside env_file in an extended service',
      {
        'compose.yaml': 'services:\n  web:\n    extends: {file: a/base.yaml, service: base}\n',
        'a/base.yaml': 'services:\n  base:\n    image: nginx:1\n    env_file: ../../secret.env # <-\n',
      },
      /is outside/,
    ],
    [
      'extending a file above the repository',
      { 'compose.yaml': 'services:\n  web:\n    extends: {file: ../secret.yaml, service: base} # <-\n' },
      /extends: ..\/secret.yaml is outside/,
    ],
    [
      'extending a file that is a symlink out of the repository',
      {
        'compose.yaml': 'services:\n  web:\n    extends: {file: own.yaml, service: base} # <-\n',
        'own.yaml': '->../secret.yaml',
      },
      /own.yaml links to a path outside/,
    ],
    [
      'an include above the repository',
      { 'compose.yaml': `include: [../secret.yaml] # <-\n${web()}` },
      /include: ..\/secret.yaml/,
    ],
    [
      'an include from a git server',
      { 'compose.yaml': `include:\n  - https://git.example.com/x.git # <-\n${web()}` },
      /is not a local path/,
    ],
    [
      'an include from a registry',
      { 'compose.yaml': `include: ["oci://example.com/x"] # <-\n${web()}` },
      /is not a local path/,
    ],
    [
      'an include from GitHub',
      { 'compose.yaml': `include: [github.com/a/b] # <-\n${web()}` },
      /is not a local path/,
    ],
    [
      'an include with an outside env_file',
      {
        'compose.yaml': `include:\n  - path: a/compose.yaml\n    env_file: ../secret.env # <-\n${web()}`,
        'a/compose.yaml': `services: {a: {image: "x:\${SECRET}"}}\n`,
      },
      /is outside/,
    ],
    [
      'an include whose .env is a symlink out of the repository',
      {
        'compose.yaml': `include: [a/compose.yaml] # <-\n${web()}`,
        'a/compose.yaml': `services: {a: {image: "x:\${SECRET}"}}\n`,
        'a/.env': '->../../secret.env',
      },
      /a\/.env links to a path outside/,
    ],
    [
      'a compose file that is a symlink out of the repository',
      { 'compose.yaml': '->../secret.yaml' },
      /^compose.yaml: compose.yaml links to a path outside/,
    ],
    [
      'an override file that is a symlink out of the repository',
      { 'compose.yaml': web(), 'compose.override.yml': '->../secret.yaml' },
      /links to a path outside/,
    ],
    [
      'COMPOSE_FILE in .env',
      { 'compose.yaml': web(), '.env': 'A=b\nCOMPOSE_FILE=../secret.yaml # <-\n' },
      /`include`/,
    ],
    [
      'LD_PRELOAD in .env',
      { 'compose.yaml': web(), '.env': "A='b' LD_PRELOAD=./x.so # <-\n" },
      /`LD_PRELOAD` would configure Docker Compose itself/,
    ],
    [
      'DOCKER_HOST in .env',
      { 'compose.yaml': web(), '.env': 'DOCKER_HOST=tcp://192.0.2.1:2375 # <-\n' },
      /DOCKER_HOST/,
    ],
    [
      'a .env that is a symlink out of the repository',
      { 'compose.yaml': web(), '.env': '->../secret.env' },
      /^.env: .env links to a path outside/,
    ],
    [
      'a line break that only compose recognizes',
      { 'compose.yaml': web('# harmless \u2028    env_file: ../secret.env # <-') },
      /an unsupported line break/,
    ],
    [
      'a key that is hidden in a !!binary tag',
      { 'compose.yaml': web('!!binary ZW52X2ZpbGU=: ../secret.env # <-') },
      /the tag !!binary/,
    ],
    [
      'an unknown key',
      { 'compose.yaml': web('reads: /etc/passwd # <-') },
      /service web: reads: this setting is unknown/,
    ],
    [
      'a file that includes itself recursively',
      { 'compose.yaml': `include:\n  - {path: compose.yaml, project_directory: a}\n${web()}` },
      /is not in the repository/,
    ],
  ])('rejects %s', async (_, files, message) => {
    const hasMarks = Object.values(files).some((text) => text.includes('# <-'));
    if (hasMarks) return expectRejected(files, message);
    const { problems, release } = await checkAsTenant(files);
    expect(problems).toEqual([expect.stringMatching(message)]);
    expect(JSON.stringify({ problems, release })).not.toContain(SECRET);
  });

  it('is necessary: without it, compose reads the outside file and exposes the secret', async () => {
    // This is the control for the cases above: it shows that compose really reads such a file.
    const { createCompose } = await import('../../../src/docker/compose/compose.ts');
    const { dir } = await import('./checkout-fixture.ts');
    await checkAsTenant({ 'compose.yaml': web('# harmless \u2028    env_file: ../secret.env') });
    const compose = createCompose({ dockerConfig: process.env.DOCKER_CONFIG ?? '' });
    expect(JSON.stringify(await compose.config(dir, 'x'))).toContain(SECRET);
  });
});

it('accepts files inside the repository, also through symlinks, "..", include and extends', async () => {
  const { problems, release } = await checkAsTenant({
    'compose.yaml': `include:\n  - path: [a/compose.yaml]\n${web('env_file: [linked/own.env]', 'extends: {file: a/base.yaml, service: base}')}`,
    'a/compose.yaml': 'services:\n  a:\n    image: nginx:1\n    env_file: ../own.env\n',
    'a/base.yaml': 'services:\n  base:\n    env_file: ../own.env\n    volumes: ["../a:/a:ro"]\n',
    'own.env': 'A=b\n',
    linked: '->a/..',
    '.env': 'COMPOSE_PROFILES=x\nGITHUB_TOKEN=y\nMY_HOME=z\n',
  });
  expect(problems).toEqual([]);
  expect(release?.containers).toMatchObject({ web: expect.any(String), a: expect.any(String) });
});

it('reports submodules from disallowed repositories, and a service.json', async () => {
  const files = {
    'compose.yaml': web(),
    '.gitmodules':
      '[submodule "a"]\n\tpath = a\n\turl = /srv/git/bank.git # <-\n[submodule "b"]\n\turl = ../b.git\n[submodule "c"]\n\turl = https://git.example.com/bank/c # <-\n',
    'service.json': '{"name": "x"}',
  };
  const { problems } = await checkAsTenant(files, { submodules: ['git.example.com/shop/*'] });
  expect(problems.map((problem) => problem.split(': ')[0])).toEqual([
    'service.json',
    '.gitmodules:3',
    '.gitmodules:7',
  ]);
});

it('reports a compose file that compose itself rejects only once', async () => {
  const { problems } = await checkAsTenant({ 'compose.yaml': web('ports: {a: b}') });
  expect(problems).toEqual([expect.stringContaining('compose.yaml is not a valid compose file')]);
});
