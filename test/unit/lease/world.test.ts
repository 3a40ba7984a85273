import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../support/gossip-simulation.ts';
import { type SimulatedFault, simulateTakeover } from '../../support/takeover-simulation.ts';

const DEFAULT_RUNS = process.env.TEST_MODE === 'short' ? 200 : 500;
const RUNS = Number(process.env.COVEY_TAKEOVER_RUNS ?? DEFAULT_RUNS);
const TIMEOUT_MS = Math.max(600_000, RUNS * 1_200);

const seeds = (count: number) => Array.from({ length: count }, (_, index) => index + 1);

/**
 * Returns random faults, which may overlap. A dead peer restarts within two seconds, as under
 * Docker.
 */
function randomFaults(seed: number): SimulatedFault[] {
  const random = seededRandom(seed * 7919);
  const between = (min: number, max: number) => min + random() * (max - min);
  const kinds: readonly SimulatedFault['kind'][] = [
    'partition',
    'machine',
    'peer',
    'consul',
    'stop',
    'island',
    'new-slave',
  ];
  return Array.from({ length: 1 + Math.floor(random() * 5) }, () => {
    const kind = kinds[Math.floor(random() * kinds.length)] ?? 'partition';
    const node = random() < 0.75 || kind === 'machine' ? 'node1' : 'node2';
    const durationMs = kind === 'peer' || kind === 'stop' ? between(200, 2_000) : between(500, 40_000);
    return { kind, node, at: between(8_000, 60_000), for: durationMs };
  });
}

/**
 * Returns a scenario in which the peer restarts twice and its node is then cut off. Before, during
 * or after that, Consul is restored to a backup from the first or second incarnation.
 */
function restoreScenario(seed: number): SimulatedFault[] {
  const random = seededRandom(seed * 7919);
  const between = (min: number, max: number) => min + random() * (max - min);
  const cutOffAt = between(26_000, 45_000);
  const restoredAt = between(cutOffAt - 6_000, cutOffAt + 25_000);
  const node = 'node1';
  return [
    { kind: 'peer', node, at: between(10_000, 14_000), for: between(200, 1_500) },
    { kind: random() < 0.5 ? 'peer' : 'stop', node, at: between(17_000, 21_000), for: between(200, 1_500) },
    { kind: random() < 0.5 ? 'partition' : 'consul', node, at: cutOffAt, for: between(500, 30_000) },
    { kind: 'backup', node, at: restoredAt, for: restoredAt - between(4_000, 16_000) },
  ];
}

/** Returns a scenario in which the slave confirms the lease, around a change of the slave or a manual failover. */
function confirmationScenario(seed: number): SimulatedFault[] {
  const random = seededRandom(seed * 7919);
  const between = (min: number, max: number) => min + random() * (max - min);
  const node = 'node1';
  const at = between(12_000, 20_000);
  return [
    { kind: random() < 0.5 ? 'island' : 'consul', node, at, for: between(10_000, 80_000) },
    { kind: random() < 0.5 ? 'new-slave' : 'manual', node, at: at + between(-2_000, 1_000), for: 60_000 },
    {
      kind: 'peer',
      node: random() < 0.5 ? node : 'node2',
      at: between(20_000, 60_000),
      for: between(200, 2_000),
    },
    { kind: 'partition', node, at: between(20_000, 70_000), for: between(500, 30_000) },
  ];
}

/** Returns faults that only a watchdog makes safe: the peer or Docker may fail for any length of time. */
function brokenMachineScenario(seed: number): SimulatedFault[] {
  const random = seededRandom(seed * 104_729);
  const between = (min: number, max: number) => min + random() * (max - min);
  const kinds = ['peer', 'peer', 'docker', 'handover', 'handover', 'partition', 'consul'] as const;
  const at = between(10_000, 40_000);
  const broken = Array.from({ length: 1 + Math.floor(random() * 3) }, (): SimulatedFault => {
    const kind = kinds[Math.floor(random() * kinds.length)] ?? 'peer';
    return { kind, node: 'node1', at: at + between(0, 8_000), for: between(500, 50_000) };
  });
  return [...broken, ...randomFaults(seed).slice(0, 2)];
}

