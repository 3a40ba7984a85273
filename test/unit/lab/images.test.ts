import { readFile } from 'node:fs/promises';
import { afterEach, expect, it, vi } from 'vitest';
import { images as defaultImages, root } from '../../../lab/settings.ts';

interface Inspected {
  Id: string;
  RepoDigests: string[];
  Config: { Labels?: Record<string, string> };
}

const CONSUL = defaultImages.consul;
const { execa } = vi.hoisted(() => ({ execa: vi.fn() }));
vi.mock('execa', () => ({ execa }));
// The real lock is host-wide, so a lab that is building its images would block these tests.
vi.mock('node:net', async (importOriginal) => {
  const net = await importOriginal<typeof import('node:net')>();
  const createServer = () => {
    const server = net.createServer();
    const listen = server.listen.bind(server);
    return Object.assign(server, { listen: (_: unknown, done: () => void) => listen(0, '127.0.0.1', done) });
  };
  return { ...net, createServer };
});

afterEach(() => void vi.unstubAllEnvs());

const official = (tag: string): Inspected => ({
  Id: `pulled-${tag}`,
  RepoDigests: [`${tag.split(':')[0]}@sha256:abc`],
  Config: tag === CONSUL ? { Labels: { 'org.opencontainers.image.vendor': 'HashiCorp' } } : {},
});
const standIn: Inspected = { Id: 'built', RepoDigests: [], Config: { Labels: { 'covey.recipe': 'old' } } };

/** Loads the lab with these variables and a fake Docker client, whose engine has the images `cached`. */
async function labWith(env: Record<string, string>, cached: Record<string, Inspected>, isOnline = true) {
  for (const name of ['DEBIAN', 'UBUNTU', 'STORE', 'IMAGES'])
    vi.stubEnv(`COVEY_LAB_${name}`, env[name] ?? '');
  const local = new Map(Object.entries(cached));
  const pulls: string[] = [];
  const builds = new Map<string, string>();
  const lines: string[] = [];
  execa.mockImplementation(async (_command: string, args: string[]) => {
    const last = args.at(-1) ?? '';
    const result = (exitCode: number, stdout = '', stderr = '') => ({ exitCode, stdout, stderr });
    if (args[0] === 'image' && args[1] === 'inspect')
      return local.has(last) ? result(0, JSON.stringify(local.get(last))) : result(1);
    if ((args[0] === 'pull' || args[0] === 'manifest') && !isOnline)
      return result(1, '', 'toomanyrequests\n');
    if (args[0] === 'pull') {
      pulls.push(last);
      local.set(last, official(last));
    } else if (args[0] === 'build') {
      const tag = args[args.indexOf('--tag') + 1] ?? '';
      builds.set(tag, args.join(' '));
      local.set(tag, standIn);
    }
    return result(0);
  });
  vi.resetModules();
  const { ensureImages } = await import('../../../lab/host/images.ts');
  const ensure = (only?: string) => ensureImages((line) => lines.push(line), undefined, only);
  return { ensure, pulls, builds, lines, settings: await import('../../../lab/settings.ts') };
}

it('keeps a pulled image that has labels of its own, and reports it as official at every start', async () => {
  const lab = await labWith({}, {});
  await lab.ensure(CONSUL);
  await lab.ensure(CONSUL);
  const report = ['debian:trixie-slim', CONSUL].map((tag) => `image ${tag}: official (sha256:abc)`);
  expect(lab.lines).toEqual([...report, ...report]);
  expect(lab.pulls).toEqual(['debian:trixie-slim', CONSUL]);
  expect(lab.builds.size).toBe(0);
});

const NOT_OFFICIAL: [string, Inspected, string][] = [
  ['a stand-in', standIn, 'stand-in, built by the lab'],
  [
    'a stand-in with a digest from the containerd store',
    { ...standIn, RepoDigests: ['hashicorp/consul@sha256:def'] },
    'stand-in, built by the lab',
  ],
  [
    'an image of another repository',
    { Id: 'other', RepoDigests: ['127.0.0.1:5000/hashicorp/consul@sha256:def'], Config: {} },
    'unknown origin (no registry digest)',
  ],
];

it.each(NOT_OFFICIAL)('with official images only, replaces %s', async (_name, image) => {
  const lab = await labWith({ IMAGES: 'official' }, { [CONSUL]: image });
  expect((await lab.ensure(CONSUL)).get(CONSUL)).toBe(`pulled-${CONSUL}`);
});

it.each(NOT_OFFICIAL)(
  'with official images only, fails if %s cannot be replaced',
  async (_name, image, origin) => {
    const cached = { 'debian:trixie-slim': official('debian:trixie-slim'), [CONSUL]: image };
    const lab = await labWith({ IMAGES: 'official' }, cached, false);
    await expect(lab.ensure()).rejects.toThrow(
      `Cannot pull the official image ${CONSUL}: toomanyrequests\nLocal image: ${origin}.`,
    );
    expect(lab.builds.size).toBe(0);
  },
);

it('with Ubuntu, builds nodes on Ubuntu and temporary machines on Debian, both with Docker CE', async () => {
  const lab = await labWith({ UBUNTU: 'noble', STORE: 'containerd', IMAGES: 'official' }, {});
  const { images, debianMachineImage, template } = lab.settings;
  await lab.ensure();
  expect([...lab.builds.keys()].sort()).toEqual([images.git, images.machine, images.peerDeps].sort());
  expect(lab.lines.filter((line) => line.includes(': official'))).toHaveLength(7);
  await lab.ensure(images.once);
  expect(lab.builds.get(images.machine)).toMatch(/docker-ce\.Dockerfile .*BASE=ubuntu:noble /);
  expect(lab.builds.get(debianMachineImage)).toMatch(/docker-ce\.Dockerfile .*BASE=debian:trixie-slim /);
  expect(lab.builds.get(images.once)).toContain('MACHINE=covey-lab/machine:trixie-docker-ce ');
  expect(template).toBe('template-noble-containerd');
});

it("the two machine images differ only in their base and in Docker's packages", async () => {
  const commonPart = async (name: string) => {
    const text = await readFile(`${root}lab/images/${name}`, 'utf8');
    return text
      .slice(text.lastIndexOf('RUN apt-get update'))
      .split(/\s+/)
      .filter((word) => !/^(docker[.-]|containerd\.io$|\\$)/.test(word));
  };
  expect(await commonPart('docker-ce.Dockerfile')).toEqual(await commonPart('machine/Dockerfile'));
});
