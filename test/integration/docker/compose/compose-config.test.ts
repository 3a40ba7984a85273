import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../../support/docker-tools.ts';
import { compose, dir, project, service, useCompose, write } from '../compose-fixture.ts';

useCompose();

describe('compose.config', () => {
  it('leaves $CONTAINER unexpanded in maps and lists, and interpolates other variables as compose does', async () => {
    await write(
      'docker-compose.yml',
      `services:
  map:
    image: x
    environment:
      CADDYFILE: |
        http://a.example { proxy / http://$CONTAINER:80 }
        http://b.example { redir "http://\${CONTAINER}/" }
      PRICE: 5 $$ or $$$$
      GIVEN: \${GIVEN}
  list:
    image: x
    environment:
      - CADDYFILE=http://c.example { proxy / $CONTAINER }
`,
    );
    await write('.env', 'GIVEN=from .env\n');
    expect(await compose.config(dir, project)).toMatchObject({
      name: project,
      services: {
        map: {
          environment: {
            CADDYFILE:
              'http://a.example { proxy / http://$CONTAINER:80 }\nhttp://b.example { redir "http://$CONTAINER/" }\n',
            PRICE: '5 $ or $$',
            GIVEN: 'from .env',
          },
        },
        list: { environment: { CADDYFILE: 'http://c.example { proxy / $CONTAINER }' } },
      },
    });
  });

  it.each(['docker-compose.yml', 'docker-compose.yaml', 'compose.yml', 'compose.yaml'])(
    'reads %s and its override file',
    async (name) => {
      await write(name, service());
      await write(
        name.replace('compose.', 'compose.override.'),
        'services:\n  web:\n    environment: {A: b}\n',
      );
      expect(await compose.config(dir, project)).toMatchObject({
        services: { web: { environment: { A: 'b' } } },
      });
    },
  );

  it('reads the files named by COMPOSE_FILE in .env', async () => {
    await write('prod.yml', service());
    await write('.env', 'COMPOSE_FILE=prod.yml\n');
    expect(await compose.config(dir, project)).toMatchObject({ services: { web: { image: TINY_IMAGE } } });
  });

  it('rejects an invalid compose file, and a missing one even if the parent directory has one', async () => {
    await write('docker-compose.yml', service());
    const subdirectory = path.join(dir, 'below');
    await mkdir(subdirectory);
    await expect(compose.config(subdirectory, project)).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining(subdirectory),
    });
    for (const text of [
      'services: [',
      'services:\n  web:\n    imag: x\n',
      'services:\n  web: {image: x, volumes: [gone:/x]}\n',
    ]) {
      await write('docker-compose.yml', text);
      await expect(compose.config(dir, project)).rejects.toMatchObject({
        code: 'invalid',
        message: expect.stringContaining('docker-compose.yml is not a valid compose file'),
      });
    }
  });
});

describe('compose.pull', () => {
  it('falls back to a local image if the registry is unreachable, and fails if there is none', async () => {
    // No registry listens on this port.
    const localImage = `localhost:1/${project}:1`;
    await runCommand('docker', ['tag', TINY_IMAGE, localImage]);
    const lines: string[] = [];
    const onLine = (line: string) => lines.push(line);
    try {
      await write(
        'docker-compose.yml',
        `services:\n  a: {image: "${localImage}"}\n  b: {image: "localhost:1/built:1", build: .}\n`,
      );
      await compose.pull(dir, project, { onLine });
      expect(lines).toContain(`Cannot pull ${localImage}, using the local image instead`);
      lines.length = 0;
      await compose.pull(dir, project, { onLine, missing: true });
      expect(lines).toEqual([]);
      await write(
        'docker-compose.yml',
        `services:\n  a: {image: "${localImage}"}\n  c: {image: "localhost:1/none:1"}\n`,
      );
      await expect(compose.pull(dir, project, { onLine })).rejects.toMatchObject({ code: 'failed' });
      await write('docker-compose.yml', 'services:\n  b: {build: .}\n');
      await compose.pull(dir, project);
    } finally {
      await runCommand('docker', ['rmi', localImage]);
    }
  });
});