/** Returns faults of a master that is slow, or paused as a whole, while its failover delay may change. */
function slowMachineScenario(seed: number): SimulatedFault[] {
  const random = seededRandom(seed * 15_485_863);
  const between = (min: number, max: number) => min + random() * (max - min);
  const kinds = [
    ...(['pause', 'pause', 'pause', 'stall', 'slow', 'slow', 'partition', 'partition'] as const),
    ...(['consul', 'island', 'manual', 'peer', 'new-slave', 'handover', 'after'] as const),
  ];
  const at = between(14_000, 30_000);
  return Array.from({ length: 2 + Math.floor(random() * 4) }, (): SimulatedFault => {
    const kind = kinds[Math.floor(random() * kinds.length)] ?? 'pause';
    const node = kind === 'peer' && random() < 0.5 ? 'node2' : 'node1';
    const durationMs = kind === 'after' ? between(10_000, 30_000) : between(1_000, 40_000);
    return { kind, node, at: at + between(0, 20_000), for: durationMs };
  });
}

/** Returns a stop of Docker that ends at about the time of the failover, with other faults at both ends. */
function dockerStopScenario(seed: number): SimulatedFault[] {
  const random = seededRandom(seed * 32_452_843);
  const between = (min: number, max: number) => min + random() * (max - min);
  const kinds = ['partition', 'consul', 'slow', 'island', 'pause', 'backup'] as const;
  const stop = faultAt('docker-stop', 20_000, { for: between(290_000, 312_000) });
  const around = (at: number): SimulatedFault => ({
    kind: kinds[Math.floor(random() * kinds.length)] ?? 'partition',
    node: random() < 0.7 ? 'node1' : 'node2',
    at: at + between(-4_000, 6_000),
    for: between(500, 15_000),
  });
  const returnsAt = stop.at + stop.for;
  const others = [
    around(stop.at),
    around(returnsAt),
    faultAt('peer', returnsAt + between(0, 4_000), { for: 1_500 }),
  ];
  return [stop, ...others.filter(() => random() < 0.5)];
}

/** One third of the runs begin with a longer failover delay. */
const slowMachineOptions = (seed: number) => ({
  hasWatchdog: true,
  afterMs: seed % 3 === 0 ? 45_000 : 10_000,
});

const faultAt = (
  kind: SimulatedFault['kind'],
  at: number,
  more: Partial<SimulatedFault> = {},
): SimulatedFault => ({
  kind,
  node: 'node1',
  at,
  for: 600_000,
  ...more,
});

