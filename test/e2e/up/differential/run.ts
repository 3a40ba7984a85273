import { chmod, lchown, lutimes, mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { z } from 'zod';
import * as lab from '../../../../lab/lab.ts';
import { projectOf } from '../../../../src/app/identity.ts';
import { appSummarySchema } from '../../../../src/app/settings/summary.ts';
import { eventually, must, runOn } from '../../support.ts';
import { fetchPage, type Laptop, removeApp } from '../laptop.ts';
import { BASE_IMAGE } from './features.ts';
import type { GeneratedProject } from './generate.ts';
import { type Observation, ORIGINAL_TIME, observeProject, requestPort } from './observe.ts';

/** The directory on a node that has the projects for plain Compose, and the Compose of the peer. */
const PLAIN_ROOT = '/tmp/covey-differential';

/** The owner of a project's files. Only root can give them to another user. */
const isRoot = process.getuid?.() === 0;
const USER_ID = 1_000;

/** Writes a project as a user with the umask 022 would have it. */
export async function writeProject(directory: string, { files }: GeneratedProject): Promise<void> {
  await rm(directory, { recursive: true, force: true });
  for (const [name, { text = '', link }] of Object.entries(files)) {
    const path = join(directory, name);
    await mkdir(name.endsWith('/') ? path : dirname(path), { recursive: true });
    if (link !== undefined) await symlink(link, path);
    else if (!name.endsWith('/')) await writeFile(path, text);
  }
  for (const name of ['.', ...(await readdir(directory, { recursive: true }))]) {
    const path = join(directory, name);
    const {
      link,
      uid = USER_ID,
      mode = name in files ? 0o644 : 0o755,
    } = files[name] ?? files[`${name}/`] ?? {};
    if (isRoot) await lchown(path, uid, uid);
    if (link === undefined) await chmod(path, mode);
    await lutimes(path, ORIGINAL_TIME, ORIGINAL_TIME);
  }
}

const outsideOf = ({ services }: GeneratedProject) =>
  services.flatMap(({ fragments }) => fragments.flatMap(({ outside }) => outside ?? []));

/** Provides the projects' external resources, in their initial state, while `work` runs. */
export async function withOutside<T>(
  node: string,
  projects: GeneratedProject[],
  work: () => Promise<T>,
): Promise<T> {
  const resources = [...new Map(projects.flatMap(outsideOf).map((each) => [each.name, each])).values()];
  try {
    for (const { kind, name } of resources) {
      if (kind === 'image') await must(node, 'docker', 'tag', BASE_IMAGE, name);
      else if (kind !== 'directory') await must(node, 'docker', kind, 'create', name);
    }
    return await work();
  } finally {
    // A resource is missing if its creation failed, and that error is the one to report.
    for (const { kind, name } of resources)
      await runOn(node, kind === 'directory' ? ['rm', '-rf', name] : ['docker', kind, 'rm', name]);
  }
}

const siteHostOf = (project: GeneratedProject, service: string): string => `${service}.${project.name}.lab`;

const publishedPortsOf = ({ services }: GeneratedProject) =>
  services.flatMap(({ name, fragments }) =>
    fragments.flatMap(({ published, isSite = false }) => (published ? [{ name, published, isSite }] : [])),
  );

/** Adds the fact `client`: whether a service with a published port sees its client's address. */
async function observeWithClients(node: string, project: GeneratedProject, isCovey: boolean) {
  const observation = await observeProject(
    node,
    isCovey ? projectOf(project.name) : project.name,
    project.hosts.map(({ host, port }) => `${host}:${port}`),
  );
  const address = await lab.address(node);
  for (const { name, published, isSite } of publishedPortsOf(project)) {
    const request = async () =>
      isSite && isCovey
        ? { sent: '', seen: await fetchPage(node, siteHostOf(project, name), '/') }
        : await requestPort(address, published);
    const { sent, seen } = await eventually(request, (each) => each.seen !== '', 30_000);
    Object.assign(observation[`${name}/1`] ?? {}, {
      [isSite ? 'site client' : 'port client']: sent === seen ? 'real' : 'proxy',
    });
  }
  return observation;
}

/** Runs a project on a node with plain Compose, in the version that covey uses, and removes it. */
export async function runWithCompose(
  node: string,
  project: GeneratedProject,
  laptop: Laptop,
): Promise<Observation> {
  const directory = `${PLAIN_ROOT}/${project.name}`;
  const archive = await execa('tar', ['-cC', laptop.pathOf(project.name), '--numeric-owner', '.'], {
    encoding: 'buffer',
    stripFinalNewline: false,
  });
  const unpack = `mkdir -p "$1" && tar -xpC "$1" --numeric-owner &&
docker cp --quiet covey-peer:/usr/libexec/docker/cli-plugins/docker-compose "$1/.."`;
  const unpacked = await runOn(node, ['sh', '-c', unpack, 'sh', directory], { input: archive.stdout });
  if (unpacked.exitCode !== 0) throw new Error(`Cannot copy ${project.name} to ${node}: ${unpacked.stderr}`);
  const compose = (...args: string[]) =>
    must(
      node,
      'sh',
      '-c',
      'cd "$1" && shift && COMPOSE_BAKE=false ../docker-compose "$@"',
      'sh',
      directory,
      ...args,
    );
  return withOutside(node, [project], async () => {
    try {
      await compose('up', '--detach');
      return await observeWithClients(node, project, false);
    } finally {
      await compose('down', '--volumes', '--timeout=0', '--rmi=local');
      await must(node, 'rm', '-rf', PLAIN_ROOT);
    }
  });
}

const warningsSchema = z.array(z.object({ reason: z.string(), subject: z.string().default('') })).default([]);
const reportSchema = z.object({
  summary: appSummarySchema.pick({ differences: true, paths: true, ports: true }),
  warningDetails: warningsSchema,
});

/** The parts of a summary and of its warnings that can report a difference. */
export type Report = z.output<typeof reportSchema>;

export interface CoveyRun {
  observation: Observation;
  /** The reports of `covey up` and of `covey check`. */
  planned: Report;
  checked: Report;
}

/** Runs a project on a node with `covey up`, and removes it. */
export async function runWithCovey(
  node: string,
  project: GeneratedProject,
  laptop: Laptop,
): Promise<CoveyRun> {
  const { name } = project;
  const flags = project.services
    .filter(({ fragments }) => fragments.some(({ isSite }) => isSite))
    .map((site) => `--domain=${siteHostOf(project, site.name)}=${site.name}:${site.port}`);
  const covey = async (...args: string[]) => {
    const { exitCode, stdout, stderr } = await laptop.attempt(name, [...args, ...flags, '--yes', '--json']);
    const lastLines = stdout.slice(-4_000);
    if (exitCode !== 0)
      throw new Error(`covey ${args[0]} of ${name} exited with status ${exitCode}:\n${lastLines}\n${stderr}`);
    return stdout;
  };
  const checked = reportSchema.parse(JSON.parse(await covey('check')));
  return withOutside(node, [project], async () => {
    try {
      const output = await covey('up', '--master', node, '--no-replica');
      const messages = output.split('\n').map((line) => JSON.parse(line));
      const planned = reportSchema.parse(messages.findLast((message) => message.plan)?.plan);
      planned.warningDetails.push(
        ...warningsSchema.parse(messages.flatMap((each) => each.warningDetail ?? [])),
      );
      return { observation: await observeWithClients(node, project, true), planned, checked };
    } finally {
      await removeApp(name);
    }
  });
}
