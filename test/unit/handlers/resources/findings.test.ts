import { describe, expect, it } from 'vitest';
import { createDiskUse } from '../../../../src/handlers/resources/disk-use.ts';
import { createDockerDiskUse } from '../../../../src/handlers/resources/docker-disk.ts';
import { createIncidents } from '../../../../src/handlers/resources/incidents.ts';
import { GIB } from '../../../../src/lib/bytes.ts';

const MINUTE = 60_000;

describe('a container', () => {
  const web = { id: 'a', app: 'shop', service: 'web', state: 'running', restarts: 5 } as const;

  function afterExits(exitCode: number) {
    const clock = { now: 0 };
    const incidents = createIncidents(() => clock.now);
    for (; clock.now < MINUTE; clock.now += 20_000)
      incidents.noteExit({ id: 'a', exitCode, isOutOfMemory: false });
    return {
      clock,
      reasonsOf: (container = web) => incidents.findings([container]).map(({ reason }) => reason),
    };
  }

  it('that crashes every 20 s is a problem also while it runs, until it has run for 15 minutes', () => {
    const { clock, reasonsOf } = afterExits(1);
    clock.now += 14 * MINUTE;
    expect(reasonsOf()).toEqual(['crash-loop']);
    clock.now += MINUTE;
    expect(reasonsOf()).toEqual([]);
  });

  it('that exits on purpose or is restarted by a user is no problem', () => {
    expect(afterExits(0).reasonsOf()).toEqual([]);
    expect(afterExits(143).reasonsOf({ ...web, restarts: 0 } as never)).toEqual([]);
  });
});

describe('the volume store', () => {
  function watchStore() {
    let now = 0;
    const disk = createDiskUse(() => now);
    const note = (free: number, growing: number, limit?: number) => {
      now += 5_000;
      disk.note({ size: 100 * GIB, free: free * GIB }, [
        { app: 'large', bytes: 80 * GIB, limit: undefined },
        { app: 'growing', bytes: growing * GIB, limit: limit && limit * GIB },
      ]);
    };
    return { disk, note };
  }

  it('is filled by the app that grows, and not by the largest', () => {
    const { disk, note } = watchStore();
    note(15, 1);
    note(12, 4);
    expect(disk.findings()).toEqual([]);
    note(9, 7);
    expect(disk.imminentFiller()).toBe('growing');
    expect(disk.findings()).toMatchObject([{ app: 'growing', reason: 'store-filled' }]);
  });

  it('stops an app only when it grows beyond its limit, so that it can be started to delete files', () => {
    const { disk, note } = watchStore();
    const overrunsAt = (size: number) => {
      note(19, size, 2);
      return disk.takeOverruns();
    };
    expect([1, 2, 4, 4, 4.1, 3, 3.5].map(overrunsAt)).toEqual([[], [], ['growing'], [], [], [], ['growing']]);
  });
});

it("names the app with the most files on Docker's disk, and scans only while that disk is nearly full", async () => {
  const state = { free: 50, scans: 0, blog: 30 };
  const disk = createDockerDiskUse(
    {
      readSpace: async () => ({ size: 100 * GIB, free: state.free * GIB }),
      readUsage: async () => {
        state.scans += 1;
        return new Map(Object.entries({ shop: GIB, blog: state.blog * GIB, foreign: 60 * GIB }));
      },
      apps: () => ['shop', 'blog'],
    },
    () => 0,
  );
  const namedAfter = async (change: object) => {
    Object.assign(state, change);
    await disk.measure(AbortSignal.timeout(1_000));
    return disk.findings().map(({ app }) => app);
  };
  expect([await namedAfter({}), state.scans]).toEqual([[], 0]);
  expect(await namedAfter({ free: 4 })).toEqual(['blog']);
  expect(await namedAfter({ free: 34 })).toEqual([]);
  expect(await namedAfter({ free: 4, blog: 0 })).toEqual([]);
});
