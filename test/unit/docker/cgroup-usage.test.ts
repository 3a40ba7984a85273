// The lab has the cgroup version of its host, so this test has the files of version 2, which Debian 12 uses.
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createResourceMeter } from '../../../src/handlers/resources/meter.ts';

const ID = 'a'.repeat(64);

it('measures a container under cgroup v2 and systemd', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'covey-cgroups-'));
  const scope = `system.slice/docker-${ID}.scope`;
  await mkdir(join(root.path, scope), { recursive: true });
  const write = (files: Record<string, string>) =>
    Promise.all(Object.entries(files).map(([name, text]) => writeFile(join(root.path, name), `${text}\n`)));
  await write({
    'cgroup.controllers': 'cpu memory pids',
    'system.slice/pids.current': '95',
    'system.slice/pids.max': '100',
    [`${scope}/cgroup.freeze`]: '0',
    [`${scope}/cpu.stat`]: 'usage_usec 1000000\nuser_usec 900000',
    [`${scope}/memory.current`]: '5000',
    [`${scope}/memory.stat`]: 'anon 3000\nactive_file 500\ninactive_file 1500',
    [`${scope}/memory.events`]: 'oom 4\noom_kill 1\noom_group_kill 0',
    [`${scope}/memory.max`]: 'max',
    [`${scope}/pids.current`]: '7',
    [`${scope}/pids.max`]: '4915',
  });
  let now = 1_000;
  const measure = createResourceMeter(root.path, () => now);
  const containers = [{ id: ID, app: 'shop', service: 'web', state: 'running', restarts: 0 }] as const;
  await measure(containers);
  now += 2_000;
  await write({
    [`${scope}/cpu.stat`]: 'usage_usec 2000000',
    [`${scope}/memory.events`]: 'oom 9\noom_kill 3',
  });
  expect(await measure(containers)).toMatchObject({
    containers: [
      {
        cpuPercent: 50,
        memoryBytes: 3_500,
        newOomKills: 2,
        hasMemoryLimit: false,
        tasks: 7,
        taskLimit: 4_915,
      },
    ],
    taskShare: 0.95,
  });
});
