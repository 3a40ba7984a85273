import { expect, it } from 'vitest';
import { recordSchema } from '../../../../src/app/record.ts';
import { tenantFirewallCheck } from '../../../../src/handlers/tenants/firewall.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

const RULES = `*mangle
-A FORWARD -i cvt-+ -o docker0 -j DROP
-A FORWARD -i cvt-+ -o br-0123456789ab -m comment --comment "other apps" -j DROP
-A FORWARD -i cvt-+ -o cvt-+ -m physdev ! --physdev-is-bridged -j DROP
-A FORWARD -d 169.254.0.0/16 -i cvt-+ -j DROP
COMMIT
*filter
-A INPUT -i cvt-+ -p tcp -m multiport --dports 80,443 -j ACCEPT
-A INPUT -i cvt-+ -m conntrack --ctstate NEW -j REJECT --reject-with icmp-port-unreachable
COMMIT`;

interface Situation {
  rules?: string | Error;
  app?: object;
  /** Whether Caddy's container can connect to the peer. */
  isReachable?: boolean;
}

function check({ rules = RULES, app = {}, isReachable = false }: Situation) {
  const record = recordSchema.parse({ repo_url: 'u', branch: 'b', master: 'n1', owner: 'agency', ...app });
  const engine = {
    container: async () => ({
      state: 'running',
      aliases: { cluster_default: [], 'covey-tenant-agency': [] },
    }),
    gateway: async (network: string) => (network === 'covey-tenant-agency' ? '127.0.0.9' : undefined),
    exec: async (_: string, argv: string[]) => ({
      exitCode: isReachable && argv.join(' ').endsWith('127.0.0.9 7700') ? 0 : 1,
    }),
  };
  return tenantFirewallCheck({
    node: 'n1',
    apps: () => [{ name: 'shop', record }],
    readRules: async () => (typeof rules === 'string' ? rules : Promise.reject(rules)),
    engine: engine as never,
    caddy: 'caddy',
    port: 7700,
  }).run(new AbortController().signal);
}

it.each<[string, Situation]>([
  ['all rules exist', {}],
  ['the app belongs to the operators', { rules: '', app: { owner: null } }],
  ["the tenant's app is on other nodes", { rules: '', app: { master: 'n2', slave: 'n3' } }],
])('the firewall check passes if %s', async (_, situation) => {
  expect(await check(situation)).toMatchObject({ state: 'ok' });
});

it.each<[string, Situation, RegExp]>([
  ['the node is only the replica', { rules: '', app: { master: 'n2', slave: 'n1' } }, /own ports, .*bridge$/],
  ['an earlier rule opens the ports', { isReachable: true }, /from the node's own ports$/],
  [
    'only one port is closed',
    { rules: RULES.replace('-m conntrack', '-p tcp --dport 22 -m conntrack') },
    /own ports$/,
  ],
  [
    'a rule accepts',
    { rules: RULES.replace('docker0 -j DROP', 'docker0 -j ACCEPT') },
    /from Docker's default/,
  ],
  ['the rules are in another table', { rules: RULES.replace('*mangle', '*filter') }, /from the cloud's/],
  ['the rules cannot be read', { rules: new CoveyError('unavailable', 'not installed') }, /not installed/],
])('the firewall check warns if %s', async (_, situation, found) => {
  expect(await check(situation)).toMatchObject({ state: 'warning', found: expect.stringMatching(found) });
});
