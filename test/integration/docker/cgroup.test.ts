import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir, totalmem } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { limitCgroup } from '../../../src/docker/cgroup.ts';

// This directory imitates the cgroup file system, in which the kernel creates the control files in
// each new directory. The end-to-end tests check the real limits from inside a build.
let root = '';
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'covey-cgroup-'));
});
afterEach(() => rm(root, { recursive: true }));

const createFiles = async (dir: string, ...names: string[]) => {
  await mkdir(path.join(root, dir), { recursive: true });
  for (const name of names) await writeFile(path.join(root, dir, name), '');
};
const readText = (...parts: string[]) => readFile(path.join(root, ...parts), 'utf8');

it('sets the build limits with cgroup v2 (unified hierarchy)', async () => {
  await createFiles('', 'cgroup.controllers', 'cgroup.subtree_control');
  await createFiles('covey', 'cgroup.subtree_control', 'memory.max');
  await createFiles('covey/alice', 'cpu.max', 'memory.max', 'memory.swap.max', 'pids.max');
  expect(await limitCgroup(root, 'covey/alice', { cpus: 1.5, memory: 1e9 })).toBe(true);
  expect(await readText('cgroup.subtree_control')).toBe('+cpu +memory +pids');
  expect(await readText('covey/cgroup.subtree_control')).toBe('+cpu +memory +pids');
  expect(await readText('covey/alice/cpu.max')).toBe('150000 100000');
  expect(await readText('covey/alice/memory.max')).toBe('1000000000');
  expect(await readText('covey/alice/memory.swap.max')).toBe('0');
  expect(Number(await readText('covey/alice/pids.max'))).toBeGreaterThan(0);
  // All tenants together leave half of the memory to the apps.
  expect(await readText('covey/memory.max')).toBe(`${Math.floor(totalmem() / 2)}`);
});

it('sets the build limits with cgroup v1 (one hierarchy per controller)', async () => {
  for (const dir of ['memory/covey', 'memory/covey/alice']) await createFiles(dir, 'memory.limit_in_bytes');
  await createFiles('cpu/covey/alice', 'cpu.cfs_period_us', 'cpu.cfs_quota_us');
  await createFiles('pids/covey/alice', 'pids.max');
  expect(await limitCgroup(root, 'covey/alice', { cpus: 2 })).toBe(true);
  expect(await readText('cpu/covey/alice/cpu.cfs_quota_us')).toBe('200000');
  for (const dir of ['memory/covey', 'memory/covey/alice'])
    expect(await readText(dir, 'memory.limit_in_bytes')).toBe(`${Math.floor(totalmem() / 2)}`);
});

it('returns false if no cgroup file system is mounted, and throws if a limit cannot be set', async () => {
  expect(await limitCgroup(path.join(root, 'nowhere'), 'covey/alice', {})).toBe(false);
  await createFiles('', 'cgroup.controllers');
  await expect(limitCgroup(root, 'covey/alice', {})).rejects.toThrow(
    /^Cannot set the resource limits for builds on this node: ENOENT/,
  );
});
