// Measures `covey logs --grep` on a large log, compared with zstdgrep on one compressed file of the same lines.
// Runs in the lab and has the same requirements, and zstd.
// Usage: `npm run bench:log-search`
import { join } from 'node:path';
import * as lab from '../lab/lab.ts';
import { run, until } from '../lab/run.ts';
import { images } from '../lab/settings.ts';
import { markdown } from './markdown.ts';
import { createOperator } from './operator.ts';
import { median } from './statistics.ts';

const APP = 'benchlogs';
const ROUNDS = 15;

/** Prints a million lines of about 200 bytes, pausing for the given seconds after every thousand, at the end and at the start. */
const WRITER = `srand 1; $| = 1; sleep $ARGV[2];
for $batch (1 .. 1000) {
  print map { sprintf "192.0.2.%d GET /orders/%d/items/%08x 200 %d %s\\n", rand 255, rand 1e6, rand 2**32, rand 1e5, "agent " x 25 } 1 .. 1000;
  print "Deadlock found in batch $batch\\n" if $batch % 100 == 0;
  select undef, undef, undef, $ARGV[0];
}
print "finished\\n"; sleep $ARGV[1];`;

/** Puts the time before each line, like `docker logs --timestamps`. */
const ADD_TIMES = `use Time::HiRes 'time'; use POSIX 'strftime';
$now = time; printf "%s.%09dZ ", strftime("%FT%T", gmtime $now), ($now - int $now) * 1e9`;

const COMPOSE = `services:
  web: { image: "${images.trixie}", init: true, command: perl /writer.pl 0.08 3600 10, volumes: ["./writer.pl:/writer.pl:ro"] }
`;

const print = (line: string) => void process.stdout.write(`${line}\n`);

async function timed(work: () => Promise<string>): Promise<{ ms: number; matches: number }> {
  const startedAt = performance.now();
  const output = await work();
  return { ms: performance.now() - startedAt, matches: output.match(/Deadlock/g)?.length ?? 0 };
}

await lab.up(3, { log: print });
const operator = await createOperator();
try {
  await operator.write(APP, { 'compose.yaml': COMPOSE, 'writer.pl': WRITER });
  await operator.covey('up', APP, '--no-replica', '--yes');
  const [file, timedFile] = [join(operator.home, 'log.zst'), join(operator.home, 'timed.zst')];
  const write = 'perl "$1" 0 0 0 | zstd -q -o "$2"; zstd -dc "$2" | perl -pe "$4" | zstd -q -o "$3"';
  await run(['sh', '-ec', write, 'sh', join(operator.home, APP, 'writer.pl'), file, timedFile, ADD_TIMES]);
  const lastLine = () => operator.covey('logs', APP, '--tail', '1');
  const isFinished = async () => (await lastLine()).includes('finished') || undefined;
  await until(isFinished, { timeout: 300_000, every: 3_000, describe: () => 'The app has not finished' });
  const ways = {
    'zstdgrep, lines without times': () => run(['zstdgrep', '-i', '-E', 'deadlock', file]),
    'zstdgrep, lines with times': () => run(['zstdgrep', '-i', '-E', 'deadlock', timedFile]),
    'covey logs --grep': () => operator.covey('logs', APP, '--since', '1d', '--grep', 'deadlock'),
    'covey logs --tail 1': lastLine,
  };
  const results: { name: string; ms: number; matches: number }[] = [];
  for (let round = 0; round < ROUNDS; round += 1)
    for (const [name, work] of Object.entries(ways)) results.push({ name, ...(await timed(work)) });
  const rows = [...Map.groupBy(results, ({ name }) => name)].map(([name, own]) => [
    name,
    `${Math.round(median(own.map(({ ms }) => ms)))} ms`,
    `${own[0]?.matches}`,
  ]);
  print(`\n${markdown(['Command', 'Median', 'Matches'], rows)}\n\nThe target is at most twice zstdgrep.`);
} finally {
  await operator.remove();
}
