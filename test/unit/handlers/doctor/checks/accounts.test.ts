import { describe, expect, it } from 'vitest';
import {
  checkDirectoryPermissions,
  checkMountOptions,
  checkSettingsPermissions,
} from '../../../../../src/handlers/doctor/checks/accounts.ts';
import { parseStoreMount } from '../../../../../src/handlers/doctor/sources/accounts.ts';

const root = '/var/lib/buttervolume';

describe('the accounts check', () => {
  it.each<[number, string]>([
    [0o700, 'ok'],
    [0o750, 'ok'],
    [0o755, 'warning'],
    [0o711, 'warning'],
  ])('rates a directory with mode %i as %s', (mode, state) => {
    expect(checkDirectoryPermissions([{ path: '/deploy', mode }]).state).toBe(state);
  });

  it('lists the accessible directories and suggests the chmod command', () => {
    const directories = [root, '/deploy', '/var/lib/covey'].map((path, index) => ({
      path,
      mode: index ? 0o755 : 0o700,
    }));
    expect(checkDirectoryPermissions(directories)).toMatchObject({
      found: expect.stringMatching(/passwords of apps in \/deploy, \/var\/lib\/covey$/),
      hint: expect.stringContaining('`chmod o= /deploy /var/lib/covey`'),
    });
  });

  it.each<[string, number, string]>([
    ['consul:\n  token: 5e88', 0o644, 'warning'],
    ['consul: { token: 5e88 }', 0o644, 'warning'],
    ['login:\n  client: covey\n  secret: 5e88', 0o644, 'warning'],
    ['login:\n  secretFile: /etc/covey/login.secret', 0o644, 'ok'],
    ['webhooks:\n  - url: https://a/5e88', 0o640, 'ok'],
    ['webhooks:\n  - url: https://a/5e88', 0o644, 'warning'],
    ['node: token', 0o644, 'ok'],
  ])('rates the settings %j with mode %i as %s', (text, mode, state) => {
    const finding = checkSettingsPermissions({ path: '/etc/covey/covey.yml', mode, text });
    expect(finding.state).toBe(state);
    expect(finding.hint).toBe(state === 'ok' ? '' : 'Run `chmod 600 /etc/covey/covey.yml`.');
  });

  it('warns if the volume store is mounted without nosuid', () => {
    const file = '/var/lib/buttervolume.img';
    expect(checkMountOptions(undefined).state).toBe('ok');
    expect(checkMountOptions({ root, file, options: ['rw', 'nosuid', 'nodev'] }).state).toBe('ok');
    const { state, hint } = checkMountOptions({ root, file, options: ['rw', 'nodev'] });
    expect(state).toBe('warning');
    expect(hint).toContain(`chmod 600 ${file}; mount -o remount,nosuid ${root}; sed -i`);
    expect(hint).toContain(`mount -o remount,suid,dev ${root}`);
  });
});

describe('the mount of the volume store', () => {
  const line = (from: string, mountPoint: string, options: string) =>
    `915 444 0:267 ${from} ${mountPoint} ${options} master:107 - btrfs /dev/loop4 rw,subvolid=5`;

  it('is the last entry for its mount point', () => {
    const text = [
      line('/', root, 'rw'),
      line('/', '/deploy', 'rw'),
      line('/', root, 'rw,nosuid,nodev'),
      '',
    ].join('\n');
    expect(parseStoreMount(root, text)).toEqual({ options: ['rw', 'nosuid', 'nodev'], device: '/dev/loop4' });
  });

  it('is undefined if the store is part of another file system', () => {
    expect(parseStoreMount(root, line('/var/lib/buttervolume', root, 'rw'))).toBeUndefined();
    expect(parseStoreMount(root, line('/', '/deploy', 'rw'))).toBeUndefined();
  });
});
