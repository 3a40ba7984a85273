import { mkdtemp, rm, stat } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { runCommand } from '../../../src/lib/command.ts';
import type { CoveyError } from '../../../src/lib/errors.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { engine, label, project, start, useProject } from './project-fixture.ts';

useProject();

const startSleeper = () => start(TINY_IMAGE, '/bin/sh', '-c', 'trap "exit 0" TERM; sleep 600 & wait');

describe('containers', () => {
  it('are listed with their current state through start, restart, stop and removal', async () => {
    const id = await startSleeper();
    const [container] = await engine.containers({ project });
    expect(container).toMatchObject({ id, state: 'running', health: 'none', restarts: 0, image: TINY_IMAGE });
    expect(container?.networks.bridge).toMatch(/^\d+\.\d+\.\d+\.\d+$/);
    expect(Date.now() - (container?.startedAt.getTime() ?? 0)).toBeLessThan(60_000);

    await runCommand('docker', ['restart', '--time', '1', id]);
    expect((await engine.containers({ project }))[0]?.startedAt.getTime()).toBeGreaterThan(
      container?.startedAt.getTime() ?? 0,
    );
    await expect(engine.removeContainer(id)).rejects.toMatchObject({ code: 'conflict' });
    for (let i = 0; i < 2; i++) await engine.stopContainer(id, { graceSeconds: 1 });
    expect((await engine.containers({ project }))[0]).toMatchObject({ state: 'exited' });
    for (let i = 0; i < 2; i++) await engine.removeContainer(id);
    expect(await engine.containers({ project })).toEqual([]);
    await engine.stopContainer(id);
    await expect(engine.renameContainer(id, 'other')).rejects.toMatchObject({ code: 'not-found' });
  });

  it('do not include one from `docker run` that has only the labels of an image that Compose built', async () => {
    const labels = [`project=${project}`, 'service=db'].map((each) => `--label=com.docker.compose.${each}`);
    const name = `${project}-rescue`;
    onTestFinished(() => engine.removeContainer(name, { force: true }));
    await runCommand('docker', ['create', '--name', name, ...labels, TINY_IMAGE, 'sleep', '600']);
    expect(await engine.containers({ project })).toEqual([]);
    expect(await engine.container(name)).toMatchObject({ project: '', service: '' });
  });

  it('are active while running, paused or restarting, until a stop without a grace period', async () => {
    const [running, paused] = [await startSleeper(), await startSleeper()];
    await runCommand('docker', ['pause', paused]);
    const crashing = await start('--restart', 'always', TINY_IMAGE, '/bin/sh', '-c', 'exit 1');
    const states = async () => (await engine.containers({ project })).map(({ state }) => state);
    await expect.poll(states, { timeout: 30_000 }).toContain('restarting');
    const active = async () =>
      (await engine.activeContainers()).flatMap((each) => (each.project === project ? [each.id] : []));
    expect((await active()).toSorted()).toEqual([running, paused, crashing].toSorted());

    for (const id of await active()) await engine.stopContainer(id, { graceSeconds: 0 });
    await expect.poll(active, { timeout: 30_000 }).toEqual([]);
    expect(await states()).toEqual(['exited', 'exited', 'exited']);
  });

  it('report CPU, I/O and memory usage only while they run', async () => {
    const id = await start(TINY_IMAGE, '/bin/sh', '-c', 'while :; do :; done');
    const first = await engine.usage(id);
    const cpu = async () => (await engine.usage(id))?.cpu;
    await expect.poll(cpu, { timeout: 30_000 }).toBeGreaterThan((first?.cpu ?? 0) + 50);
    expect(first?.diskBytes).toBeGreaterThanOrEqual(0);
    expect(first?.memory).toBeGreaterThan(10_000);
    await engine.stopContainer(id, { graceSeconds: 0 });
    expect(await engine.usage(id)).toBeUndefined();
    await expect(engine.usage('covey-test-none')).rejects.toMatchObject({ code: 'not-found' });
  });

  it('report the size of their writable layer, excluding volumes', async () => {
    await start(
      '--volume',
      '/data',
      TINY_IMAGE,
      '/bin/sh',
      '-c',
      'cat /bin/sh /bin/sh >/made; cat /bin/sh >/data/x',
    );
    const { size } = await stat('/bin/sh');
    const written = () => engine.writtenBytes(project);
    await expect.poll(written, { timeout: 30_000 }).toBeGreaterThanOrEqual(size);
    expect(await written()).toBeLessThan(3 * size);
    expect((await engine.diskUsage({ timeoutMs: 100_000 })).get(project)).toBeGreaterThanOrEqual(size);
  });

  it('are restartable or not according to the restart policy that was set', async () => {
    const id = await start('--restart', 'unless-stopped', TINY_IMAGE, '/bin/sh', '-c', 'sleep 600');
    const restartable = async () => (await engine.containers({ project }))[0]?.restartable;
    for (const policy of ['no', 'unless-stopped'] as const) {
      await engine.setRestartPolicy(id, policy);
      expect(await restartable()).toBe(policy !== 'no');
    }
    await expect(engine.setRestartPolicy('covey-none', 'no')).rejects.toMatchObject({ code: 'not-found' });
  });

  it('run commands with and without stdin, and report exit status, timeouts and excessive output', async () => {
    const id = await startSleeper();
    expect(await engine.exec(id, ['/bin/sh', '-c', 'echo out; echo err >&2; exit 3'])).toEqual({
      exitCode: 3,
      stdout: 'out\n',
      stderr: 'err\n',
    });
    const text = 'x'.repeat(200_000);
    expect((await engine.exec(id, ['/bin/cat'], { input: text })).stdout).toBe(text);
    await expect(engine.exec(id, ['/bin/sleep', '60'], { timeoutMs: 300 })).rejects.toMatchObject({
      code: 'timeout',
    });
    const flood =
      'while :; do echo aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa; done | cat';
    await expect(engine.exec(id, ['/bin/sh', '-c', flood])).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringMatching(/ in container \S+ exceeds 16 MiB\.$/),
    });
    await engine.stopContainer(id, { graceSeconds: 0 });
    await expect(engine.exec(id, ['/bin/cat'])).rejects.toMatchObject({ code: 'conflict' });
  });

  it.each([[[]], [['--tty']]])('return the last lines of their log, with flags %j', async (flags) => {
    const id = await start(...flags, TINY_IMAGE, '/bin/sh', '-c', 'echo one; echo two; echo three');
    await runCommand('docker', ['wait', id]);
    expect((await engine.logs(id, { lines: 2 })).replaceAll('\r', '')).toBe('two\nthree\n');
    const failing = await start(...flags, TINY_IMAGE, '/bin/sh', '-c', 'echo why >&2; exit 1');
    await runCommand('docker', ['wait', failing]);
    expect((await engine.logs(failing, { lines: 5 })).trim()).toBe('why');
  });
});

