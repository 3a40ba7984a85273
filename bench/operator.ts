import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { mustExec } from '../lab/containers.ts';
import { STATE_DIR } from '../lab/identity.ts';
import * as lab from '../lab/lab.ts';
import { capture, limited, run } from '../lab/run.ts';
import { names, root } from '../lab/settings.ts';
import { dockerTools } from '../test/support/docker-tools.ts';

/** The lab has unpacked the npm package here. The CLI of a checkout starts more slowly. */
export const INSTALLED_CLI = join(STATE_DIR, 'peer/package/bin/covey');

/** Returns the environment for a CLI on this machine that operates the lab through node1. */
export async function operatorEnvironment(home: string): Promise<Record<string, string>> {
  const tls = join(home, 'tls');
  await mkdir(tls);
  for (const name of ['ca.pem', 'operator.pem', 'operator.key']) {
    const pem = await mustExec(names.machine('node1'), ['cat', `/etc/covey/tls/${name}`]);
    await writeFile(join(tls, name), pem, { mode: 0o600 });
  }
  return {
    PATH: process.env.PATH ?? '',
    HOME: home,
    DOCKER_CONFIG: (await dockerTools()).dockerConfig,
    COVEY_TLS_DIR: tls,
    COVEY_PEERS: `${await lab.address('node1')}:7700`,
  };
}

const PARALLEL_DESTROYS = 4;

const appListSchema = z.object({ apps: z.array(z.object({ name: z.string() })) });

export interface Operator {
  home: string;
  /** Runs the CLI in `home`, and returns its output. */
  covey(...args: string[]): Promise<string>;
  /** Returns the output of `covey status`, also if it has problems. */
  status(): Promise<string>;
  /** Creates a project in `home`. `template` is a directory of this repository to copy first. */
  write(project: string, files: Record<string, string>, template?: string): Promise<void>;
  destroy(project: string): Promise<void>;
  /** Destroys the apps of the projects, and deletes `home`. */
  remove(): Promise<void>;
}

export async function createOperator(): Promise<Operator> {
  const home = await mkdtemp(join(tmpdir(), 'covey-bench-'));
  const env = await operatorEnvironment(home);
  const projects = new Set<string>();
  const covey = (...args: string[]) => run([process.execPath, INSTALLED_CLI, ...args], { env, cwd: home });
  async function destroy(project: string): Promise<void> {
    await covey('app', 'destroy', project, '--yes', '--wait');
    projects.delete(project);
  }
  return {
    home,
    covey,
    destroy,
    status: async () =>
      (await capture([process.execPath, INSTALLED_CLI, 'status'], { env, cwd: home })).stdout,
    async write(project, files, template) {
      projects.add(project);
      await mkdir(join(home, project));
      if (template) await cp(join(root, template), join(home, project), { recursive: true });
      for (const [name, text] of Object.entries(files)) await writeFile(join(home, project, name), text);
    },
    async remove() {
      // After a failed deploy, an error about a missing app would hide the real one.
      const { apps } = appListSchema.parse(JSON.parse(await covey('app', 'list', '--json')));
      await limited(
        PARALLEL_DESTROYS,
        apps
          .filter(({ name }) => projects.has(name))
          .map(
            ({ name }) =>
              () =>
                destroy(name),
          ),
      );
      await rm(home, { recursive: true, force: true });
    },
  };
}
