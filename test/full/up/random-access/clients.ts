// The clients that try to reach the apps: two machines on the lab's network, and another app on each node.
import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { execa } from 'execa';
import { ensureNetwork } from '../../../../lab/containers.ts';
import * as lab from '../../../../lab/lab.ts';
import { images, label, names } from '../../../../lab/settings.ts';
import { must, NODES } from '../../../e2e/support.ts';
import { removeApp } from '../../../e2e/up/laptop.ts';
import type { ProbeRequest } from './prober.ts';
import { composeFileOf, mustRunCli, SEQUENCE_LABEL } from './project.ts';

/** The last octets of their addresses, above those of the lab's machines. */
const ADDRESS_OCTETS = { stranger: 211, office: 212 } as const;

export interface Client {
  kind: 'stranger' | 'office' | 'neighbor';
  /** For a neighbor: its node, and that node's address on the neighbor's Docker network. */
  node?: { name: string; gateway: string };
  /** Sends the requests in parallel, and returns their responses. */
  send(requests: readonly ProbeRequest[]): Promise<string[]>;
}

export interface Clients {
  all: Client[];
  officeAddress: string;
  nodeAddresses: string[];
}

/** Starts the clients, which `cleanup` stops. */
export async function startClients(cleanup: AsyncDisposableStack): Promise<Clients> {
  const prefix = await ensureNetwork();
  const source = await readFile(new URL('prober.ts', import.meta.url), 'utf8');
  const startProber = (docker: readonly string[], options: readonly string[], image: string) => {
    const node = ['--entrypoint', 'node', image, '--input-type=module-typescript', '--eval', source];
    return startProcess([...docker, 'run', '--rm', '--interactive', ...options, ...node], cleanup);
  };
  const outside = (['stranger', 'office'] as const).map((kind) => {
    const options = ['--label', `${label}=client`, '--network', names.network];
    return {
      kind,
      send: startProber([], [...options, '--ip', `${prefix}.${ADDRESS_OCTETS[kind]}`], images.node),
    };
  });
  const neighbors = await Promise.all(
    NODES.map(async (name) => {
      const { container, gateway } = await deployNeighbor(name, cleanup);
      const docker = ['exec', '--interactive', names.machine(name), 'docker'];
      const send = startProber(docker, ['--network', `container:${container}`], images.peer);
      return { kind: 'neighbor' as const, node: { name, gateway }, send };
    }),
  );
  return {
    all: [...outside, ...neighbors],
    officeAddress: `${prefix}.${ADDRESS_OCTETS.office}`,
    nodeAddresses: await Promise.all(NODES.map(lab.address)),
  };
}

/** Deploys an unrelated app with a domain. */
async function deployNeighbor(node: string, cleanup: AsyncDisposableStack) {
  const app = `neighbor-${node}`;
  await removeApp(app);
  cleanup.defer(() => removeApp(app));
  const flags = ['--domain', `${app}.lab=web:8000`, '--master', node, '--no-replica', '--yes'];
  await mustRunCli(app, ['up', ...flags], composeFileOf(app, [], ['web']));
  const script = `docker inspect -f '{{.Id}} {{range .NetworkSettings.Networks}}{{.Gateway}} {{end}}' $(docker ps -qf "label=$0")`;
  const [container = '', gateway = ''] = (
    await must(node, 'sh', '-c', script, `${SEQUENCE_LABEL}=${app}`)
  ).split(/\s+/);
  return { container, gateway };
}

function startProcess(dockerArgs: readonly string[], cleanup: AsyncDisposableStack): Client['send'] {
  const prober = execa('docker', dockerArgs, { buffer: { stdout: false }, reject: false });
  const pending = new Map<number, (responses: string[]) => void>();
  createInterface({ input: prober.stdout }).on('line', (line) => {
    const { id, responses } = JSON.parse(line) as { id: number; responses: string[] };
    pending.get(id)?.(responses);
  });
  cleanup.defer(async () => {
    prober.stdin.end();
    await prober;
  });
  return (requests) => {
    const id = pending.size;
    prober.stdin.write(`${JSON.stringify({ id, requests })}\n`);
    return Promise.race([
      new Promise<string[]>((resolve) => pending.set(id, resolve)),
      prober.then(({ stderr }) => Promise.reject(new Error(`A client has exited: ${stderr}`))),
    ]);
  };
}
