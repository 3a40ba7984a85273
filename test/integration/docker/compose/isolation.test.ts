import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { ensureImages } from '../../../../lab/host/images.ts';
import { images } from '../../../../lab/settings.ts';
import { tenantNetworkOf } from '../../../../src/access/people.ts';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { COPY_PROJECT, createIsolatedCopy } from '../../../../src/docker/compose/isolated-copy.ts';
import { markAsPreview } from '../../../../src/docker/compose/preview.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { compose, dir, dockerConfig, project, useCompose, write } from '../compose-fixture.ts';

useCompose();
beforeAll(async () => {
  await ensureImages(console.error, undefined, images.node);
}, 600_000);

const engine = createDockerEngine();
const idle = { image: images.node, command: ['sleep', '600'], stop_grace_period: '0s' };
const node = async (container: string, script: string) =>
  (await engine.exec(container, ['node', '-e', script])).stdout.trim();

it('a preview uses its own database and uploads, whatever the live app calls them', async () => {
  const uploads = await mkdtemp(join(tmpdir(), 'covey-uploads-'));
  onTestFinished(() => rm(uploads, { recursive: true }));
  await writeFile(join(uploads, 'photo'), 'live');
  const networks = ['cluster_default'];
  const model = {
    services: {
      web: { ...idle, networks, volumes: ['uploads:/uploads'] },
      db: { ...idle, networks, container_name: `${project}-orders` },
    },
    networks: { cluster_default: { external: true } },
    volumes: { uploads: { driver_opts: { type: 'none', o: 'bind', device: uploads } } },
  };
  await write('compose.yaml', JSON.stringify(model));
  await mkdir(join(dir, '.git'));
  await markAsPreview(dir, {});
  let network = '';
  const onNode = createCompose({
    dockerConfig,
    joinNetwork: async (owner) => {
      network = tenantNetworkOf(owner);
      await runCommand('docker', ['network', 'create', network]);
    },
  });
  await onNode.pin(dir, project, { images: {}, logLimits: undefined });
  try {
    await onNode.up(dir, project);
    const [db, web] = await engine.containers({ project });
    expect(Object.keys(web?.networks ?? {})).toEqual([network]);
    const lookup = `dns.promises.lookup('${project}-orders').then(({ address }) => console.log(address))`;
    const resolved = await node(web?.id ?? '', `fs.writeFileSync('/uploads/photo', 'preview'); ${lookup}`);
    expect(resolved).toBe(db?.networks[network]);
    expect(await readFile(join(uploads, 'photo'), 'utf8')).toBe('live');
    expect(await onNode.config(dir, project)).toMatchObject({
      networks: { cluster_default: { name: 'cluster_default' } },
    });
  } finally {
    await onNode.down(dir, project, { removeVolumes: true });
    if (network) await engine.removeNetwork(network);
  }
});

it('a test restore cannot connect to a port of the node, and the node still reaches it', async () => {
  // The node's address on a network of this test stands for the address of a published port.
  await runCommand('docker', ['network', 'create', project]);
  onTestFinished(() => engine.removeNetwork(project));
  const address = (await engine.gateway(project)) ?? '';
  await using live = createServer((socket) => socket.destroy()).listen(0, address);
  await once(live, 'listening');
  const { port } = live.address() as AddressInfo;
  const serve = ['node', '-e', "http.createServer((_, response) => response.end('copy')).listen(80)"];
  const paths = {
    project,
    release: { original: dir, copy: dir },
    volumes: new Map(),
    secrets: dir,
    emptyFile: '',
  };
  const { config } = createIsolatedCopy(
    { services: { web: { ...idle, command: serve } } },
    paths,
    (await engine.version()).version,
  );
  await write('compose.yaml', JSON.stringify(config));
  try {
    await compose.up(dir, COPY_PROJECT);
    const [web] = await engine.containers({ project: COPY_PROJECT });
    const connect = `net.connect(${port}, '${address}', () => console.log('connected')).on('error', ({ code }) => console.log(code))`;
    expect(await node(web?.id ?? '', connect)).toMatch(/^E(HOST|NET)UNREACH$/);
    await expect
      .poll(async () => (await fetch(`http://${web?.networks[COPY_PROJECT]}`)).text(), { timeout: 30_000 })
      .toBe('copy');
  } finally {
    await compose.down(dir, COPY_PROJECT);
  }
});
