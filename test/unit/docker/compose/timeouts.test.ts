import type Docker from 'dockerode';
import { expect, it } from 'vitest';
import {
  healthTimeoutMsOf,
  stopGraceSecondsOf,
  totalHealthTimeoutMs,
} from '../../../../src/docker/compose/timeouts.ts';

type Info = Docker.ContainerInspectInfo;
const second = 1e9;
const minute = 60_000;

it.each<[string, object, number]>([
  ['no health check', {}, 0],
  ['a disabled health check', { Healthcheck: { Test: ['NONE'], Interval: second } }, 0],
  ["Docker's default settings", { Healthcheck: { Test: ['CMD', 'true'] } }, 210_000],
  [
    'custom settings',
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
    'a start period that would overflow a timer',
    { Healthcheck: { Test: ['CMD', 'true'], StartPeriod: 1e7 * second } },
    20 * 24 * 60 * minute,
  ],
])('computes the health timeout of a container with %s', (_, Config, expectedMs) => {
  expect(healthTimeoutMsOf({ Config } as Info)).toBe(expectedMs);
});

it("uses a container's own stop grace period, or else Docker's default", () => {
  expect([{ StopTimeout: 40 }, { StopTimeout: 0 }, { StopTimeout: null }, {}].map(graceIn)).toEqual([
    40, 0, 10, 10,
  ]);
});
const graceIn = (Config: object) => stopGraceSecondsOf({ Config } as Info);

it.each<[string, unknown, number]>([
  ['no model', undefined, 0],
  ['no health check', { services: { web: {} } }, 0],
  [
    'two health checks, in sequence',
    {
      services: {
        db: { healthcheck: { start_period: '1h10m0s', interval: '10s', timeout: '1.5s', retries: 2 } },
        web: { healthcheck: { test: ['CMD', 'true'] } },
        old: { healthcheck: { disable: true } },
      },
    },
    70 * minute + 1_500 + 2 * 11_500 + 210_000,
  ],
])('sums the health timeouts that compose may wait for: %s', (_, config, expectedMs) => {
  expect(totalHealthTimeoutMs(config)).toBe(expectedMs);
});
