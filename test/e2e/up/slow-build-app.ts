// An app with the defaults of `covey up`, a migration task, and a build that a test can hold.
import { afterAll, beforeAll, expect } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { waitUntilAlive } from '../automatic-takeover-app.ts';
import { waitForPeer } from '../peer-settings.ts';
import { covey, eventually, must, NODES, runOn } from '../support.ts';
import { clearWriteLogs, loggingCommand, WRITE_LOG_DIR } from '../write-log.ts';
import { createLaptop, type Laptop, removeApp } from './laptop.ts';
import { NOTES_TEMPLATE } from './notes-project.ts';

export const APP = 'patient';
export const HOST = 'patient.up.lab';
export const [MASTER, SLAVE, THIRD] = NODES;
export const WAIT = { timeout: 90_000, interval: 500 };

const HELD_COMMAND = 'sleep 595';

const COMPOSE_FILE = `services:
  migrate:
    image: debian:trixie-slim
    command: ["true"]
  web:
    build: .
    restart: unless-stopped
    ports: ["80:8000"]
    depends_on: { migrate: { condition: service_completed_successfully } }
${loggingCommand('all')}
    volumes: ["./data:/data", "${WRITE_LOG_DIR}:/writes"]
`;

let laptop: Laptop;

/** Deploys the app for the tests of the calling file. */
export function useSlowBuildApp(): void {
  beforeAll(async () => {
    laptop = await createLaptop(THIRD);
    await removeApp(APP);
    await clearWriteLogs();
    await laptop.write(
      APP,
      { 'compose.yaml': COMPOSE_FILE, release: 'one\n', 'data/notes': '' },
      NOTES_TEMPLATE,
    );
    const writeLog = ['--host-path', WRITE_LOG_DIR, '--share', WRITE_LOG_DIR];
    await laptop.covey(
      APP,
      'up',
      '--domain',
      HOST,
      '--master',
      MASTER,
      '--replica',
      SLAVE,
      ...writeLog,
      '--yes',
    );
    await waitUntilProtected();
  });
  afterAll(async () => {
    await finishBuild();
    for (const node of NODES) await lab.heal(node);
    await Promise.all(NODES.map(waitForPeer));
    await Promise.all(NODES.map((node) => waitUntilAlive(THIRD, node)));
    await removeApp(APP);
    await clearWriteLogs();
    await laptop.remove();
  });
}

export async function waitUntilProtected(): Promise<void> {
  const readRisks = async (): Promise<{ app: string; failover: string }[]> =>
    JSON.parse((await covey(THIRD, 'status', '--json')).stdout).risks;
  const isProtected = (risks: Awaited<ReturnType<typeof readRisks>>) =>
    risks.some(({ app, failover }) => app === APP && failover === 'automatic');
  await eventually(readRisks, isProtected, WAIT.timeout);
}

const finishBuild = () => runOn(MASTER, ['pkill', '--exact', '--full', HELD_COMMAND]);

/** Starts to deploy a release, and waits until it is being built. `finish` returns the deploy's output. */
export async function startBuild(release: string): Promise<{ finish(): Promise<string> }> {
  const Dockerfile = `FROM debian:trixie-slim
COPY server.pl release /srv/
RUN ${HELD_COMMAND} || echo ${Date.now()}
`;
  await laptop.write(APP, { Dockerfile, release });
  const deploy = laptop.attempt(APP, ['up', '--yes']);
  await eventually(
    () => runOn(MASTER, ['pgrep', '--exact', '--full', HELD_COMMAND]),
    ({ exitCode }) => exitCode === 0,
  );
  return {
    finish: async () => {
      await finishBuild();
      const { exitCode, all } = await deploy;
      expect(exitCode, all).toBe(0);
      return all;
    },
  };
}

/** Returns a field of the state of a service's container on the first master. */
export const stateOf = async (service: 'web' | 'migrate', field: 'StartedAt' | 'Status'): Promise<string> =>
  (await must(MASTER, 'docker', 'inspect', '--format', `{{.State.${field}}}`, `${APP}-${service}-1`)).trim();
