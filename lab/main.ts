// `npm run lab -- COMMAND`: runs several complete machines on this host.
import { spawn } from 'node:child_process';
import { Command, InvalidArgumentError } from 'commander';
import { asCoveyError, CoveyError } from '../src/lib/errors.ts';
import { down, heal, kill, machineNames, partition, publish, reload, remove, start, up } from './lab.ts';
import { mustExist } from './machines.ts';
import { startTemporaryMachine } from './once.ts';

const log = (line: string): void => {
  process.stderr.write(`${line}\n`);
};
const abort = new AbortController();
const { signal } = abort;

function parseCount(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1) throw new InvalidArgumentError('Expected a positive integer.');
  return value;
}

async function upCommand(nodes: number): Promise<void> {
  const startedAt = performance.now();
  const machines = await up(nodes, { log, signal });
  log(`The lab is up (${((performance.now() - startedAt) / 1000).toFixed(1)} s)`);
  const rows = [
    ['machine', 'address', 'try'],
    ...machines.map(({ name, address }) => [name, address, `npm run lab -- exec ${name} -- covey node list`]),
  ];
  rows.push(['git', 'http://git/', 'npm run lab -- publish DIRECTORY --name NAME']);
  for (const row of rows)
    process.stdout.write(`${row.map((cell, i) => (i < 2 ? cell.padEnd(14) : cell)).join('')}\n`);
}

/** Runs a command on a machine. */
async function execCommand(node: string, words: string[]): Promise<void> {
  const argv = words[0] === '--' ? words.slice(1) : words;
  if (argv.length === 0) throw new CoveyError('invalid', 'No command was specified.');
  const container = await mustExist(node);
  const terminal = process.stdin.isTTY && process.stdout.isTTY ? ['--tty'] : [];
  await runDockerAttached(['exec', '--interactive', ...terminal, container, ...argv]);
}

async function onceCommand(argv: string[]): Promise<void> {
  const machine = await startTemporaryMachine(log, signal);
  try {
    await runDockerAttached(machine.command(argv).slice(1));
  } finally {
    await machine.remove();
  }
}

/** Runs the Docker client with this process's terminal and streams, and adopts its exit status. */
async function runDockerAttached(args: readonly string[]): Promise<void> {
  const child = spawn('docker', args, { stdio: 'inherit', signal });
  await new Promise<void>((resolve, reject) => {
    child.on('error', reject);
    child.on('exit', (code, killedBy) => {
      process.exitCode = killedBy ? 1 : (code ?? 1);
      resolve();
    });
  });
}

const program = new Command('lab')
  .description(
    'run a test cluster of machines node1..nodeN, each with its own Docker Engine, volume store and network',
  )
  .enablePositionalOptions();
program
  .command('up')
  .description('start or update the lab (safe to repeat)')
  .option('--nodes <n>', 'set the number of machines (default: 3)', parseCount)
  .action(async ({ nodes }: { nodes?: number }) => upCommand(nodes ?? 3));
program
  .command('exec')
  .description('run a command on a machine')
  .argument('<node>')
  .argument('<command...>')
  .passThroughOptions()
  .action(execCommand);
program
  .command('once')
  .description('run a command in a copy of the project on a temporary machine')
  .argument('<command...>')
  .passThroughOptions()
  .action(onceCommand);
program
  .command('publish')
  .description("commit a directory to the lab's git server and print the repository URL")
  .argument('<directory>')
  .requiredOption('--name <name>', 'commit to this repository')
  .option('--branch <branch>', 'commit to this branch', 'master')
  .option('--ssh', 'print the SSH URL instead of the HTTP URL')
  .action(async (directory: string, options: { name: string; branch: string; ssh?: boolean }) => {
    const published = await publish(directory, options.name, options.branch, { log });
    log(`Created commit ${published.commit} on ${options.branch}`);
    process.stdout.write(`${options.ssh ? published.ssh : published.http}\n`);
  });

const machineCommands = {
  kill: [kill, 'power off a machine without a shutdown'],
  start: [(node: string) => start(node, signal), 'boot a killed machine'],
  partition: [partition, 'disconnect a machine from the network'],
  heal: [heal, 'reconnect a partitioned machine'],
  remove: [(node: string) => remove(node, { log, signal }), 'delete a machine and its disk'],
} as const;
for (const [commandName, [action, description]] of Object.entries(machineCommands)) {
  program
    .command(commandName)
    .description(description)
    .argument('<node>')
    .action(async (node: string) => {
      await action(node);
      log(`${commandName} ${node}: done`);
    });
}
program
  .command('reload')
  .description('load changed sources into the peers of the running machines')
  .action(() => reload({ log, signal }));
program
  .command('down')
  .description('remove the lab')
  .option('--all', "also remove the lab's images and machine template")
  .action((options: { all?: boolean }) => down({ log, ...options }));
program
  .command('list')
  .description('list the machines')
  .action(async () => {
    for (const name of await machineNames()) process.stdout.write(`${name}\n`);
  });

for (const name of ['SIGINT', 'SIGTERM'] as const)
  process.once(name, () => abort.abort(new Error(`Interrupted by ${name}.`)));
try {
  await program.parseAsync();
} catch (error) {
  const { message, hint } = asCoveyError(error);
  log(hint ? `${message}\n${hint}` : message);
  process.exitCode = 1;
}
