import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { runReleaseScript } from '../../../../src/docker/compose/script-outside.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../../support/docker-tools.ts';
import { compose, dir, dockerConfig, project, service, useCompose, write } from '../compose-fixture.ts';

useCompose();

const engine = createDockerEngine();

describe('a compose project', () => {
  afterEach(async () => {
    await compose.down(dir, project, { removeVolumes: true });
    await runCommand('docker', ['rmi', '--force', `${project}-web`, `${project}_web`], { accept: [0, 1] });
  });

  it('can be built, started, started again unchanged, stopped and removed, and its volume survives', async () => {
    await write(
      'Dockerfile',
      `FROM ${TINY_IMAGE}\nCOPY greeting /greeting\nCMD ["/bin/sh", "-c", "echo started; exec /bin/sleep 600"]\n`,
    );
    await write('greeting', 'hello\n');
    await write(
      'docker-compose.yml',
      'services:\n  web:\n    build: .\n    stop_grace_period: 0s\n    volumes: [data:/data]\nvolumes:\n  data: {}\n',
    );
    const lines: string[] = [];
    await compose.build(dir, project, { onLine: (line) => lines.push(line), network: 'host' });
    expect(lines.join('\n')).toMatch(/COPY greeting/);
    await compose.build(dir, project);
    await compose.up(dir, project);
    const [first] = await engine.containers({ project });
    expect(first).toMatchObject({
      name: `${project}-web-1`,
      service: 'web',
      state: 'running',
      image: `${project}-web`,
    });
    expect((await engine.exec(first?.id ?? '', ['/bin/cat', '/greeting'])).stdout).toBe('hello\n');

    await compose.up(dir, project);
    expect((await engine.containers({ project }))[0]).toEqual(first);

    await compose.stop(dir, project);
    expect(await engine.containers({ project })).toMatchObject([
      { id: first?.id, state: 'exited', networks: {} },
    ]);

    await compose.down(dir, project);
    expect(await engine.containers({ project })).toEqual([]);
    expect(await engine.volumes({ project })).toEqual([`${project}_data`]);
  });

  it('names the OOM killer if a process of its build is killed', async () => {
    await write('Dockerfile', `FROM ${TINY_IMAGE}\nRUN sh -c 'kill -9 $$' && echo built\n`);
    await write('docker-compose.yml', 'services:\n  web:\n    build: .\n');
    await expect(compose.build(dir, project, { network: 'host' })).rejects.toMatchObject({
      hint: expect.stringContaining('out of memory'),
    });
  });

  it('starts with the container and image names of compose v1 if `underscores` is set', async () => {
    await write('Dockerfile', `FROM ${TINY_IMAGE}\nCMD ["/bin/sleep", "600"]\n`);
    const text = 'services:\n  web:\n    build: .\n    stop_grace_period: 0s\n';
    await write('docker-compose.yml', text);
    await compose.build(dir, project);
    await runCommand('docker', ['tag', `${project}-web`, `${project}_web`]);
    await runCommand('docker', ['rmi', `${project}-web`]);
    await expect(compose.up(dir, project)).rejects.toMatchObject({ code: 'failed' });
    await compose.up(dir, project, { underscores: true });
    expect(await engine.containers({ project })).toMatchObject([
      { name: `${project}_web_1`, state: 'running', image: `${project}_web` },
    ]);
  });

  it('pulls, builds and starts only the selected services, without their dependencies', async () => {
    await write('Dockerfile', `FROM ${TINY_IMAGE}\nCMD ["/bin/sleep", "600"]\n`);
    await write(
      'docker-compose.yml',
      `services:
  web: {build: ., stop_grace_period: 0s, depends_on: [db]}
  db: {image: "localhost:1/none:1", volumes: ["data:/data"]}
  other: {build: ./none}
volumes:
  data: {}
`,
    );
    const services = ['web'];
    await compose.pull(dir, project, { services });
    await compose.build(dir, project, { services });
    await compose.up(dir, project, { services });
    expect(await engine.containers({ project })).toMatchObject([
      { service: 'web', state: 'running', workingDir: dir },
    ]);
    expect(await engine.volumes({ project })).toEqual([]);
  });

  // Compose 2.40 asks on standard input whether to recreate such a volume, which would delete it.
  it.each([
    ['all services', {}],
    ['selected services', { services: ['web'] }],
  ])('keeps the data of a volume whose labels change, when starting %s', async (_, options) => {
    const start = async (interval: string): Promise<string> => {
      const web =
        '    command: ["/bin/sleep", "600"]\n    stop_grace_period: 0s\n    volumes: [data:/data]\n';
      const volumes = `volumes:\n  data: {labels: {covey.replicate: ${interval}}}\n`;
      await write('docker-compose.yml', `${service(web)}${volumes}`);
      await compose.up(dir, project, options);
      return (await engine.containers({ project }))[0]?.id ?? '';
    };
    await engine.exec(await start('5m'), ['/bin/sh', '-c', 'echo kept > /data/file']);
    expect((await engine.exec(await start('30s'), ['/bin/cat', '/data/file'])).stdout).toBe('kept\n');
  });

  it('removes the containers of services that are no longer in the compose file', async () => {
    const command = '    command: ["/bin/sleep", "600"]\n    stop_grace_period: 0s\n';
    await write('docker-compose.yml', `${service(command)}  old:\n    image: ${TINY_IMAGE}\n${command}`);
    await compose.up(dir, project);
    await write('docker-compose.yml', service(command));
    await compose.up(dir, project);
    expect((await engine.containers({ project })).map((one) => one.service)).toEqual(['web']);
  });

  it('reports why a build failed, and cancels a build when the caller aborts', async () => {
    await write('docker-compose.yml', 'services:\n  web: {build: .}\n');
    await write('Dockerfile', `FROM ${TINY_IMAGE}\nRUN echo so it goes; exit 7\n`);
    await expect(compose.build(dir, project)).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringContaining('7'),
    });
    await write('Dockerfile', `FROM ${TINY_IMAGE}\nRUN echo begun-${project}; sleep 600\n`);
    const controller = new AbortController();
    const onLine = (line: string) => {
      if (new RegExp(`begun-${project}$`).test(line)) controller.abort();
    };
    await expect(compose.build(dir, project, { signal: controller.signal, onLine })).rejects.toMatchObject({
      code: 'cancelled',
    });
  });
});

