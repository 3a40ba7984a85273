import { describe, expect, it } from 'vitest';
import { judgeFolders, judgeMount, judgeSettings } from '../../../src/doctor/accounts.ts';
import { storeMount } from '../../../src/peer/doctor/accounts.ts';

const root = '/var/lib/buttervolume';

describe('other accounts of a machine', () => {
  it.each<[number, string]>([
    [0o700, 'ok'],
    [0o750, 'ok'],
    [0o755, 'warning'],
    [0o711, 'warning'],
  ])('with a folder of mode %i: %s', (mode, state) => {
    expect(judgeFolders([{ path: '/deploy', mode }]).state).toBe(state);
  });

  it('are told with the command that keeps them out', () => {
    const folders = [root, '/deploy', '/var/lib/covey'].map((path, index) => ({
      path,
      mode: index ? 0o755 : 0o700,
    }));
    expect(judgeFolders(folders)).toMatchObject({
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
  ])('read settings such as %j of mode %i: %s', (text, mode, state) => {
    const finding = judgeSettings({ path: '/etc/covey/covey.yml', mode, text });
    expect(finding.state).toBe(state);
    expect(finding.hint).toBe(state === 'ok' ? '' : 'Run `chmod 600 /etc/covey/covey.yml`.');
  });

  it('run programs of volumes with the rights of their owner unless the mount forbids it', () => {
    const file = '/var/lib/buttervolume.img';
    expect(judgeMount(undefined).state).toBe('ok');
    expect(judgeMount({ root, file, options: ['rw', 'nosuid', 'nodev'] }).state).toBe('ok');
    const { state, hint } = judgeMount({ root, file, options: ['rw', 'nodev'] });
    expect(state).toBe('warning');
    expect(hint).toContain(`chmod 600 ${file}; mount -o remount,nosuid ${root}; sed -i`);
    expect(hint).toContain(`mount -o remount,suid,dev ${root}`);
  });
});

describe('the mount of the store', () => {
  const line = (from: string, place: string, options: string) =>
    `915 444 0:267 ${from} ${place} ${options} master:107 - btrfs /dev/loop4 rw,subvolid=5`;

  it('is the last one at its place', () => {
    const text = [
      line('/', root, 'rw'),
      line('/', '/deploy', 'rw'),
      line('/', root, 'rw,nosuid,nodev'),
      '',
    ].join('\n');
    expect(storeMount(root, text)).toEqual({ options: ['rw', 'nosuid', 'nodev'], device: '/dev/loop4' });
  });

  it('is none where the store is a part of the disk', () => {
    expect(storeMount(root, line('/var/lib/buttervolume', root, 'rw'))).toBeUndefined();
    expect(storeMount(root, line('/', '/deploy', 'rw'))).toBeUndefined();
  });
});
