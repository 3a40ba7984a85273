import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { STATE_DIR } from '../../../lab/identity.ts';
import * as lab from '../../../lab/lab.ts';
import { root } from '../../../lab/settings.ts';
import { namedAppSource, projectOf } from '../../../src/app/identity.ts';
import { shellQuote } from '../../../src/lib/shell-quote.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { destroy, dropSnapshots, eventually, must, NODES, requestVia, rootCertificate } from '../support.ts';

/** The CLI of the package that the lab has built for its nodes. */
const CLI = join(STATE_DIR, 'peer/package/bin/covey');

export type Laptop = Awaited<ReturnType<typeof createLaptop>>;

/** Returns a user's machine: a directory for projects, and the CLI connected to a node. */
export async function createLaptop(node = 'node3') {
  const home = await mkdtemp(join(tmpdir(), 'covey-laptop-'));
  const tls = join(home, 'tls');
  await mkdir(tls);
  for (const name of ['ca.pem', 'operator.pem', 'operator.key'])
    await writeFile(join(tls, name), await must('node1', 'cat', `/etc/covey/tls/${name}`), { mode: 0o600 });
  const env = {
    PATH: process.env.PATH,
    HOME: home,
    DOCKER_CONFIG: (await dockerTools()).dockerConfig,
    COVEY_TLS_DIR: tls,
    COVEY_PEERS: `${await lab.address(node)}:7700`,
  };

  /** Runs the CLI in a project's directory. A non-zero exit status is part of the result. */
  const attempt = (project: string, args: readonly string[], extraEnv: Record<string, string> = {}) =>
    execa(process.execPath, [CLI, ...args], {
      cwd: join(home, project),
      env: { ...env, ...extraEnv },
      extendEnv: false,
      reject: false,
      stdin: 'ignore',
      all: true,
    });

  /** Runs the CLI on a terminal, and types a reply whenever its question appears. */
  function onTerminal(
    project: string,
    args: readonly string[],
    replies: readonly (readonly [question: RegExp, input: string])[],
    extraEnv: Record<string, string> = {},
  ) {
    const command = [process.execPath, CLI, ...args].map(shellQuote).join(' ');
    const terminal = execa('script', ['-qec', command, '/dev/null'], {
      cwd: join(home, project),
      env: { ...env, TERM: 'dumb', ...extraEnv },
      extendEnv: false,
      reject: false,
    });
    terminal.stdout.on('data', (chunk: Buffer) => {
      for (const [question, input] of replies) if (question.test(String(chunk))) terminal.stdin.write(input);
    });
    return terminal;
  }

  return {
    attempt,
    pathOf: (project: string) => join(home, project),
    /** Runs the CLI in a project's directory, and returns its output. Throws if it fails. */
    async covey(project: string, ...args: string[]): Promise<string> {
      const { exitCode, all } = await attempt(project, args);
      if (exitCode !== 0) throw new Error(`covey ${args.join(' ')} exited with status ${exitCode}:\n${all}`);
      return all;
    },
    onTerminal,
    /** Runs the CLI on a terminal, types `input` at each question, and returns the screen's text. */
    answer: async (project: string, args: readonly string[], input: string): Promise<string> =>
      (await onTerminal(project, args, [[/\[y\/n\]/i, input]])).stdout,
    /** Runs a command line in a shell, as a user who pastes it. Returns its output, or throws if it fails. */
    async paste(line: string, input = ''): Promise<string> {
      const script = `covey() { "$NODE" "$COVEY" "$@"; }\n${line}`;
      const programs = { NODE: process.execPath, COVEY: CLI };
      const options = {
        cwd: home,
        env: { ...env, ...programs },
        extendEnv: false,
        input,
        all: true,
      } as const;
      return (await execa('sh', ['-c', script], options)).all;
    },
    /** Creates or changes a project. `template` is a directory of this repository to copy first. */
    async write(project: string, files: Record<string, string>, template?: string): Promise<void> {
      if (template) await cp(join(root, template), join(home, project), { recursive: true });
      for (const [path, text] of Object.entries(files)) {
        await mkdir(dirname(join(home, project, path)), { recursive: true });
        await writeFile(join(home, project, path), text);
      }
    },
    remove: () => rm(home, { recursive: true, force: true }),
  };
}

/** Returns the first command in backticks that contains `word`. Throws if there is none. */
export function suggestionIn(output: string, word: string): string {
  const commands = [...output.matchAll(/`(covey [^`]*)`/g)].map(([, command = '']) => command);
  const found = commands.find((command) => command.includes(word));
  if (found === undefined) throw new Error(`No command with "${word}" is suggested in:\n${output}`);
  return found;
}

/** Destroys an app that `covey up` created, and deletes its snapshots. */
export async function removeApp(name: string): Promise<void> {
  const { repo, branch } = namedAppSource(name);
  await destroy(repo, branch);
  await dropSnapshots({ project: projectOf(name) });
}

/** Returns the body of a page over HTTPS, once its certificate has been issued. */
export async function fetchPage(node: string, host: string, path: string): Promise<string> {
  const ca = await rootCertificate(node);
  const page = await eventually(
    () => requestVia(node, { host, path, ca }),
    ({ status }) => status === 200,
    30_000,
  );
  return page.body;
}

export async function postForm(host: string, path: string, text: string): Promise<void> {
  const ca = await rootCertificate('node3');
  const { status, body } = await requestVia('node3', { host, path, ca, form: { text } });
  if (status !== 201) throw new Error(`POST https://${host}${path} returned ${status}: ${body}`);
}

/** Returns the files and Consul keys of all nodes that contain the text. */
export async function findLeaks(text: string): Promise<string[]> {
  const script = `grep -rlsF -e "$1" /deploy /var/lib/covey /etc/covey
grep -ahF -e "$1" "$(docker inspect -f {{.LogPath}} covey-peer)"*
consul kv get -recurse | grep -F -e "$1" | cut -d: -f1`;
  const found = await Promise.all(NODES.map((node) => must(node, 'sh', '-c', script, 'sh', text)));
  return found.flatMap((lines) => lines.split('\n').filter((line) => line !== ''));
}
