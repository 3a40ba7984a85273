import { describe, expect, it } from 'vitest';
import { namedAppSource } from '../../../../../src/app/identity.ts';
import { recordSchema } from '../../../../../src/app/record.ts';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { appSummarySchema } from '../../../../../src/app/settings/summary.ts';
import { createWarningPrinter } from '../../../../../src/cli/warning-text.ts';
import { recordUpdateOf } from '../../../../../src/engine/operations/change.ts';
import type { AppOperation } from '../../../../../src/engine/operations/operation.ts';
import type { Action, Plan } from '../../../../../src/engine/plan.ts';
import { rollbackSettings } from '../../../../../src/handlers/apps/deploy/adoption.ts';
import { deployRelease } from '../../../../../src/handlers/apps/deploy/deploy-release.ts';
import type { DeployDeps, ReleaseSpec } from '../../../../../src/handlers/apps/deploy/stages.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import type { Problem } from '../../../../../src/lib/problem.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakePeers } from '../../../../support/peers.ts';
import { generatedHaproxy } from '../../../../support/routed-app.ts';
import { full, release, running } from '../../../engine/planner/cases.ts';

const { repo: repoUrl, branch } = namedAppSource('shop');
const EMPTY = appSettingsSchema.parse({});
const DB_VOLUME = { service: 'db', target: '/db' };
const legacy = recordSchema.parse({ repo_url: repoUrl, branch, master: 'n1', deploy_id: 'old', commit: 'c' });

interface Scenario {
  old?: object;
  spec?: Partial<ReleaseSpec>;
  dryRun?: boolean;
  /** The volumes that the images declare. */
  declared?: object[];
  /** The number of the `inspect` step that fails, starting at 1. */
  rejectedAt?: number;
  /** The release's replicated volumes, and the snapshots on each node. */
  volumes?: string[];
  snapshots?: string[];
  /** Further fields of the release. */
  inspected?: object;
}

/** Deploys `shop` to fake nodes, and returns the steps before the plan, the plan and the record. */
async function deploy(scenario: Scenario) {
  const { old, spec, dryRun = false, declared = [], rejectedAt, volumes = [], snapshots = [] } = scenario;
  const steps: string[] = [];
  const executed: { plan?: Plan; settings?: unknown } = {};
  const survey = { volumes: [], images: {}, running: true, replicas: {}, holds: false, creates: false };
  const results: Record<string, unknown> = {
    fetch: { commit: 'c', hasSettings: true },
    inspect: { ...release({ master: 'n1', volumes }), ...scenario.inspected },
    survey: { ...survey, containers: old ? [running('db')] : [], unnamed: old ? ['db:/db'] : [] },
    writes: { files: {} },
    compare: { restartsAll: 'the node is fake' },
    'image-volumes': { ids: { db: 'sha256:1' }, origins: {}, volumes: declared },
  };
  const operation: AppOperation = {
    app: 'shop',
    requestId: 'new',
    signal: new AbortController().signal,
    dryRun,
    emit: () => undefined,
    repeated: () => undefined,
    prepare: async (node, _title, action: Action) => {
      steps.push(`${action.kind}@${node}${'unused' in action ? ` ${action.unused}` : ''}`);
      if (steps.filter((step) => step.startsWith('inspect')).length === rejectedAt)
        throw new CoveyError('invalid', 'No.');
      return results[action.kind];
    },
    forget: async (_node, _title, { kind }) => void steps.push(`undo ${kind}`),
    execute: async (plan, _existing, change) =>
      void Object.assign(executed, { plan, settings: recordUpdateOf(change)?.record.settings }),
  };
  const entries = old
    ? [{ key: 'app/shop', value: JSON.stringify(old), modifyIndex: 1, createIndex: 1 }]
    : [];
  const deps: DeployDeps = fakeContext({
    node: 'n1',
    deployRoot: '/deploy',
    vault: { list: async () => new Map() },
    kv: { list: async (prefix: string) => (prefix === 'app/' ? entries : []), get: async () => undefined },
    members: async () => ['n1', 'n2'].map((name) => ({ name, address: '10.0.0.1', state: 'alive' })),
    peer: fakePeers({ Hello: async () => ({}), Snapshots: async () => ({ snapshots }) }),
    timeouts: { observe: 1_000 },
  });
  const identity = { name: 'shop', project: 'shop', repoUrl, branch };
  const defaults = { commit: 'c', master: 'n1', slave: '', update: false, images: null, settings: EMPTY };
  const error = await deployRelease(deps, operation, () => ({
    identity,
    ...defaults,
    data: { from: 'volumes' },
    ...spec,
  })).catch((thrown: unknown) => thrown);
  return { steps, error, ...executed };
}

