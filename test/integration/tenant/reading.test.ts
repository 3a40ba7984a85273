import { describe, expect, it } from 'vitest';
import { checked, expectRefused, type Files, SECRET, useCheckout } from './one-checkout.ts';

useCheckout();

const web = (...lines: string[]) =>
  ['services:', '  web:', '    image: nginx:1', ...lines.map((line) => `    ${line}`), ''].join('\n');

describe('compose reads nothing outside of the repository', () => {
  it.each<[way: string, files: Files, what: RegExp]>([
    [
      'env_file',
      { 'compose.yaml': web('env_file: ../secret.env # <-') },
      /env_file: ..\/secret.env is outside/,
    ],
    ['env_file of the node', { 'compose.yaml': web('env_file:', '  - /etc/environment # <-') }, /is outside/],
    [
      'env_file in the long form',
      { 'compose.yaml': web('env_file:', '  - {path: ../secret.env, required: false} # <-') },
      /is outside/,
    ],
    [
      'env_file by a variable',
      { 'compose.yaml': web(`env_file: "\${WHERE}" # <-`), '.env': 'WHERE=../secret.env\n' },
      /contains a variable/,
    ],
    [
      'env_file by a link',
      { 'compose.yaml': web('env_file: own.env # <-'), 'own.env': '->../secret.env' },
      /links to a path outside/,
    ],
    [
      'env_file by an anchor',
      { 'compose.yaml': `x-all: &all\n  env_file: ../secret.env # <-\n${web('<<: *all')}` },
      /is outside/,
    ],
    [
      'env_file of a service that another one extends',
      {
        'compose.yaml': 'services:\n  web:\n    extends: {file: a/base.yaml, service: base}\n',
        'a/base.yaml': 'services:\n  base:\n    image: nginx:1\n    env_file: ../../secret.env # <-\n',
      },
      /is outside/,
    ],
    [
      'extends',
      { 'compose.yaml': 'services:\n  web:\n    extends: {file: ../secret.yaml, service: base} # <-\n' },
      /extends: ..\/secret.yaml is outside/,
    ],
    [
      'extends by a link',
      {
        'compose.yaml': 'services:\n  web:\n    extends: {file: own.yaml, service: base} # <-\n',
        'own.yaml': '->../secret.yaml',
      },
      /own.yaml links to a path outside/,
    ],
    ['include', { 'compose.yaml': `include: [../secret.yaml] # <-\n${web()}` }, /include: ..\/secret.yaml/],
    [
      'include from a server',
      { 'compose.yaml': `include:\n  - https://git.example.com/x.git # <-\n${web()}` },
      /is not a local path/,
    ],
    [
      'include from a registry',
      { 'compose.yaml': `include: ["oci://example.com/x"] # <-\n${web()}` },
      /is not a local path/,
    ],
    [
      'include from GitHub',
      { 'compose.yaml': `include: [github.com/a/b] # <-\n${web()}` },
      /is not a local path/,
    ],
    [
      'include with variables of others',
      {
        'compose.yaml': `include:\n  - path: a/compose.yaml\n    env_file: ../secret.env # <-\n${web()}`,
        'a/compose.yaml': `services: {a: {image: "x:\${SECRET}"}}\n`,
      },
      /is outside/,
    ],
    [
      'include beside a link .env',
      {
        'compose.yaml': `include: [a/compose.yaml] # <-\n${web()}`,
        'a/compose.yaml': `services: {a: {image: "x:\${SECRET}"}}\n`,
        'a/.env': '->../../secret.env',
      },
      /a\/.env links to a path outside/,
    ],
    [
      'the compose file itself',
      { 'compose.yaml': '->../secret.yaml' },
      /^compose.yaml: compose.yaml links to a path outside/,
    ],
    [
      'an override',
      { 'compose.yaml': web(), 'compose.override.yml': '->../secret.yaml' },
      /links to a path outside/,
    ],
    [
      'COMPOSE_FILE',
      { 'compose.yaml': web(), '.env': 'A=b\nCOMPOSE_FILE=../secret.yaml # <-\n' },
      /`include`/,
    ],
    [
      'a library for docker compose',
      { 'compose.yaml': web(), '.env': "A='b' LD_PRELOAD=./x.so # <-\n" },
      /`LD_PRELOAD` would configure Docker Compose itself/,
    ],
    [
      'another Docker',
      { 'compose.yaml': web(), '.env': 'DOCKER_HOST=tcp://192.0.2.1:2375 # <-\n' },
      /DOCKER_HOST/,
    ],
    [
      '.env by a link',
      { 'compose.yaml': web(), '.env': '->../secret.env' },
      /^.env: .env links to a path outside/,
    ],
    [
      'a line that only compose sees',
      { 'compose.yaml': web('# harmless \u2028    env_file: ../secret.env # <-') },
      /an unsupported line break/,
    ],
    [
      'a key that only compose reads',
      { 'compose.yaml': web('!!binary ZW52X2ZpbGU=: ../secret.env # <-') },
      /the tag !!binary/,
    ],
    [
      'a key that nobody knows',
      { 'compose.yaml': web('reads: /etc/passwd # <-') },
      /service web: reads: this setting is unknown/,
    ],
    [
      'a file that includes itself, ever deeper',
      { 'compose.yaml': `include:\n  - {path: compose.yaml, project_directory: a}\n${web()}` },
      /is not in the repository/,
    ],
  ])('%s', async (_, files, what) => {
    const places = Object.values(files).some((text) => text.includes('# <-'));
    if (places) return expectRefused(files, what);
    const { problems, release } = await checked(files);
    expect(problems).toEqual([expect.stringMatching(what)]);
    expect(JSON.stringify({ problems, release })).not.toContain(SECRET);
  });

  it('would show it without that', async () => {
    // So the rows above are no attempts at what compose does not do.
    const { makeCompose } = await import('../../../src/docker/compose/compose.ts');
    const { dir } = await import('./one-checkout.ts');
    await checked({ 'compose.yaml': web('# harmless \u2028    env_file: ../secret.env') });
    const compose = makeCompose({ dockerConfig: process.env.DOCKER_CONFIG ?? '' });
    expect(JSON.stringify(await compose.config(dir, 'x'))).toContain(SECRET);
  });
});

it('takes what is inside, however it is reached', async () => {
  const { problems, release } = await checked({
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

it('tells of submodules, and of checks that go beyond the app', async () => {
  const files = {
    'compose.yaml': web(),
    '.gitmodules':
      '[submodule "a"]\n\tpath = a\n\turl = /srv/git/bank.git # <-\n[submodule "b"]\n\turl = ../b.git\n[submodule "c"]\n\turl = https://git.example.com/bank/c # <-\n',
    'service.json': '{"name": "x"}',
  };
  const { problems } = await checked(files, { submodules: ['git.example.com/shop/*'] });
  expect(problems.map((problem) => problem.split(': ')[0])).toEqual([
    'service.json',
    '.gitmodules:3',
    '.gitmodules:7',
  ]);
});

it('tells once what compose itself refuses', async () => {
  const { problems } = await checked({ 'compose.yaml': web('ports: {a: b}') });
  expect(problems).toEqual([expect.stringContaining('compose.yaml is not a valid compose file')]);
});