describe('two nodes never run the app at the same time', () => {
  it('under random faults', { timeout: TIMEOUT_MS }, async () => {
    let takeovers = 0;
    for (const seed of seeds(RUNS)) {
      const faults = randomFaults(seed);
      const { twoWritersAt, takenOverAt } = await simulateTakeover(seed, faults, 120_000);
      if (takenOverAt !== undefined) takeovers += 1;
      expect(twoWritersAt, `seed ${seed}: ${JSON.stringify(faults)}`).toBeUndefined();
    }
    // Without enough takeovers, the test would show nothing.
    expect(takeovers).toBeGreaterThan(RUNS / 10);
  });

  it("with a watchdog, if the master's peer or Docker fails, or it hands the app over", {
    timeout: TIMEOUT_MS,
  }, async () => {
    const runs = Math.ceil(RUNS / 2);
    let takeovers = 0;
    for (const seed of seeds(runs)) {
      const faults = brokenMachineScenario(seed);
      const { twoWritersAt, takenOverAt } = await simulateTakeover(seed, faults, 120_000, {
        hasWatchdog: true,
      });
      if (takenOverAt !== undefined) takeovers += 1;
      expect(twoWritersAt, `seed ${seed}: ${JSON.stringify(faults)}`).toBeUndefined();
    }
    expect(takeovers).toBeGreaterThan(runs / 5);
  });

  it('if the master is paused, blocked or slow', { timeout: TIMEOUT_MS }, async () => {
    let [takeovers, thaws] = [0, 0];
    for (const seed of seeds(RUNS)) {
      const faults = slowMachineScenario(seed);
      const result = await simulateTakeover(seed, faults, 100_000, slowMachineOptions(seed));
      const context = `seed ${seed}: ${JSON.stringify(faults)}`;
      expect(result.twoWritersAt, context).toBeUndefined();
      if (result.takenOverAt !== undefined) takeovers += 1;
      else if (faults.every(({ kind }) => kind !== 'handover')) {
        expect(result, context).toMatchObject({ stops: 0, running: ['node1'] });
        if (result.frozenUntil !== undefined) thaws += 1;
      }
    }
    expect(takeovers).toBeGreaterThan(RUNS / 10);
    expect(thaws).toBeGreaterThan(RUNS / 10);
  });

  it('if a stopped Docker returns during the failover', { timeout: TIMEOUT_MS }, async () => {
    const runs = Math.ceil(RUNS / 5);
    let takeovers = 0;
    for (const seed of seeds(runs)) {
      const faults = dockerStopScenario(seed);
      const result = await simulateTakeover(seed, faults, 390_000, { hasWatchdog: true });
      if (result.takenOverAt !== undefined) takeovers += 1;
      expect(result.twoWritersAt, `seed ${seed}: ${JSON.stringify(faults)}`).toBeUndefined();
      expect(result.running, `seed ${seed}: ${JSON.stringify(faults)}`).toHaveLength(1);
    }
    expect(takeovers).toBeGreaterThan(runs / 5);
    expect(takeovers).toBeLessThan(runs);
  });

  it('if the watchdog dies while the master is cut off', { timeout: TIMEOUT_MS }, async () => {
    for (const seed of seeds(Math.ceil(RUNS / 10))) {
      const faults = [faultAt('partition', 20_000), faultAt('watchdog', 19_000 + ((seed * 487) % 10_000))];
      const result = await simulateTakeover(seed, faults, 90_000, { hasWatchdog: true });
      expect(result, `seed ${seed}`).toMatchObject({ twoWritersAt: undefined, stops: 0, running: ['node2'] });
    }
  });

  it('if the slave confirms the lease during a change of the slave or a manual failover', {
    timeout: TIMEOUT_MS,
  }, async () => {
    const runs = Math.ceil(RUNS / 4);
    let takeovers = 0;
    for (const seed of seeds(runs)) {
      const faults = confirmationScenario(seed);
      const { twoWritersAt, takenOverAt } = await simulateTakeover(seed, faults, 120_000);
      if (takenOverAt !== undefined) takeovers += 1;
      expect(twoWritersAt, `seed ${seed}: ${JSON.stringify(faults)}`).toBeUndefined();
    }
    expect(takeovers).toBeGreaterThan(runs / 10);
  });

  it('if Consul is restored from a backup with the lease of an earlier peer', {
    timeout: TIMEOUT_MS,
  }, async () => {
    const runs = Math.ceil(RUNS / 4);
    let takeovers = 0;
    for (const seed of seeds(runs)) {
      const faults = restoreScenario(seed);
      const { twoWritersAt, takenOverAt } = await simulateTakeover(seed, faults, 120_000);
      if (takenOverAt !== undefined) takeovers += 1;
      expect(twoWritersAt, `seed ${seed}: ${JSON.stringify(faults)}`).toBeUndefined();
    }
    expect(takeovers).toBeGreaterThan(runs / 10);
  });
});

describe('the simulation', () => {
  it.each(['thaw-on-renewal', 'thaw-on-confirmation', 'ignore-term'] as const)(
    'finds a second writer with the planted bug %s',
    { timeout: TIMEOUT_MS },
    async (bug) => {
      const hasSecondWriter = async (seed: number) =>
        (
          await simulateTakeover(seed, slowMachineScenario(seed), 100_000, {
            ...slowMachineOptions(seed),
            bug,
          })
        ).twoWritersAt !== undefined;
      let seed = 1;
      while (seed < 500 && !(await hasSecondWriter(seed))) seed += 1;
      expect(seed).toBeLessThan(500);
    },
  );
});

