import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { checkBackingFile } from '../../../src/handlers/doctor/checks/disks.ts';
import { readBackingFile } from '../../../src/handlers/doctor/sources/disk.ts';
import { ensureVolumePrograms, makeBtrfs } from '../../support/btrfs.ts';

beforeAll(ensureVolumePrograms, 600_000);

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-install-'));
});
afterEach(() => rm(dir, { recursive: true }));

/**
 * Runs a script on a simulated machine with a single 2 GB ext4 disk. It sees this machine's files
 * through an overlay, and its changes go to that disk. All its mounts disappear when the shell
 * exits.
 */
const onSmallMachine = (script: string) =>
  execa('unshare', ['--mount', '--propagation', 'private', 'sh', '-euc', machine, 'sh', dir, process.cwd()], {
    input: script,
    reject: false,
    all: true,
  });

const machine = `
cd "$1"
truncate -s 2G disk.img
mkfs.ext4 -q -m 0 disk.img
mkdir disk root
mount -o loop disk.img disk
mkdir disk/upper disk/work
mount -t overlay -o "lowerdir=/,upperdir=$1/disk/upper,workdir=$1/disk/work" overlay root
mount --rbind /dev root/dev
mount -t proc proc root/proc
mount -t sysfs sys root/sys
rm -rf root/etc/covey root/var/lib/buttervolume root/var/lib/buttervolume.img
mkdir -p root/mnt/covey
mount --bind "$2" root/mnt/covey
cat > root/mnt/script
chroot root sh -eu /mnt/script
`;

it('a store on a small disk remains writable when the rest of the disk is full', async () => {
  const { all, exitCode } = await onSmallMachine(`
    /mnt/covey/node/install.sh --storage-only
    fallocate -l "$(df -P -B 1 / | awk 'NR == 2 { print $4 }')" /filler 2> /dev/null || true
    dd if=/dev/zero of=/more bs=1M 2> /dev/null || echo "the disk is full"
    btrfs subvolume create /var/lib/buttervolume/volumes/db > /dev/null
    dd if=/dev/urandom of=/var/lib/buttervolume/volumes/db/rows bs=1M count=50 conv=fsync 2> /dev/null
    echo "all rows are written"
    grep ' /var/lib/buttervolume .*discard' /proc/mounts || echo "what is deleted stays its own"
  `);
  expect(all).toContain('the disk is full\nall rows are written\nwhat is deleted stays its own');
  expect(exitCode).toBe(0);
});

it("a new node's directories are closed to other accounts, and setuid files in volumes have no effect", async () => {
  const { all, exitCode } = await onSmallMachine(`
    rm -rf /deploy /var/lib/covey
    /mnt/covey/node/install.sh --storage-only
    stat -c '%a %n' /deploy /var/lib/covey /var/lib/buttervolume /var/lib/buttervolume.img
    btrfs subvolume create /var/lib/buttervolume/volumes/db > /dev/null
    cp "$(command -v id)" /var/lib/buttervolume/volumes/db/tool
    chmod 4755 /var/lib/buttervolume/volumes/db/tool
    # setpriv itself can still access every path, but the shell that it starts cannot.
    other="setpriv --reuid=65534 --regid=65534 --clear-groups sh -c"
    $other /var/lib/buttervolume/volumes/db/tool 2> /dev/null || echo "nobody gets in"
    mkdir /seen
    mount --bind /var/lib/buttervolume/volumes/db /seen
    echo "in a container: $($other "/seen/tool -u")"
    umount /seen
    chmod 755 /var/lib/buttervolume /var/lib/buttervolume.img
    /mnt/covey/node/install.sh --storage-only
    stat -c '%a %n' /var/lib/buttervolume /var/lib/buttervolume.img
  `);
  expect(all).toMatch(
    /700 \/deploy\n700 \/var\/lib\/covey\n700 \/var\/lib\/buttervolume\n600 \/var\/lib\/buttervolume\.img\n/,
  );
  expect(all).toContain('nobody gets in\nin a container: 65534\n');
  expect(all).toMatch(/755 \/var\/lib\/buttervolume\n600 \/var\/lib\/buttervolume\.img$/);
  expect(exitCode).toBe(0);
});

it('rejects a store that is larger than the disk, and leaves no file', async () => {
  const { all, exitCode } = await onSmallMachine(`
    /mnt/covey/node/install.sh --storage-only --store-size 20G || echo "status $?"
    ls /var/lib | grep img || echo "no file"
  `);
  expect(all).toMatch(/install: .*20G.*--store-size.*\nstatus 1\nno file$/s);
  expect(exitCode).toBe(0);
});

it('fails and frees its space if another program fills the disk while the store is created', async () => {
  const { all, exitCode } = await onSmallMachine(`
    mkfs=$(command -v mkfs.btrfs)
    printf '#!/bin/sh\nfallocate -l 1G /others\nexec %s "$@"\n' "$mkfs" > /usr/local/bin/mkfs.btrfs
    chmod +x /usr/local/bin/mkfs.btrfs
    PATH=/usr/local/bin:$PATH /mnt/covey/node/install.sh --storage-only || echo "status $?"
    ls /var/lib | grep img || echo "no file"
    fallocate -l 500M /room && echo "there is room"
  `);
  expect(all).toMatch(
    /install: Cannot create a volume store of .*No space left.*--store-size.*\nstatus 1\nno file\nthere is room$/s,
  );
  expect(exitCode).toBe(0);
});

