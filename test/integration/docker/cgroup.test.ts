import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir, totalmem } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { limitCgroup } from '../../../src/docker/cgroup.ts';

// A folder that looks like the kernel's, which makes these files with each folder. The end-to-end
// tests have a build look at its own limits.
let root = '';
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'covey-cgroup-'));
});
afterEach(() => rm(root, { recursive: true }));

const files = async (folder: string, ...names: string[]) => {
  await mkdir(path.join(root, folder), { recursive: true });
  for (const name of names) await writeFile(path.join(root, folder, name), '');
};
const text = (...parts: string[]) => readFile(path.join(root, ...parts), 'utf8');

it('sets limits where all controllers are in one tree', async () => {
  await files('', 'cgroup.controllers', 'cgroup.subtree_control');
  await files('covey', 'cgroup.subtree_control', 'cpu.weight', 'memory.max');
  await files('covey/alice', 'cpu.max', 'memory.max', 'memory.swap.max', 'pids.max');
  expect(await limitCgroup(root, 'covey/alice', { cpus: 1.5, memory: 1e9 })).toBe(true);
  expect(await text('cgroup.subtree_control')).toBe('+cpu +memory +pids');
  expect(await text('covey/cgroup.subtree_control')).toBe('+cpu +memory +pids');
  expect(await text('covey/alice/cpu.max')).toBe('150000 100000');
  expect(await text('covey/alice/memory.max')).toBe('1000000000');
  expect(await text('covey/alice/memory.swap.max')).toBe('0');
  expect(Number(await text('covey/alice/pids.max'))).toBeGreaterThan(0);
  // All tenants together leave half of the memory to apps, and wait for these at the processors.
  expect(await text('covey/memory.max')).toBe(`${Math.floor(totalmem() / 2)}`);
  expect(Number(await text('covey/cpu.weight'))).toBeLessThan(100);
});

it('sets limits where each controller has a tree of its own', async () => {
  for (const folder of ['memory/covey', 'memory/covey/alice']) await files(folder, 'memory.limit_in_bytes');
  await files('cpu/covey', 'cpu.shares');
  await files('cpu/covey/alice', 'cpu.cfs_period_us', 'cpu.cfs_quota_us');
  await files('pids/covey/alice', 'pids.max');
  expect(await limitCgroup(root, 'covey/alice', { cpus: 2 })).toBe(true);
  expect(await text('cpu/covey/alice/cpu.cfs_quota_us')).toBe('200000');
  for (const folder of ['memory/covey', 'memory/covey/alice'])
    expect(await text(folder, 'memory.limit_in_bytes')).toBe(`${Math.floor(totalmem() / 2)}`);
  expect(Number(await text('cpu/covey/cpu.shares'))).toBeLessThan(1_024);
});

it('says where there are none to see, and where the kernel takes no limits', async () => {
  expect(await limitCgroup(path.join(root, 'nowhere'), 'covey/alice', {})).toBe(false);
  await files('', 'cgroup.controllers');
  await expect(limitCgroup(root, 'covey/alice', {})).rejects.toThrow(
    /^Cannot set the resource limits for builds on this node: ENOENT/,
  );
});