describe('the slave', () => {
  it.each<[string, SimulatedFault['kind']]>([
    ['whose machine dies', 'machine'],
    ['that is cut off from the network', 'partition'],
  ])('runs the app within 20 s of the loss of a master %s', async (_label, kind) => {
    for (const seed of seeds(40)) {
      const at = 20_000 + seed * 37;
      const quiet = { slow: 0, lossy: 0 };
      const { takenOverAt = 1e9, running } = await simulateTakeover(seed, [faultAt(kind, at)], 60_000, quiet);
      expect(takenOverAt - at, `seed ${seed}`).toBeGreaterThan(5_000);
      expect(takenOverAt - at, `seed ${seed}`).toBeLessThan(20_000);
      expect(running).toEqual(['node2']);
    }
  });

  it.each<[string, SimulatedFault[]]>([
    ['that loses only its peer', [faultAt('peer', 20_000)]],
    ['that loses only its connection to Consul', [faultAt('consul', 20_000)]],
    [
      'whose peer was stopped deliberately beforehand',
      [faultAt('stop', 20_000, { for: 60_000 }), faultAt('partition', 24_000)],
    ],
    [
      'whose peer died long before the node was cut off',
      [faultAt('peer', 20_000), faultAt('partition', 60_000)],
    ],
    ['that is cut off for only a few seconds', [faultAt('partition', 20_000, { for: 4_000 })]],
  ])('does not take over from a master without a watchdog %s', async (_label, faults) => {
    for (const seed of seeds(20))
      expect((await simulateTakeover(seed, faults, 100_000)).takenOverAt, `seed ${seed}`).toBeUndefined();
  });
});

describe('with a watchdog', () => {
  const options = { slow: 0, lossy: 0, hasWatchdog: true };
  const crashes = [20, 23, 26].map((seconds) => faultAt('peer', seconds * 1_000, { for: 2_500 }));

  it.each<[string, SimulatedFault[], number]>([
    ['has lost its peer', [faultAt('peer', 20_000)], 31_000],
    ['has lost its peer after several crashes', [...crashes, faultAt('peer', 28_900)], 45_000],
    [
      'has lost its peer, and is then cut off',
      [faultAt('peer', 20_000), faultAt('partition', 22_000)],
      31_000,
    ],
    ['has a peer whose event loop hangs', [faultAt('stall', 20_000)], 60_000],
    ['hands the app over', [faultAt('handover', 20_000)], 10_000],
    [
      'hands the app over while Docker hangs',
      [faultAt('handover', 20_000), faultAt('docker', 10_000)],
      15_000,
    ],
  ])('the slave takes over from a master that %s', async (_label, faults, withinMs) => {
    for (const seed of seeds(10)) {
      const result = await simulateTakeover(seed, faults, 90_000, options);
      expect(result, `seed ${seed}`).toMatchObject({ twoWritersAt: undefined, running: ['node2'] });
      expect(result.takenOverAt, `seed ${seed}`).toBeLessThan(20_000 + withinMs);
    }
  });

  it('the slave takes over 5 minutes after Docker was stopped', async () => {
    const result = await simulateTakeover(1, [faultAt('docker-stop', 20_000)], 340_000, options);
    expect(result).toMatchObject({ twoWritersAt: undefined, running: ['node2'] });
    expect(result.takenOverAt).toBeGreaterThan(320_000);
  });

  it.each<[string, SimulatedFault]>([
    ['Docker returns after 4 minutes', faultAt('docker-stop', 20_000, { for: 240_000 })],
    ['only the peer is stopped, for more than 5 minutes', faultAt('stop', 20_000)],
  ])('the app stays on its master if %s', async (_label, fault) => {
    const result = await simulateTakeover(1, [fault], 360_000, options);
    expect(result).toMatchObject({ takenOverAt: undefined, running: ['node1'] });
  });

  it.each<[string, SimulatedFault[], number]>([
    ['is stopped on purpose for a minute', [faultAt('stop', 20_000, { for: 60_000 })], 0],
    ['is back while the app is frozen', [faultAt('peer', 20_000, { for: 13_000 })], 0],
    ['is back just before the failover', [faultAt('peer', 20_000, { for: 19_000 })], 0],
    [
      'cancels a handover',
      [
        faultAt('handover', 20_000, { for: 9_000 }),
        faultAt('partition', 15_000, { node: 'node2', for: 30_000 }),
      ],
      1,
    ],
  ])('the app stays on a master whose peer %s', async (_label, faults, stops) => {
    for (const seed of seeds(10))
      expect(await simulateTakeover(seed, faults, 100_000, options), `seed ${seed}`).toMatchObject({
        twoWritersAt: undefined,
        takenOverAt: undefined,
        stops,
        running: ['node1'],
      });
  });
});

