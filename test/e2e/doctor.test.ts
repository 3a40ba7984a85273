import { afterEach, describe, expect, it } from 'vitest';
import { covey, eventually, must, NODES } from './support.ts';

interface Finding {
  node: string;
  check: string;
  state: string;
  found: string;
  hint: string;
}

/** Runs `covey node doctor` on a node and returns its findings and exit status. */
async function runDoctor(
  node: string,
  ...args: string[]
): Promise<{ exitCode: number; findings: Finding[] }> {
  const { exitCode, stdout, stderr } = await covey(node, 'node', 'doctor', ...args, '--json');
  if (stdout === '')
    throw new Error(`covey node doctor on ${node} exited with status ${exitCode}: ${stderr}`);
  return { exitCode, findings: (JSON.parse(stdout) as { findings: Finding[] }).findings };
}

const notOk = (findings: readonly Finding[]) => findings.filter(({ state }) => state !== 'ok');

/**
 * Waits until no node has a finding. A service that an earlier test stopped may still be starting.
 */
const waitUntilHealthy = () =>
  eventually(
    async () => {
      const { exitCode, findings } = await runDoctor('node1', '--all');
      return { exitCode, wrong: notOk(findings), nodes: [...new Set(findings.map(({ node }) => node))] };
    },
    ({ exitCode, wrong }) => exitCode === 0 && wrong.length === 0,
    90_000,
  );

describe('covey node doctor', () => {
  afterEach(async () => {
    await must('node2', 'chmod', '600', '/etc/covey/tls/node.key');
    for (const name of ['covey-caddy', 'covey-peer']) await must('node2', 'docker', 'start', name);
  });

  it('reports no problems on healthy nodes', async () => {
    expect((await waitUntilHealthy()).nodes).toEqual([...NODES]);
    const { exitCode, stdout } = await covey('node3', 'node', 'doctor');
    expect({ exitCode, stdout }).toEqual({
      exitCode: 0,
      stdout: expect.stringMatching(/\n\nAll is well\.\n$/),
    });
    expect(stdout).toMatch(
      /^node3 +ports +ok +80 haproxy; 443 haproxy; 1080 haproxy; 1443 haproxy; 7700 peer; 7702 peer$/m,
    );
  });

  it('reports a key that other users can read, and the command in its hint fixes it', async () => {
    await must('node2', 'chmod', '644', '/etc/covey/tls/node.key');
    const { exitCode, findings } = await runDoctor('node1', 'node2');
    expect({ exitCode, wrong: notOk(findings) }).toMatchObject({
      exitCode: 1,
      wrong: [
        {
          node: 'node2',
          check: 'certificate key',
          state: 'error',
          found: '/etc/covey/tls/node.key has mode 644, so users other than root can access it',
          hint: 'Run `chmod 600 /etc/covey/tls/node.key`.',
          app: '',
          reason: '',
          subject: '',
        },
      ],
    });
    const [, command = ''] = /`(.+)`/.exec(notOk(findings)[0]?.hint ?? '') ?? [];
    await must('node2', ...command.split(' '));
    await waitUntilHealthy();
  });

  it('reports a stopped Caddy, and the command in its hint starts it', async () => {
    await must('node2', 'docker', 'stop', 'covey-caddy');
    const { exitCode, findings } = await runDoctor('node1', '--all');
    expect(exitCode).toBe(1);
    const wrong = notOk(findings);
    expect(wrong.map(({ node, check }) => `${node} ${check}`)).toEqual([
      'node2 caddy',
      'node2 caddy version',
    ]);
    expect(wrong[0]).toMatchObject({ found: 'covey-caddy is exited' });
    const command = /^Run `(docker start covey-caddy)`/.exec(wrong[0]?.hint ?? '')?.[1] ?? '';
    await must('node2', ...command.split(' '));
    await waitUntilHealthy();
  });

  it('reports an unreachable peer, both for that node and from the other nodes', async () => {
    await must('node2', 'docker', 'stop', 'covey-peer');
    const { exitCode, findings } = await runDoctor('node1', '--all');
    expect(exitCode).toBe(1);
    const wrong = notOk(findings);
    expect(wrong.map(({ node, check }) => `${node} ${check}`)).toEqual([
      'node1 peers',
      'node2 peer',
      'node3 peers',
    ]);
    for (const { hint } of wrong)
      expect(hint).toMatch(/On node2, run `docker start covey-peer`|Run `docker start covey-peer` on node2/);
    await must('node2', 'docker', 'start', 'covey-peer');
    await waitUntilHealthy();
  });
});
