import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { cliPath } from '../../support/built-package.ts';
import { COMPOSE, type FakeImportCluster, serveImportCluster, startOldHost } from './import-fixture.ts';
import { certificates, peerArgs, useCertificates } from './run-cli.ts';

useCertificates();

test('a rehearsal gets an empty volume in place of storage that Docker mounts on demand', async () => {
  // Docker mounts a ramfs like an NFS export, and needs no server for it.
  const media = '  media: {driver_opts: {type: ramfs, device: ramfs}}\n';
  const host = await startOldHost(`${COMPOSE.replace('[/state,', '[/state, "media:/media",')}${media}`);
  onTestFinished(() => host.remove());
  const volumes = join(host.root, 'volumes');
  const cluster: FakeImportCluster = { volumes, requests: [], moreMounts: { media: 'web:/media' } };
  const args = ['app', 'import', `bench:${host.directory}`, '--rehearse', '--yes'];
  const served = await serveImportCluster(cluster);
  const { stdout, stderr } = await execa(process.execPath, [cliPath, ...args, ...peerArgs(served)], {
    env: { ...host.laptopEnv, COVEY_TLS_DIR: certificates.dir('alice') },
    extendEnv: false,
    reject: false,
    stdin: 'ignore',
  });
  expect(stderr).toBe('');
  expect(stdout).toContain('The copy gets an empty volume for media');
  expect(cluster.requests[0]?.paths).toContainEqual({
    path: 'media',
    use: 'data',
    inferred: false,
    file: '',
  });
}, 120_000);