describe('an app on a slow master', () => {
  const options = { slow: 0, lossy: 0, hasWatchdog: true };
  const isUntouched = { takenOverAt: undefined, stops: 0, running: ['node1'] };

  it.each<[string, SimulatedFault[]]>([
    ['with Consul and its replica', []],
    ['without Consul', [faultAt('consul', 29_000)]],
    ['without its replica', [faultAt('partition', 15_000, { node: 'node2' })]],
  ])('continues within 2 s after a pause of up to 9 s, %s', async (_label, others) => {
    for (const seed of seeds(18)) {
      const pause = faultAt('pause', 20_000 + seed * 53, { for: seed * 500 });
      const result = await simulateTakeover(seed, [pause, ...others], 60_000, options);
      expect(result, `seed ${seed}`).toMatchObject(isUntouched);
      expect(result.frozenUntil ?? 0, `seed ${seed}`).toBeLessThan(pause.at + pause.for + 2_000);
    }
  });

  it.each<[string, SimulatedFault[], number]>([
    ["its peer's event loop is blocked for 25 s", [faultAt('stall', 20_000, { for: 25_000 })], 10_000],
    ['every message takes up to 2 s', [faultAt('slow', 20_000, { for: 60_000 })], 10_000],
    ['it is cut off for less than its `after`', [faultAt('partition', 20_000, { for: 40_000 })], 50_000],
  ])('is never frozen if %s', async (_label, faults, afterMs) => {
    for (const seed of seeds(10))
      expect(await simulateTakeover(seed, faults, 90_000, { ...options, afterMs }), `seed ${seed}`).toEqual({
        ...isUntouched,
        twoWritersAt: undefined,
        frozenUntil: undefined,
      });
  });
});

describe('the master', () => {
  const outage = faultAt('island', 20_000, { for: 60_000 });
  it.each<[string, SimulatedFault[]]>([
    ['only it loses Consul', [faultAt('consul', 20_000, { for: 60_000 })]],
    ['it and its replica lose Consul', [outage]],
    ['its peer crashes during an outage of Consul', [outage, faultAt('peer', 40_000, { for: 8_000 })]],
    [
      'its peer is restarted twice during an outage of Consul',
      [outage, faultAt('stop', 30_000, { for: 8_000 }), faultAt('stop', 50_000, { for: 8_000 })],
    ],
    [
      'an operator tries to fail over',
      [faultAt('consul', 20_000, { for: 60_000 }), faultAt('manual', 20_000)],
    ],
  ])('never stops its app if %s', async (_label, faults) => {
    for (const seed of seeds(10)) {
      const { stops, running } = await simulateTakeover(seed, faults, 100_000, { slow: 0, lossy: 0 });
      expect([stops, running], `seed ${seed}`).toEqual([0, ['node1']]);
    }
  });

  it('is replaced by its slave if its machine dies after it has lost Consul', async () => {
    const faults = [faultAt('consul', 20_000), faultAt('machine', 50_000)];
    for (const seed of seeds(10))
      expect((await simulateTakeover(seed, faults, 70_000, { slow: 0, lossy: 0 })).running).toEqual([
        'node2',
      ]);
  });

  it('keeps its containers during a partition that is shorter than the failover delay', async () => {
    for (const seed of seeds(20)) {
      const { running, stops } = await simulateTakeover(
        seed,
        [faultAt('partition', 20_000, { for: 6_500 })],
        60_000,
      );
      expect([stops, running], `seed ${seed}`).toEqual([0, ['node1']]);
    }
  });

  it('leaves its app running while its peer restarts', async () => {
    for (const seed of seeds(20)) {
      const { running } = await simulateTakeover(seed, [faultAt('stop', 20_000, { for: 20_000 })], 60_000);
      expect(running, `seed ${seed}`).toEqual(['node1']);
    }
  });
});