describe('a release script', () => {
  it('runs in the release directory, where docker compose refers to the pinned project', async () => {
    await write('docker-compose.yml', service());
    await compose.pin(dir, project, { images: { web: 'covey-kept/x:1' }, logLimits: undefined });
    await write(
      'update.sh',
      'echo "$COMPOSE_PROJECT_NAME $*" > said\ndocker compose config --images >> said\n',
    );
    await runReleaseScript({
      releaseDir: dir,
      script: 'update.sh',
      args: ['-r', 'https://x/y', '-b', 'master; rm -rf x'],
      project,
      dockerConfig,
    });
    expect(await readFile(path.join(dir, 'said'), 'utf8')).toBe(
      `${project} -r https://x/y -b master; rm -rf x\ncovey-kept/x:1\n`,
    );
  });

  it('fails with its exit status and stderr, and is rejected if its name is invalid', async () => {
    await write('update.sh', 'echo no database >&2; exit 3\n');
    await expect(
      runReleaseScript({ releaseDir: dir, script: 'update.sh', args: [], project }),
    ).rejects.toMatchObject({
      code: 'failed',
      message: 'update.sh exited with 3.\n    no database',
    });
    for (const script of ['../update.sh', '-c', '', '.hidden', '/bin/true']) {
      await expect(runReleaseScript({ releaseDir: dir, script, args: [], project })).rejects.toMatchObject({
        code: 'invalid',
      });
    }
  });
});
