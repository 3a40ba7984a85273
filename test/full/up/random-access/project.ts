// The apps of the test. Their projects are on a node, whose CLI has the version of the cluster.
import { dump } from 'js-yaml';
import { expect } from 'vitest';
import type { RunResult } from '../../../../lab/run.ts';
import { runOn } from '../../../e2e/support.ts';

/** It is the replica of every app, so it also uploads their backups and runs their copies. */
export const CLI_NODE = 'node3';

/** The label of all containers of a sequence, including those of its copies. */
export const SEQUENCE_LABEL = 'test.sequence';

export const CONTAINER_PORTS = { web: [8000], store: [9000, 5432] } as const;

/** An entry of `ports`. */
export interface PortMapping {
  service: keyof typeof CONTAINER_PORTS;
  published: number;
  target: number;
  isLoopback?: boolean;
}

/** Responds on each port with `reached SERVICE:PORT`. */
const SERVER = String.raw`use IO::Socket::INET; use IO::Select;
$SIG{TERM} = sub { exit }; $SIG{PIPE} = 'IGNORE';
my ($service, @ports) = @ARGV;
my %listeners = map { $_ => $_ } map { IO::Socket::INET->new(LocalPort => $_, Listen => 512, ReuseAddr => 1) or die $! } @ports;
my $sockets = IO::Select->new(values %listeners);
while (1) {
  for my $socket ($sockets->can_read) {
    if ($listeners{$socket}) { $sockets->add($socket->accept // ()); next }
    my $body = "reached $service:" . $socket->sockport . "\n";
    print $socket "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: " . length($body) . "\r\n\r\n$body"
      if sysread $socket, my $request, 65536;
    $sockets->remove($socket); close $socket;
  }
}
`;

export function composeFileOf(
  sequence: string,
  mappings: readonly PortMapping[],
  services = ['web', 'store'],
): string {
  const serviceOf = (name: string) => ({
    image: 'debian:trixie-slim',
    command: ['perl', '/server.pl', name, ...CONTAINER_PORTS[name as PortMapping['service']].map(String)],
    labels: { [SEQUENCE_LABEL]: sequence },
    volumes: ['./server.pl:/server.pl:ro', ...(name === 'store' ? ['data:/data'] : [])],
    ports: mappings
      .filter(({ service }) => service === name)
      .map(({ published, target, isLoopback }) => `${isLoopback ? '127.0.0.1:' : ''}${published}:${target}`),
  });
  return dump({
    services: Object.fromEntries(services.map((name) => [name, serviceOf(name)])),
    ...(services.includes('store') && { volumes: { data: {} } }),
  });
}

export const directoryOf = (project: string): string => `/root/random-access/${project}`;

/** Runs the CLI in a project's directory, after it has written the compose file, if there is one. */
export function runCli(project: string, args: readonly string[], composeFile = ''): Promise<RunResult> {
  const script = `mkdir -p "$1" && cd "$1" && { [ -z "$2" ] || { printf %s "$2" >compose.yaml; printf %s "$3" >server.pl; }; } &&
shift 3 && exec covey "$@"`;
  return runOn(CLI_NODE, ['sh', '-c', script, 'sh', directoryOf(project), composeFile, SERVER, ...args]);
}

/** Like `runCli`, but returns the output, and throws if the command fails. */
export async function mustRunCli(...input: Parameters<typeof runCli>): Promise<string> {
  const { exitCode, stdout, stderr } = await runCli(...input);
  expect(exitCode, `covey ${input[1].join(' ')}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}