describe('watchContainers', () => {
  it('inspects only the containers that an event names', async () => {
    const ids = [await startSleeper(), await startSleeper()];
    const watch = engine.watchContainers({ signal: AbortSignal.timeout(30_000), project });
    const before = (await watch.next()).value;
    await runCommand('docker', ['rename', ids[0] ?? '', `${project}-renamed`]);
    for await (const containers of watch) {
      if (!containers.some(({ name }) => name === `${project}-renamed`)) continue;
      expect(before).toContain(containers.find(({ id }) => id === ids[1]));
      break;
    }
    for (const id of ids) await engine.removeContainer(id, { force: true });
    expect.assertions(1);
  });

  it('yields container changes, also after the connection to Docker was interrupted', async () => {
    const dir = await mkdtemp(path.join(tmpdir(), 'covey-watch-'));
    const socket = path.join(dir, 'docker.sock');
    const open = new Set<Socket>();
    const relay = createServer((client) => {
      const upstream = connect('/var/run/docker.sock');
      for (const [from, to] of [
        [client, upstream],
        [upstream, client],
      ] as const) {
        open.add(from);
        from.on('error', () => to.destroy());
        from.on('close', () => to.destroy());
        from.pipe(to);
      }
    });
    await new Promise<void>((resolve) => relay.listen(socket, resolve));
    const controller = new AbortController();
    const errors: CoveyError[] = [];
    const watch = createDockerEngine({ socket }).watchContainers({
      signal: controller.signal,
      onError: (error) => errors.push(error),
    });
    const next = async (state: string | undefined) => {
      for (;;) {
        const { value, done } = await watch.next();
        if (done) throw new Error(`the watch ended before ${state}`);
        if (value.find((one) => one.project === project)?.state === state) return;
      }
    };
    await next(undefined);
    const id = await startSleeper();
    await next('running');
    for (const one of open) one.destroy();
    await engine.stopContainer(id, { graceSeconds: 0 });
    await next('exited');
    expect(errors.length).toBeGreaterThan(0);
    await engine.removeContainer(id);
    await next(undefined);
    const pending = watch.next();
    controller.abort();
    // Other containers on this machine may still produce events before the watch stops.
    for (let last = await pending; !last.done;) last = await watch.next();
    await new Promise((resolve) => {
      relay.close(resolve);
      for (const one of open) one.destroy();
    });
    await rm(dir, { recursive: true });
  });
});

