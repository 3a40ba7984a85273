import { expect, it } from 'vitest';
import { type ViewSources, viewOf } from '../../../../src/cluster/view.ts';
import type { Logger } from '../../../../src/lib/logger.ts';
import { createLegacyConfigWarner } from '../../../../src/peer/proxies/legacy-config-warnings.ts';

const app = (name: string, master: string, options: string[], caddyfile = '') => ({
  key: `app/${name}`,
  modifyIndex: 1,
  value: JSON.stringify({
    repo_url: 'https://git.example.com/a',
    branch: 'm',
    master,
    ip: '192.0.2.1',
    caddyfile,
    haproxy: {
      [name]: {
        frontend: { mode: 'tcp', bind: ['*:2222'] },
        backends: [{ ct: 'a', port: 22, peer_port: 2222, options }],
      },
    },
  }),
});
const sources: ViewSources = {
  apps: [
    app('old', 'n1', ['server x 127.0.0.1:8500', 'timeout server 5h']),
    app('site', 'n1', [], 'a.example.com {\n root * {query.dir}\n}'),
    app('node', 'n1', [], 'b.example.com {\n reverse_proxy 192.0.2.7:7702\n}'),
    app('sound', 'n1', ['timeout server 5h']),
    app('elsewhere', 'n2', ['server x 127.0.0.1:8500']),
    { key: 'app/broken', modifyIndex: 1, value: '{' },
    app('unreadable', 'n1', ['backend x']),
  ],
  maintenance: [],
  members: [{ name: 'n1', address: '192.0.2.7' }],
};

it('logs the lines that a new commit could not contain, once per record of this master', async () => {
  const warnings: unknown[] = [];
  const warn = ((...args: unknown[]) => void warnings.push(args)) as Logger['warn'];
  const check = createLegacyConfigWarner('n1', { warn }, new AbortController().signal);
  const view = viewOf(sources);
  await check(undefined);
  await Promise.all([check(view), check(view)]);
  expect(warnings).toEqual([
    [{ app: 'old' }, expect.stringMatching(/is still served.*options\.0: .*127\.0\.0\.1:8500/)],
    [{ app: 'site' }, expect.stringMatching(/is still served.*line 2, column 9: "\{query\.dir\}"/)],
    [{ app: 'node' }, expect.stringMatching(/is still served.*"192\.0\.2\.7:7702"/)],
  ]);
});
