import { mkdir, readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { aptInstall } from '../../../../../lab/host/apt.ts';
import { createDataCopier } from '../../../../../src/cli/import/copy/data-copier.ts';
import { readRemoteDirectory } from '../../../../../src/cli/import/copy/remote-directory.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { runInVolumeSandbox } from '../../../../../src/volumes/sandbox.ts';
import { type ImportPeer, localHost, startImportPeer } from './support.ts';

const { signal } = new AbortController();
const LIVE = { final: false, signal };
const FINAL = { final: true, signal };
let peer: ImportPeer;
let source: string;
let target: string;

const shell = async (cwd: string, script: string) =>
  (await runCommand('sh', ['-ec', script], { cwd })).stdout;
const copierFor = (host = localHost()) => createDataCopier({ host, session: peer.session, app: peer.app });
const paths = () => [{ hostPath: source, volume: peer.volumes[0] }];

/** Lists the differences in contents, times, owners, modes, links, ACLs and attributes. */
async function differences(from = source, to = target): Promise<string> {
  const args = ['-aHAX', '--checksum', '--dry-run', '--itemize-changes', '--delete', `${from}/`, `${to}/`];
  return (await runCommand('rsync', args)).stdout;
}

beforeAll(() => aptInstall(['rsync']));
beforeEach(async ({ task }) => {
  peer = await startImportPeer({ isRelayed: !task.name.includes('called directly') });
  source = join(peer.root, 'old, "host"');
  target = peer.volumePath(peer.volumes[0]);
  await mkdir(source);
});
afterEach(() => peer.stop());

it('copies two volumes with owners, modes, links and holes, and then only the differences', async () => {
  await shell(
    source,
    `mkdir -p dir/deep; head -c 3000000 /dev/urandom > db; chown 999:998 . db; chmod 700 .; chmod 4640 db
     echo one > linked; ln linked dir/other; ln -s /etc/passwd link; truncate -s 50M sparse; mkfifo pipe
     echo odd > "$(printf 'new\\nline \\377')"; echo old > gone; mkdir -p ../second/nested; echo x > ../second/nested/file`,
  );
  const second = { hostPath: join(peer.root, 'second'), volume: peer.volumes[1], exclude: ['nested'] };
  const copier = await copierFor();
  expect(await copier.copyRound([...paths(), second], LIVE)).toMatchObject({ files: 5 });
  expect(await differences()).toBe('');
  expect((await stat(join(target, 'sparse'))).blocks).toBeLessThan(100);
  expect(await readdir(peer.volumePath(second.volume), { recursive: true })).toEqual(['nested']);

  const { ino } = await stat(join(target, 'db'));
  await shell(
    source,
    `touch -r db ../time; printf changed | dd of=db bs=1 seek=2000000 conv=notrunc status=none; touch -r ../time db
     rm gone dir/other; echo two > dir/other; touch -r linked dir/other; rm -r dir/deep; echo file > dir/deep`,
  );
  const { bytes } = await copier.copyRound([...paths(), second], FINAL);
  expect(await differences()).toBe('');
  expect(bytes).toBeLessThan(200_000);
  expect((await stat(join(target, 'db'))).ino).toBe(ino);
  expect(peer.state).toMatchObject({ isLocked: false, flushes: 4 });
});

it('stops a master that is called directly when the lock is lost, and resumes the copy', async () => {
  await shell(source, 'head -c 30000000 /dev/urandom > db');
  const onProgress = ({ bytes }: { bytes: number }) => {
    if (bytes > 20_000_000) peer.state.lock.abort(new CoveyError('unavailable', 'The lock was lost.'));
  };
  const round = (await copierFor()).copyRound(paths(), { ...LIVE, onProgress });
  await expect(round).rejects.toMatchObject({ code: 'unavailable' });
  expect(peer.state.isLocked).toBe(false);
  const { bytes } = await (await copierFor()).copyRound(paths(), FINAL);
  expect(bytes).toBeLessThan(25_000_000);
  expect(await differences()).toBe('');
});

it('rejects a round for a finished import, another volume, a locked app or a missing directory', async () => {
  await shell(target, 'echo data > kept');
  const copier = await copierFor();
  const foreign = [{ hostPath: source, volume: '../other' }];
  await expect(copier.copyRound(foreign, LIVE)).rejects.toMatchObject({ code: 'not-found' });
  const missing = [{ hostPath: `${source}/missing`, volume: peer.volumes[0] }];
  peer.state.isLocked = true;
  await expect(copier.copyRound(paths(), LIVE)).rejects.toMatchObject({ code: 'locked' });
  peer.state.isLocked = false;
  await expect(copier.copyRound(missing, FINAL)).rejects.toThrow(/Cannot list the files in .*missing/);
  peer.setRecord({ importing: null });
  await expect(copier.copyRound(paths(), LIVE)).rejects.toMatchObject({ code: 'refused' });
  expect(await readdir(target)).toEqual(['kept']);
});

it("reports a full store and a tenant's quota", async () => {
  await shell(source, 'head -c 3000000 /dev/urandom > db');
  const copier = await copierFor();
  await runCommand('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'test', target]);
  try {
    const full = { code: 'refused', message: expect.stringContaining('store is full') };
    await expect(copier.copyRound(paths(), LIVE)).rejects.toMatchObject(full);
  } finally {
    await runCommand('umount', [target]);
  }
  peer.setTenant({ disk: 1_000_000 });
  const overQuota = { code: 'refused', message: expect.stringContaining('disk quota') };
  await expect(copier.copyRound(paths(), LIVE)).rejects.toMatchObject(overQuota);
});

it('gives a command in the sandbox only its volume, and five capabilities', async () => {
  const script =
    'ls / | xargs; ! test -w /usr/bin && ! test -w / && setpriv --dump 2> /dev/null | grep bounding; touch /data/own';
  async function* input(): AsyncGenerator<Buffer> {}
  const output = await Array.fromAsync(runInVolumeSandbox(target, ['sh', '-c', script], { input, signal }));
  expect(Buffer.concat(output).toString()).toBe(
    'bin data dev lib lib64 sbin usr\nCapability bounding set: chown,dac_override,fowner,fsetid,setfcap\n',
  );
  expect(await readdir(target)).toEqual(['own']);
});

it("uses the peer's rsync in a temporary container if the host has none, and leaves nothing there", async () => {
  await shell(source, 'echo secret > private; chown 999 private; chmod 600 private');
  const leftovers = () => shell(source, "docker images --format '{{.Repository}}' 'covey-import-*'");
  const before = await leftovers();
  const copier = await copierFor(localHost({ uid: '1000', rsync: '' }));
  await copier.copyRound(paths(), FINAL).finally(() => copier.close());
  expect(await differences()).toBe('');
  expect(await leftovers()).toBe(before);
});

it('reads the source without its excluded paths through a container', async () => {
  await shell(
    source,
    'mkdir -p "data[1]" sub/"data[1]"; echo x > "data[1]/big"; echo A=1 > .env; chmod 600 .env',
  );
  const into = join(peer.root, 'local');
  await readRemoteDirectory(
    localHost({ uid: '1000' }),
    { directory: source, exclude: ['data[1]'], into },
    signal,
  );
  expect((await readdir(into, { recursive: true })).sort()).toEqual(['.env', 'sub', 'sub/data[1]']);
  expect(await readFile(join(into, '.env'), 'utf8')).toBe('A=1\n');
  const missing = { directory: `${source}/missing`, exclude: [], into };
  await expect(readRemoteDirectory(localHost(), missing, signal)).rejects.toThrow(/Cannot read .*missing/);
});