describe('the first deploy of an app with settings', () => {
  const admission = ['inspect@n1', 'survey@n1 everything'];

  it('gets the images before the plan, which only pins them', async () => {
    const { steps, plan, error } = await deploy({});
    expect([error, steps]).toEqual([undefined, ['fetch@n1', ...admission, 'image-volumes@n1']]);
    expect(plan?.steps[0]?.action).toMatchObject({ kind: 'build', ids: { db: 'sha256:1' } });
  });

  it('is admitted again if the images declare volumes, and records those', async () => {
    const { steps, settings } = await deploy({ declared: [DB_VOLUME] });
    expect(steps.slice(3)).toEqual(['image-volumes@n1', ...admission]);
    expect(settings).toMatchObject({ image_volumes: [DB_VOLUME] });
  });

  it('removes the images and the release if it is then rejected', async () => {
    const { steps } = await deploy({ declared: [DB_VOLUME], rejectedAt: 2 });
    expect(steps.slice(-2)).toEqual(['undo image-volumes', 'undo fetch']);
  });

  it('saves the last state of a destroyed app of that name, and names that snapshot in a warning', async () => {
    const snapshots = ['01', '02'].map((day) => `${full(['db'])}@2026-01-${day}T00:00:00.000001`);
    const { plan } = await deploy({ volumes: ['db'], snapshots });
    expect(plan?.warnings).toMatchObject([
      { reason: 'volume-starts-empty', node: 'n1', subject: `${snapshots[1]}@+removed` },
    ]);
    expect(plan?.steps.at(-1)).toMatchObject({ node: 'n1', action: { snapshots: [snapshots[1]] } });
  });

  it('suggests one command that restores all volumes of a destroyed app of that name', async () => {
    const volumes = ['db', 'files'];
    const snapshots = volumes.map((volume) => `${full([volume])}@2026-01-01T00:00:00.000001@+removed`);
    const { plan } = await deploy({ volumes, snapshots });
    const command = `\`covey snapshot restore shop --snapshot ${snapshots[0]} --snapshot ${snapshots[1]}\``;
    expect(plan?.warnings).toMatchObject([
      { reason: 'volume-starts-empty', fix: expect.stringContaining(command) },
    ]);
  });

  it('prints the restore command only after the dry run, which lacks the volumes that images declare', async () => {
    const snapshots = [`${full(['db'])}@2026-01-01T00:00:00.000001@+removed`];
    const shown: Problem[] = [];
    async function printedWarnings(dryRun: boolean): Promise<string> {
      const { plan } = await deploy({ volumes: ['db'], snapshots, dryRun });
      const warnings = (plan?.warnings ?? []).map((warning) => ({ ...warning, app: 'shop' }));
      return createWarningPrinter(shown).list(warnings).join('\n');
    }
    expect(await printedWarnings(true)).toMatch(/earlier volume .*\n.*The deploy prints the command/);
    expect(await printedWarnings(false)).toContain(`covey snapshot restore shop --snapshot ${snapshots[0]}`);
  });

  it('checks both nodes for a project of the same name, but gets no images, in a dry run', async () => {
    const { steps } = await deploy({ dryRun: true, spec: { slave: 'n2' } });
    expect(steps).toEqual(['fetch@n1', ...admission, 'survey@n2 everything', 'undo fetch']);
  });
});

describe('an adoption', () => {
  it("lists the running containers' anonymous volumes in the settings, also in a dry run", async () => {
    const { settings } = await deploy({ old: legacy, dryRun: true });
    expect(settings).toMatchObject({ image_volumes: [DB_VOLUME] });
  });

  it('warns once about the ports that HAProxy takes over from Docker', async () => {
    const port = (published: string, reach: string) => ({
      service: 'db',
      published,
      target: '1',
      protocol: 'tcp',
      reach,
    });
    // Docker publishes port 7000, as it does for a service on several nodes.
    const others = [port('7000', 'every-node'), port('9000', 'loopback')];
    const warningsFor = async (old: object, number: number) => {
      const summary = appSummarySchema.parse({ ports: [port(`${number}`, 'every-node'), ...others] });
      const inspected = { summary, haproxy: generatedHaproxy('shop', number) };
      const { plan } = await deploy({ old, inspected, dryRun: true });
      return plan?.warnings.filter(({ reason }) => reason === 'port-forwarded');
    };
    expect(await warningsFor(legacy, 5432)).toMatchObject([
      { subject: 'db:5432/tcp', message: expect.stringMatching(/every node.*firewall/) },
    ]);
    expect(await warningsFor({ ...legacy, settings: EMPTY }, 2222)).toEqual([]);
  });

  it('is refused together with a move', async () => {
    const { steps, error } = await deploy({ old: legacy, spec: { master: 'n2' } });
    expect([steps, error]).toMatchObject([[], { code: 'refused' }]);
  });

  it('is rolled back to settings that keep only the data, with the snapshots of the new volumes', () => {
    const paths = [{ path: './data', use: 'data' }];
    const settings = appSettingsSchema.parse({
      paths,
      image_volumes: [DB_VOLUME],
      domains: [{ host: 'a.test' }],
    });
    const adopted = { ...legacy, settings, volumes: ['shop_data'] };
    const past = (record: typeof legacy) => ({ record, images: { node: 'n1', ids: {} }, ended: null });
    const target = past(legacy);
    expect(rollbackSettings(adopted, target, [target, past(adopted)])).toEqual({
      settings: { ...EMPTY, paths, image_volumes: [DB_VOLUME], adopted: true, data_only: true },
      volumes: ['shop_data'],
    });
    const smtp = {
      frontend: { mode: 'tcp', bind: ['*:2525'] },
      backends: [{ ct: 'mail', port: 25, peer_port: 2525 }],
    };
    const withPort = { ...adopted, haproxy: { 'smtp-port-25': smtp, ...generatedHaproxy('shop', 5432) } };
    expect(rollbackSettings(withPort, target, [target]).settings).toMatchObject({ forwarded_ports: [5432] });
    expect(rollbackSettings(legacy, target, [target])).toEqual({ settings: null, volumes: [] });
  });
});
