import type Docker from 'dockerode';
import { expect, it } from 'vitest';
import { graceOf, healthWithin, healthyInTurn } from '../../../../src/docker/compose/own-times.ts';

type Info = Docker.ContainerInspectInfo;
const second = 1e9;
const minute = 60_000;

it.each<[string, object, number]>([
  ['no healthcheck', {}, 0],
  ['one that is turned off', { Healthcheck: { Test: ['NONE'], Interval: second } }, 0],
  ["Docker's own times", { Healthcheck: { Test: ['CMD', 'true'] } }, 210_000],
  [
    'all of its own',
    {
      Healthcheck: {
        Test: ['CMD', 'true'],
        StartPeriod: 600 * second,
        Interval: 5 * second,
        Timeout: 2 * second,
        Retries: 10,
      },
    },
    10 * minute + 72_000,
  ],
  [
    'more than a timer takes',
    { Healthcheck: { Test: ['CMD', 'true'], StartPeriod: 1e7 * second } },
    20 * 24 * 60 * minute,
  ],
])('a container with %s has that long to be healthy', (_, Config, within) => {
  expect(healthWithin({ Config } as Info)).toBe(within);
});

it('a container ends within its own grace, or that of Docker', () => {
  expect([{ StopTimeout: 40 }, { StopTimeout: 0 }, { StopTimeout: null }, {}].map(graceIn)).toEqual([
    40, 0, 10, 10,
  ]);
});
const graceIn = (Config: object) => graceOf({ Config } as Info);

it.each<[string, unknown, number]>([
  ['nothing', undefined, 0],
  ['no healthcheck', { services: { web: {} } }, 0],
  [
    'two, one after the other',
    {
      services: {
        db: { healthcheck: { start_period: '1h10m0s', interval: '10s', timeout: '1.5s', retries: 2 } },
        web: { healthcheck: { test: ['CMD', 'true'] } },
        old: { healthcheck: { disable: true } },
      },
    },
    70 * minute + 1_500 + 2 * 11_500 + 210_000,
  ],
])('compose waits as long as healthchecks say: %s', (_, config, within) => {
  expect(healthyInTurn(config)).toBe(within);
});