it('installs packages from the cached lists if apt-get update fails, without removing other packages', async () => {
  const { all } = await onSmallMachine(`
    mkfs=$(command -v mkfs.btrfs)
    mv "$mkfs" /kept
    cat > /usr/local/bin/apt-get << END
#!/bin/sh
case "\\$*" in
  *update*) echo "E: The repository does not have a Release file."; exit 100 ;;
  *--no-remove*) mv /kept "$mkfs" ;;
esac
END
    chmod +x /usr/local/bin/apt-get
    PATH=/usr/local/bin:$PATH /mnt/covey/node/install.sh || echo "status $?"
  `);
  expect(all).toMatch(/install: Created a BTRFS volume store .*The address of this node is not set/s);
});

/** fstrim is given the test machine's own fstab, which lists only the store. */
const WITH_FSTAB = `
  mkdir -p /run/systemd/system
  echo '# /old.img /var/lib/buttervolume btrfs loop 0 0' > /etc/fstab
  file=/var/lib/buttervolume.img
  install() { /mnt/covey/node/install.sh --storage-only --store-size 600M; }
  trim() { fstrim --listed-in /etc/fstab --quiet-unsupported; }
  allocation() { if [ "$(du -m $file | cut -f 1)" -ge 600 ]; then echo "$1: allocated"; else echo "$1: sparse"; fi; }
`;

it('the store stays allocated after fstrim, also if an earlier version installed it', async () => {
  const { all, exitCode } = await onSmallMachine(`${WITH_FSTAB}
    install
    echo rows > /var/lib/buttervolume/volumes/data
    trim
    allocation new
    sed -i 's/,X-fstrim.notrim//; s/,nodiscard//' /etc/fstab
    mount -o remount,discard=async /var/lib/buttervolume
    trim
    allocation old
    install
    install
    trim
    allocation upgraded
    grep ' /var/lib/buttervolume .*discard' /proc/mounts || echo 'no discard'
    umount /var/lib/buttervolume
    install
    cat /var/lib/buttervolume/volumes/data /etc/fstab
  `);
  expect(all).toMatch(/new: allocated.*old: sparse.*upgraded: allocated\nno discard\n.*rows\n/s);
  expect(all?.split('\n').slice(-2)).toEqual([
    '# /old.img /var/lib/buttervolume btrfs loop 0 0',
    expect.stringMatching(/ btrfs loop,[^ ]*docker\.service,nodiscard,X-fstrim\.notrim 0 0$/),
  ]);
  expect(exitCode).toBe(0);
});

it('a sparse store is not allocated if that would fill the disk', async () => {
  const { all, exitCode } = await onSmallMachine(`${WITH_FSTAB}
    install
    sed -i 's/,X-fstrim.notrim//' /etc/fstab
    trim
    fallocate -l 1200M /others
    install
    allocation upgraded
  `);
  expect(all).toMatch(/install: .*buttervolume\.img is sparse.*\nupgraded: sparse$/);
  expect(exitCode).toBe(0);
});

it('does not create an empty store if the one in fstab cannot be mounted', async () => {
  const { all } = await onSmallMachine(`${WITH_FSTAB}
    echo '/unplugged/store.img /var/lib/buttervolume btrfs loop,nofail 0 0' > /etc/fstab
    install || echo "status $?"
    [ -e $file ] || echo 'no file'
  `);
  expect(all).toMatch(/install: .*\/unplugged\/store\.img.*\nstatus 1\nno file$/);
});

it('doctor warns while the file of the store is sparse', async () => {
  const store = await makeBtrfs('256M');
  try {
    const file = await readBackingFile(store.path, '/');
    expect(checkBackingFile(file)).toMatchObject({
      state: 'warning',
      found: expect.stringContaining('/image is sparse'),
    });
    await execa('fallocate', ['-l', '256M', file?.path ?? '']);
    expect(checkBackingFile(await readBackingFile(store.path, '/'))).toMatchObject({
      state: 'ok',
      found: expect.stringContaining('fully allocated'),
    });
    expect(await readBackingFile(store.path, dir)).toBeUndefined();
  } finally {
    await store.dispose();
  }
});

it.each([
  [20, 10_035],
  [7, 2048],
])('with %i GiB free, the default store leaves space for Docker and has %i MiB', async (gib, mib) => {
  const { all } = await onSmallMachine(`
    printf '#!/bin/sh\\necho; echo disk 0 0 ${gib * 1024 ** 3}' > /usr/local/bin/df
    printf '#!/bin/sh\\necho not supported; exit 1' > /usr/local/bin/fallocate
    chmod +x /usr/local/bin/df /usr/local/bin/fallocate
    PATH=/usr/local/bin:$PATH /mnt/covey/node/install.sh --storage-only
  `);
  expect(all).toContain(`Created a BTRFS volume store of ${mib} MiB`);
});
