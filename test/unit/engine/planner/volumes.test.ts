import { describe, expect, it } from 'vitest';
import { unreplicatedDataWarnings } from '../../../../src/app/outside-resources.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import { warningFields } from '../../../../src/lib/warnings.ts';
import { aWarning } from '../../../support/warnings.ts';
import { actionOf, full, identity, input, plan } from './cases.ts';

describe('a deploy', () => {
  it('snapshots the volumes of both the previous and the new release', () => {
    const changed = plan({
      before: { master: 'n1', volumes: ['a', 'b'] },
      after: { master: 'n1', volumes: ['b', 'c'] },
    });
    expect(actionOf(changed, 'snapshot@n1')?.volumes).toEqual(full(['a', 'b', 'c']));
  });

  it('lets the undo remove only volumes that did not exist before', () => {
    const each = plan({
      before: { master: 'n1', volumes: ['a'] },
      after: { master: 'n1', volumes: ['a', 'b', 'c'], local: ['cache', 'tmp'] },
      held: full(['a', 'c', 'tmp']),
    });
    expect(actionOf(each, 'start@n1')?.newVolumes).toEqual(full(['b', 'cache']));
  });

  it('removes volumes that are no longer declared from the master and the slave, with a warning', () => {
    const each = plan({
      before: { master: 'n1', slave: 'n2', volumes: ['a', 'b'] },
      after: { master: 'n1', slave: 'n2', volumes: ['b'] },
    });
    const directory = `/deploy/${identity.name}-new`;
    expect(actionOf(each, 'clear@n1')).toMatchObject({
      everything: false,
      volumes: full(['a']),
      folder: directory,
    });
    expect(actionOf(each, 'clear@n2')).toMatchObject({
      everything: false,
      volumes: full(['a']),
      folder: directory,
    });
    expect(each.warnings).toEqual([aWarning('volume-removed', { volume: `${identity.project}_a` })]);
  });

  it.each([
    ['external', { external: [{ name: full(['a'])[0] ?? '', use: 'alone' as const }], volumes: [] }],
    ['no longer replicated', { external: [], volumes: full(['a']) }],
  ])('keeps a volume that the release still uses, although it is now %s', (_, declared) => {
    const given = input({ before: { master: 'n1', volumes: ['a', 'b'] }, after: { master: 'n1' } });
    const outside = { networks: [], folders: [], ...declared };
    const each = planDeploy({ ...given, record: { ...given.record, outside } });
    expect(actionOf(each, 'clear@n1')).toMatchObject({ everything: false, volumes: full(['b']) });
    expect(each.warnings).toEqual([aWarning('volume-removed', { volume: `${identity.project}_b` })]);
  });

  it('keeps an external volume on the old master, even if Compose created it for the app', () => {
    const given = input({ before: { master: 'n1' }, after: { master: 'n2' } });
    const external = [{ name: full(['a'])[0] ?? '', use: 'alone' as const }];
    const record = { ...given.record, outside: { volumes: [], external, networks: [], folders: [] } };
    expect(actionOf(planDeploy({ ...given, record }), 'clear@n1')).toMatchObject({ spared: full(['a']) });
  });

  it('removes everything from a former slave', () => {
    const each = plan({
      before: { master: 'n1', slave: 'n2', volumes: ['a'] },
      after: { master: 'n1', slave: 'n3', volumes: ['a'] },
    });
    expect(actionOf(each, 'clear@n2')).toMatchObject({ everything: true, folder: '', volumes: full(['a']) });
  });

  it('moves the volumes that both releases declare, and lists those that exist on the new master', () => {
    const each = plan({
      before: { master: 'n1', volumes: ['a', 'b'] },
      after: { master: 'n2', volumes: ['b', 'c'], local: ['cache'] },
      held: full(['b']),
    });
    // Several rounds while the app runs, and one after it has stopped.
    expect(actionOf(each, 'send-first@n1' as 'send@n1')).toMatchObject({ volumes: full(['b']), rounds: 5 });
    expect(actionOf(each, 'send@n1')).toMatchObject({ volumes: full(['b']), to: 'n2', rounds: 1 });
    expect(actionOf(each, 'adopt@n2')).toMatchObject({
      volumes: full(['b']),
      from: 'send@n1',
      present: full(['b']),
    });
    expect(actionOf(each, 'start@n2')?.newVolumes).toEqual(full(['c', 'cache']));
    expect(actionOf(each, 'clear@n1')).toMatchObject({
      everything: true,
      folder: '',
      volumes: full(['a', 'b']),
    });
    expect(each.warnings).toEqual([aWarning('volume-removed', { volume: `${identity.project}_a` })]);
  });

  it('warns that non-replicated volumes do not move', () => {
    const before = { master: 'n1', volumes: ['a'], local: ['cache'] };
    const moved = plan({ before, after: { ...before, master: 'n2' } });
    expect(moved.warnings).toEqual([
      aWarning('volume-not-moved', {
        volume: `${identity.project}_cache`,
        message: expect.stringContaining('removed from n1, and starts empty on n2'),
      }),
    ]);
    expect(plan({ before, after: before }).warnings).toEqual([]);
  });

  it('replaces the general warning about a non-replicated volume with the specific one in a move', () => {
    const before = { master: 'n1', local: ['cache'] };
    const [cache = ''] = full(['cache']);
    const outside = { volumes: [cache], external: [], networks: [], folders: ['/srv/inbox'] };
    const warnings = unreplicatedDataWarnings(outside, 'ours');
    const warned = (master: string) => {
      const given = input({ before, after: { ...before, master } });
      return planDeploy({
        ...given,
        release: { ...given.release, ...warningFields(warnings), driver: 'ours' },
      }).warnings;
    };
    expect(warned('n1')).toEqual(warnings);
    expect(warned('n2')).toEqual([aWarning('volume-not-moved'), warnings[1]]);
  });

  it('warns that there is no replica if the slave is omitted, and explains how to keep it', () => {
    const before = { master: 'n1', slave: 'n2', volumes: ['a'] };
    const forgotten = plan({ before, after: { master: 'n1', volumes: ['a'] } });
    expect(forgotten.warnings).toEqual([
      aWarning('slave-removed', {
        node: 'n2',
        message: expect.stringContaining(`no second copy of volume ${identity.project}_a`),
        fix: expect.stringContaining('--replica n2'),
      }),
    ]);
    expect(plan({ before, after: { master: 'n2', volumes: ['a'] } }).warnings).toEqual([
      aWarning('slave-removed', { node: 'n2', fix: expect.stringContaining('--replica NODE') }),
    ]);
    expect(plan({ before, after: { ...before, slave: 'n3' } }).warnings).toEqual([]);
  });

  it('keeps the release directory but no live volumes on an old master that becomes the slave', () => {
    const each = plan({
      before: { master: 'n1', slave: 'n2', volumes: ['a'] },
      after: { master: 'n2', slave: 'n1', volumes: ['a'] },
    });
    const directory = `/deploy/${identity.name}-new`;
    expect(actionOf(each, 'clear@n1')).toMatchObject({
      everything: true,
      folder: directory,
      volumes: full(['a']),
    });
    expect(actionOf(each, 'clear@n2')).toMatchObject({ everything: false, folder: directory, volumes: [] });
  });
});
