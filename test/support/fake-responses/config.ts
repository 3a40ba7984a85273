import type { Entrance } from '../../../src/app/entrances/entrance.ts';
import type { UpRequest } from '../../../src/generated/covey/v1/UpRequest.ts';
import { commitOfComposeFile, inspectAppSource } from '../../../src/workflows/compose-source.ts';
import { entrance } from '../entrance.ts';
import type { fakeCluster } from '../fake-cluster.ts';

const DAY_MS = 86_400_000;
const failover = {
  automatic: true,
  suspension: '',
  rebuild: true,
  afterMs: 10_000,
  maxAgeMs: 900_000,
  intervalMs: 60_000,
  unreplicated: [],
};
const ports = [{ service: 'db', published: '5432', target: '5432', protocol: 'tcp', reach: 'every-node' }];
const dnsOf = (host: string) =>
  host.startsWith('www.')
    ? { host, state: 'missing', addresses: [] }
    : { host, state: 'cluster', addresses: ['192.0.2.1'] };

const entrancesOf = (hosts: readonly string[]): Entrance[] => [
  ...hosts.map((name) => entrance({ name })),
  entrance({ kind: 'port', name: '5432', service: 'db', port: 5432 }),
];

/** Each `$NAME` in the source is a missing variable until the request provides it. */
function summaryOf({ source, variables, addDomains = [] }: UpRequest) {
  const used = JSON.stringify(source ?? {}).match(/(?<=\$\{?)\w+/g) ?? [];
  const missingVariables = used.filter((name) => !JSON.stringify(variables).includes(`"${name}"`));
  return {
    services: [
      { name: 'web', image: 'photos:3', built: false },
      { name: 'db', image: 'postgres:17', built: false },
    ],
    sites: addDomains.map((domain) => ({ url: `https://${domain}`, service: 'web', port: 8080 })),
    paths: [{ path: './uploads', mounts: ['web:/uploads'], protection: 'replicated', unprotected: false }],
    ports,
    needs: [],
    differences: [{ id: 'log-rotation', subjects: [], message: 'Logs are rotated.', fix: 'Set `logging`.' }],
    suggestedDomains: [],
    upstreamChoices: [],
    undecidedLabels: [],
    missingVariables,
    problems: missingVariables.map((name) => `The variable ${name} has no value and no default.`),
    dns: addDomains.map(dnsOf),
    master: 'node3',
    slave: 'node1',
    failover,
  };
}

/** Adds the responses for New app, Variables, Domains and an app's Settings. `mail` has no settings. */
export function addConfigResponses({ responses, apps }: ReturnType<typeof fakeCluster>): void {
  const hostsOf = (app?: string) =>
    apps.find(({ name }) => name === app)?.urls.map((url) => new URL(url).host) ?? [];
  const { Plan: plan } = responses;
  responses.Plan = (request) => {
    const reply = Object(plan?.(request));
    if (!request.up) return reply;
    const up: UpRequest = Object(request.up);
    const entrances = { after: entrancesOf(up.addDomains ?? []), changes: [] };
    return { ...reply, plan: { ...reply.plan, summary: summaryOf(up), entrances } };
  };
  responses.InspectSource = inspectAppSource;
  responses.ComposeCommit = (request) => ({ commit: commitOfComposeFile(request).commit });
  responses.Settings = ({ app }) => {
    const hasSettings = !app?.startsWith('mail');
    const sites = hostsOf(app).map((host) => ({ url: `https://${host}`, service: 'web', port: 8080 }));
    return {
      app,
      hasSettings,
      domains: hasSettings ? hostsOf(app) : [],
      unpublished: [],
      defaultDomain: '',
      variables: hasSettings ? ['DB_PASSWORD', 'LOG_LEVEL'].map((name) => ({ name, file: '.env' })) : [],
      routes: { sites, ports, dns: hostsOf(app).map(dnsOf), entrances: entrancesOf(hostsOf(app)) },
    };
  };
  responses.SiteCertificates = ({ app }) => ({
    certificates: hostsOf(app).map((host) => ({
      app,
      host,
      ...(host.startsWith('www.')
        ? { state: 'failed', expiresAt: 0, problem: `The order for ${host} failed.`, dnsChallenge: true }
        : { state: 'valid', issuer: 'Example CA', expiresAt: Date.now() + 40 * DAY_MS, problem: '' }),
    })),
  });
  responses.CheckDomain = ({ host }) => ({
    host,
    failedStep: 'dns',
    steps: [
      { name: 'dns', state: 'failed', message: `${host} has no DNS record.`, fix: 'Add an A record.' },
      { name: 'route', state: 'ok', message: 'The nodes send the requests to shop on node1.', fix: '' },
    ],
  });
  responses.RetryCertificates = () => ({ hosts: ['www.shop.example.com'], rateLimited: [] });
  responses.Secrets = () => ({
    secrets: [{ name: 'tls-key', changed: Date.now() - 9 * DAY_MS, by: 'alice', services: ['web'] }],
  });
  responses.SetSecret = () => ({});
  responses.RemoveSecret = () => ({});
  responses.Failover = () => ({ settings: failover, obstacle: '' });
  responses.Outdated = () => ({
    images: [{ service: 'web', image: 'nginx:1', outdated: true }],
    problems: [],
  });
}
