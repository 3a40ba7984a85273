import { expect, it } from 'vitest';
import type { DeployInput } from '../../../../src/engine/planner/deploy-input.ts';
import { chooseReplacement } from '../../../../src/engine/planner/replacement.ts';
import { findFullRestartReason } from '../../../../src/engine/planner/replacement-rules.ts';
import { input, running } from './cases.ts';

const app = { master: 'n1', caddyfile: 'a.example.com {\n reverse_proxy foo-web-1:80\n}' };
const swap = { services: ['web'], kept: [], changed: [], asked: true };
const base = input({ before: app, after: app, containers: [running('web')], swap });
const record = { ...base.record, balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts: [] } };
const SEVERAL_NODES = 'the app runs on several nodes';

it.each<[string, string, Partial<DeployInput>, string?]>([
  ['start-first', 'nothing prevents it', {}],
  ['some-services', 'the services have been compared', { comparison: { services: [] } }],
  [
    'several-nodes',
    'another node takes part',
    { record, additionalSurveys: { n2: base.survey } },
    SEVERAL_NODES,
  ],
  ['everything', 'no additional node is reachable', { record }, SEVERAL_NODES],
  ['everything', 'a script runs', { update: true }, 'update.sh runs'],
  ['everything', 'the app is new', { existing: undefined }],
])('the replacement is %s if %s', (kind, _, fields, obstacle) => {
  const replacement = chooseReplacement({ ...base, ...fields });
  expect([replacement.kind, replacement.startFirstObstacle]).toEqual([kind, obstacle]);
});

it.each<[Partial<DeployInput>, string | undefined]>([
  [{}, undefined],
  [{ data: { from: 'snapshots', choices: [] } }, undefined],
  [{ update: true, conversions: { list: [], images: {} } }, 'a database is converted'],
  [{ update: true }, 'update.sh runs'],
])('with %j, the reason to restart all services is %s', (fields, reason) => {
  expect(findFullRestartReason({ ...base, ...fields })).toBe(reason);
});
