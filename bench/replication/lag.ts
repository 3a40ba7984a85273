import { runOnNode, SLAVE } from './lab-apps.ts';

/**
 * Prints the uptime and the last line of `clock` in the newest snapshot, five times a second, for a
 * number of seconds. It is one process, so that it takes little CPU from the database.
 */
const SAMPLER = `
my ($prefix, $seconds) = @ARGV;
sub uptime { open my $file, '<', '/proc/uptime' or die $!; (split ' ', <$file>)[0] }
for (my $end = uptime() + $seconds; uptime() < $end; select undef, undef, undef, 0.2) {
  opendir my $directory, $prefix =~ s{/[^/]*$}{}r or die $!;
  my $volume = $prefix =~ s{.*/}{}r;
  my ($newest) = reverse sort map { /^\\Q$volume\\E([^@]+)$/ } readdir $directory;
  my $written = 0;
  if (open my $clock, '<', "$prefix$newest/clock") { seek $clock, -280, 2; /^(\\d{13})$/ and $written = $1 while <$clock> }
  print uptime(), " $written\\n";
}`;

/**
 * Samples the age of the newest data on the slave, in milliseconds, during a load that starts now.
 * Until the first of its data arrives, the age is the time since the start.
 * @param prefix the path of the volume's snapshots, up to and including the `@`
 */
export async function sampleReplicaLag(
  prefix: string,
  seconds: number,
  signal: AbortSignal,
): Promise<number[]> {
  const [before = '', uptime = '', ...lines] = (
    await runOnNode(
      SLAVE,
      ['sh', '-c', 'date +%s%3N; cat /proc/uptime; exec perl -e "$@"', 'sh', SAMPLER, prefix, `${seconds}`],
      { signal },
    )
  ).split('\n');
  const startedAt = Number(before);
  const bootedAt = startedAt - 1000 * Number.parseFloat(uptime);
  return lines.map((line) => {
    const [sampled = 0, writtenAt = 0] = line.split(' ').map(Number);
    return bootedAt + 1000 * sampled - Math.max(writtenAt, startedAt);
  });
}
