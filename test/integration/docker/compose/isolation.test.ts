import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { ensureImages } from '../../../../lab/host/images.ts';
import { images } from '../../../../lab/settings.ts';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { markAsPreview } from '../../../../src/docker/compose/preview.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { dir, dockerConfig, project, useCompose, write } from '../compose-fixture.ts';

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
    joinNetwork: async (name) => {
      network = name;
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
