import { mkdtemp, open } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { deleteSubvolume } from '../../../src/volumes/btrfs.ts';
import { digestSnapshot, findDifferingPath, formatDigestPath } from '../../../src/volumes/digest.ts';
import { disk, useDisk } from '../../support/disk-fixture.ts';

useDisk();

const { signal } = new AbortController();
let directory: string;

const shell = (script: string) => runCommand('bash', ['-ec', script], { cwd: directory });

/** Returns a path in which two subvolumes differ. */
async function difference(one: string, other: string): Promise<string | undefined> {
  const digestOf = (name: string, prefix: string) =>
    digestSnapshot(join(directory, name), { prefix, signal });
  const digestsOf = (prefix: string) => Promise.all([digestOf(one, prefix), digestOf(other, prefix)]);
  const path = await findDifferingPath(await digestsOf(''), digestsOf);
  return path && JSON.parse(formatDigestPath(path));
}

beforeAll(async () => {
  await aptInstall(['attr', 'acl']);
  directory = await mkdtemp(join(disk.path, 'digest-'));
  await shell(String.raw`btrfs subvolume create live; mkdir received; cd live
    head -c 600K /dev/urandom > data; echo one > small; touch empty $'line\nbreak' $'\xff'
    ln small hard; ln -s /etc/passwd link; mkfifo pipe; mknod device c 1 3
    perl -MSocket -e 'socket S, AF_UNIX, SOCK_STREAM, 0; bind S, pack_sockaddr_un "socket" or die'
    truncate -s 2T sparse; echo end >> sparse; truncate -s 1M hole; fallocate -l 1M reserved
    mkdir many; (cd many; seq 600 | xargs touch); btrfs subvolume create nested; touch nested/file
    setfattr -n user.note -v one data; setfacl -m u:5:r data; chown 7:8 empty; chmod 4755 empty
    cd ..; btrfs subvolume snapshot -r live first; btrfs send first | btrfs receive received`);
});

it('finds no difference in a full copy, or in an increment', async () => {
  expect(await difference('first', 'received/first')).toBeUndefined();
  await shell(`btrfs subvolume snapshot first next; cd next; mv many moved; mv data moved/1; rm hard
    fallocate --punch-hole -o 4K -l 300K moved/1; echo two >> small; cd ..
    btrfs subvolume snapshot -r next second; btrfs send -p first second | btrfs receive received`);
  expect(await difference('second', 'received/second')).toBeUndefined();
});

it('finds no difference in the ACLs that files inherit while they are received', async () => {
  await shell(`btrfs subvolume snapshot first shared; setfacl -d -m u:5:rwx shared
    btrfs subvolume snapshot -r shared third; btrfs send third | btrfs receive received`);
  expect(await difference('third', 'received/third')).toBeUndefined();
});

it('counts the size of a file with several hard links once', async () => {
  await shell(`btrfs subvolume create linked; cd linked; head -c 1M /dev/urandom > 0
    for name in 1 2 3; do ln 0 $name; done`);
  expect(await digestSnapshot(join(directory, 'linked'), { signal })).toMatchObject({
    files: 4,
    bytes: 1024 * 1024,
  });
});

let copies = 0;

it.each([
  ['a byte', 'printf "\\0\\1" | dd of=data bs=1 seek=500000 conv=notrunc', 'data'],
  ['a byte in a hole', 'printf x | dd of=sparse bs=1 seek=1T conv=notrunc', 'sparse'],
  ['trailing zeros', 'truncate -s 2M hole', 'hole'],
  ['a missing file', 'rm many/300', 'many/300'],
  ['another directory', 'mkdir many/new', 'many/new'],
  ['a name that is not UTF-8', "mv $'\\xff' $'\\xfe'", '\ufffd'],
  ['a type', 'rm pipe; touch pipe', 'pipe'],
  ['a mode', 'chmod u-s empty', 'empty'],
  ['an owner', 'chown -h 9 link', 'link'],
  ['a link target', 'ln -sfn /etc/group link', 'link'],
  ['a device number', 'rm device; mknod device c 1 5', 'device'],
  ['an extended attribute', 'setfattr -n user.note -v two data', 'data'],
  ['an ACL', 'setfacl -m u:6:r data', 'data'],
  ['nothing for times', 'touch data many', undefined],
  ['nothing for a hole that was filled with zeros', 'head -c 1M /dev/zero > hole', undefined],
])('finds %s', async (_, change, path) => {
  const copy = `copy${++copies}`;
  await shell(`btrfs subvolume snapshot first ${copy}; cd ${copy}; ${change}`);
  expect(await difference('first', copy)).toBe(path);
});

/** Creates a snapshot whose hard links take minutes to read. */
async function createSlowSnapshot(name: string): Promise<string> {
  await shell(`btrfs subvolume create ${name}; cd ${name}; head -c 20M /dev/zero > 0
    perl -e 'link 0, $_ for 1 .. 5000'`);
  return join(directory, name);
}

it('reads at low priority, and does not mistake a deletion for damage', async () => {
  const path = await createSlowSnapshot('slow');
  const { promise: hasStarted, resolve: onProgress } = Promise.withResolvers<number>();
  const digest = digestSnapshot(path, { signal, onProgress }).catch((thrown) => thrown);
  await hasStarted;
  const { stdout } = await shell(`pid=$(pgrep -f '^perl .*digest.pl ${path}'); ps -o ni= $pid; ionice -p $pid
    grep -c IN_COVEY_BACKGROUND /proc/$pid/environ`);
  expect(stdout.trim().split('\n')).toEqual(['19', 'best-effort: prio 7', '1']);
  // The reader still has the files of a deleted subvolume, so this shortens its work.
  await using file = await open(join(path, '0'), 'r+');
  await deleteSubvolume(path);
  await file.truncate(0);
  expect(await digest).toMatchObject({ code: 'not-found' });
});

it('stops if it is cancelled', async () => {
  const path = await createSlowSnapshot('cancelled');
  await expect(digestSnapshot(path, { signal: AbortSignal.timeout(200) })).rejects.toMatchObject({
    code: 'timeout',
  });
});