it('networkProblem reports why networks cannot be created, and leaves none behind', async () => {
  const probeNetworks = async () => (await engine.networks()).filter((name) => name.startsWith('covey-try-'));
  expect(await engine.networkProblem([{}])).toBeUndefined();
  const [subnet] = (
    await runCommand('docker', [
      'network',
      'inspect',
      'bridge',
      '--format',
      '{{(index .IPAM.Config 0).Subnet}}',
    ])
  ).stdout.split('\n');
  expect(await engine.networkProblem([{}, { subnets: [{ subnet }] }])).toMatch(/overlaps/i);
  expect(await probeNetworks()).toEqual([]);
});

it('concurrent probes of one subnet do not fail each other', async () => {
  const probe = () => engine.networkProblem([{ subnets: [{ subnet: '10.251.77.0/24' }] }]);
  expect(await Promise.all([probe(), probe(), probe()])).toEqual([undefined, undefined, undefined]);
});

it('hasHostPath finds files, directories and devices, and does not create a missing path', async () => {
  const missing = `/var/tmp/${project}-missing`;
  const paths = ['/etc/passwd', '/etc', '/dev/null', missing, missing];
  const found: boolean[] = [];
  for (const each of paths) found.push(await engine.hasHostPath(each));
  expect(found).toEqual([true, true, true, false, false]);
});

it('publishedPorts lists the ports that containers publish', async () => {
  await start('--publish', '127.0.0.1::80', '--name', `${project}-ports`, TINY_IMAGE, '/bin/sleep', '600');
  const published = (await engine.publishedPorts()).filter(
    ({ container }) => container === `${project}-ports`,
  );
  expect(published).toEqual([
    {
      container: `${project}-ports`,
      project,
      port: expect.any(Number),
      protocol: 'tcp',
      address: '127.0.0.1',
    },
  ]);
});

it("lists networks by their full name, and removes a project's networks only if they are unused", async () => {
  await runCommand('docker', ['network', 'create', ...label(), `${project}_default`]);
  expect(await engine.networks()).toContain(`${project}_default`);
  expect(await engine.networks()).not.toContain(project);
  const id = await start('--network', `${project}_default`, TINY_IMAGE, '/bin/sleep', '600');
  await engine.removeNetworks(project);
  expect(await engine.networks()).toContain(`${project}_default`);
  await engine.removeContainer(id, { force: true });
  await engine.removeNetworks(project);
  expect(await engine.networks()).not.toContain(`${project}_default`);
});

it('tagImage gives a name to an image that is specified by ID', async () => {
  const { stdout: image } = await runCommand('docker', [
    'image',
    'inspect',
    '--format',
    '{{.Id}}',
    TINY_IMAGE,
  ]);
  await engine.tagImage(image, `${project}:1`);
  expect(
    (await runCommand('docker', ['image', 'inspect', '--format', '{{.Id}}', `${project}:1`])).stdout,
  ).toBe(image);
  await runCommand('docker', ['rmi', `${project}:1`]);
});

it('adds a covey-kept name to an image, finds the image by it, and removes only that name', async () => {
  const { stdout: image } = await runCommand('docker', [
    'image',
    'inspect',
    '--format',
    '{{.Id}}',
    TINY_IMAGE,
  ]);
  const repository = `covey-kept/${project}`;
  const name = `${repository}:${image.replace('sha256:', '')}`;
  await engine.tagImage(image, name);
  expect([await engine.hasImage(image), await engine.hasImage(`sha256:${'0'.repeat(64)}`)]).toEqual([
    true,
    false,
  ]);
  expect([await engine.imageId(name), await engine.imageId(`${repository}:none`)]).toEqual([
    image,
    undefined,
  ]);
  expect(await engine.imageNames(repository)).toEqual([name]);
  // The machine may also have retained images of other projects.
  expect(await engine.imageNames('covey-kept/*')).toContain(name);
  expect(await engine.imageNames(`${repository.slice(0, -1)}/*`)).toEqual([]);
  expect(await engine.untagImage(name)).toBe(true);
  expect([await engine.imageNames(repository), await engine.hasImage(image)]).toEqual([[], true]);
  // Removing a name that no longer exists also succeeds.
  expect(await engine.untagImage(name)).toBe(true);
});
