import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { StatusReply__Output as Status } from '../../../src/generated/covey/v1/StatusReply.ts';
import { osUpdatesCheck } from '../../../src/handlers/nodes/updates.ts';
import { findOsUpdates } from '../../../web/nodes/describe.ts';

test.each([
  [12, false],
  [0, true],
  [3, true],
])(
  "reads %d security updates and reboot=%s from the peer's check",
  async (securityUpdates, rebootRequired) => {
    const directory = await mkdtemp(join(tmpdir(), 'covey-updates-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    await writeFile(
      join(directory, 'os-updates.json'),
      JSON.stringify({ securityUpdates, rebootRequired, listsRefreshed: true }),
    );
    const check = osUpdatesCheck(directory);
    const findings = [{ check: check.name, ...(await check.run(new AbortController().signal)) }];
    const status = { nodes: [{ name: 'node1', findings }] } as Status;
    expect(findOsUpdates(status, 'node1')?.osUpdates).toEqual({ securityUpdates, rebootRequired });
  },
);
