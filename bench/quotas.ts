// Measures BTRFS's quotas as a way to limit an app's disk: what they cost, and whether they hold after a restore.
// Runs on a machine of the lab, which has a recent btrfs-progs. Simple quotas need Linux 6.7.
// Usage: `npm run bench:quotas`
// docs/design/benchmarks.md explains the table that it prints.
import { mustExec } from '../lab/containers.ts';
import * as lab from '../lab/lab.ts';
import { names } from '../lab/settings.ts';
import { markdown } from './markdown.ts';

/** The quotas are enabled on the store of a machine that runs no app, and disabled afterwards. */
const DIRECTORY = '/var/lib/buttervolume/bench-quotas';
const LIMIT_MB = 100;
const MODES = {
  None: '',
  Simple: 'btrfs quota enable --simple .',
  Full: 'btrfs quota enable .; btrfs quota rescan --wait .',
};

const ROUNDS = `btrfs subvolume create busy; head -c 100M /dev/urandom > busy/file
for round in $(seq 100); do
  perl -e 'open F, "+<", "busy/file"; for (1 .. 200) { seek F, 8192 * int rand 12800, 0; print F "x" x 8192 }'
  btrfs subvolume snapshot -r busy "busy@$round"
done`;
const PURGE = 'btrfs subvolume delete busy*; btrfs filesystem sync .; btrfs subvolume sync -s 1 .';
const fill = (name: string) =>
  `btrfs qgroup limit ${LIMIT_MB}M ${name} > /dev/null; dd if=/dev/urandom of=${name}/$$ bs=1M count=300 status=none || true; sync -f .; du -sm ${name} | cut -f 1`;
/** A restore and a move replace the volume with a writable snapshot. */
const RESTORE = 'btrfs subvolume snapshot limited restored; btrfs subvolume delete limited';

const print = (line: string) => void process.stdout.write(`${line}\n`);
const shell = (script: string) =>
  mustExec(names.machine('node3'), ['sh', '-ec', `mkdir -p ${DIRECTORY}; cd ${DIRECTORY}; ${script}`]);

async function timed(script: string): Promise<string> {
  const startedAt = performance.now();
  await shell(script);
  return `${((performance.now() - startedAt) / 1_000).toFixed(1)} s`;
}

async function measureLimit(): Promise<string[]> {
  await shell('btrfs subvolume create limited');
  const first = await shell(fill('limited'));
  await shell(RESTORE);
  const second = await shell(fill('restored'));
  await shell('btrfs subvolume delete restored');
  return [first, second].map((megabytes) => `${megabytes.trim()} MB`);
}

await lab.up(3, { log: print });
const rows: string[][] = [];
try {
  for (const [name, enable] of Object.entries(MODES)) {
    await shell(enable);
    rows.push([name, await timed(ROUNDS), await timed(PURGE), ...(enable ? await measureLimit() : ['', ''])]);
    await shell('btrfs quota disable .');
  }
} finally {
  await shell(
    `btrfs quota disable .; find . -mindepth 1 -maxdepth 1 -exec btrfs subvolume delete {} +; rmdir ${DIRECTORY}`,
  );
}
print(
  `\n${markdown(['Quotas', '100 rounds', 'Purge', `Data with a limit of ${LIMIT_MB} MB`, 'After a restore'], rows)}`,
);
