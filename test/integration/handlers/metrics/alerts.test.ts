import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { load } from 'js-yaml';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { promtool } from '../../../support/docker-tools.ts';

const RULES = join(import.meta.dirname, '../../../../examples/monitoring/covey-alerts.yml');

let program: string;
let directory: string;
beforeAll(async () => {
  program = await promtool();
  directory = await mkdtemp(join(tmpdir(), 'covey-alerts-'));
}, 300_000);
afterAll(() => rm(directory, { recursive: true }));

/** Returns a series as the example's job scrapes it: all nodes have the same `instance`. */
const series = (name: string, labels: string, values: string, node = 'node1') => ({
  series: `${name}{job="covey",instance="127.0.0.1:7702",node="${node}",${labels}}`,
  values,
});
const member = (name: string, values: string, reporter?: string) =>
  series('covey_member_healthy', `app="db",service="pg",member="${name}"`, values, reporter);

type Case = [
  name: string,
  input: ReturnType<typeof series>[],
  /** The alerts that fire after 90 minutes, each with the labels that matter. */
  firing: string[],
];

test.each<Case>([
  [
    'all members are healthy, seen from one node',
    ['node1', 'node2', 'node3'].map((name) => member(name, '1x90')),
    [],
  ],
  [
    'the last healthy member fails too',
    [member('node1', '1x10 0x80'), member('node2', '0x90')],
    [
      'alertname="CoveyMemberMissing",app="db",member="node1"',
      'alertname="CoveyMemberMissing",app="db",member="node2"',
    ],
  ],
  ['only one node cannot reach a member', [member('node2', '0x90'), member('node2', '1x90', 'node2')], []],
  [
    'the same failures occur on two nodes',
    ['node1', 'node2'].flatMap((node) => [
      series('covey_check_ok', 'check="grpc"', '0x90', node),
      series('covey_service_running', 'app="shop",service="web"', '0x90', node),
      series('covey_rpc_calls_total', 'code="INTERNAL",method="m"', '0+60x90', node),
    ]),
    ['node1', 'node2'].flatMap((node) => [
      `alertname="CoveyPeerNotReady",node="${node}"`,
      `alertname="CoveyServiceDown",app="shop",node="${node}"`,
      `alertname="CoveyCallsFail",node="${node}"`,
    ]),
  ],
  [
    'two URLs of one app are failing, and another app has recovered',
    [
      series('covey_site_failing', 'app="shop",url="a"', '1x90'),
      series('covey_site_failing', 'app="shop",url="b"', '1x90'),
      series('covey_site_failing', 'app="blog",url="c"', '1x80 0x10'),
    ],
    ['alertname="CoveySiteFailing",app="shop",node="node1"'],
  ],
  [
    'a one-shot service with a healthcheck has exited',
    [series('covey_containers', 'app="shop",state="exited",health="unhealthy"', '1x90')],
    [],
  ],
  [
    'backups, the repository check, an update and a certificate have failed',
    [
      series('covey_backup_unhealthy', 'app="shop"', '1x90'),
      series('covey_backup_repository_task_failed', 'task="check"', '1x90'),
      series('covey_backup_repository_task_failed', 'task="check"', '1x90', 'node2'),
      series('covey_update_failed', 'app="shop"', '1x90'),
      series('covey_site_certificate_unhealthy', 'app="shop",host="shop.example"', '1x90'),
    ],
    [
      'alertname="CoveyBackupFailing",app="shop"',
      'alertname="CoveyBackupCheckFailed"',
      'alertname="CoveyUpdateFailed",app="shop",node="node1"',
      'alertname="CoveySiteCertificateUnhealthy",app="shop",node="node1"',
    ],
  ],
  [
    'those failures have recovered, and a prune has only just failed',
    [
      series('covey_backup_unhealthy', 'app="shop"', '1x80 0x10'),
      series('covey_backup_repository_task_failed', 'task="check"', '1x80 0x10'),
      series('covey_backup_repository_task_failed', 'task="prune"', '1x90'),
      series('covey_update_failed', 'app="shop"', '1x80 0x10'),
      series('covey_site_certificate_unhealthy', 'app="shop",host="shop.example"', '1x80 0x10'),
    ],
    [],
  ],
  [
    'Consul has no leader and an app has lost its replica',
    [series('covey_consul_has_leader', '', '0x90'), series('covey_slave_lost', 'app="shop"', '1x90')],
    ['alertname="CoveyConsulNoLeader",node="node1"', 'alertname="CoveySlaveLost",app="shop",node="node1"'],
  ],
])('the expected alerts fire if %s', async (_, input, firing) => {
  const check = {
    expr: 'count by (alertname, app, member, node) (ALERTS{alertstate="firing"})',
    eval_time: '90m',
    exp_samples: firing.map((labels) => ({ labels: `{${labels}}`, value: 1 })),
  };
  const file = join(directory, 'case.json');
  const tests = [{ interval: '1m', input_series: input, promql_expr_test: [check] }];
  await writeFile(file, JSON.stringify({ rule_files: [RULES], tests }));
  const { exitCode, all } = await execa(program, ['test', 'rules', file], { all: true, reject: false });
  expect(exitCode, all).toBe(0);
});

test('no alert identifies a node by its instance, which is the same on all nodes', async () => {
  expect(JSON.stringify(load(await readFile(RULES, 'utf8')))).not.toContain('instance');
});
