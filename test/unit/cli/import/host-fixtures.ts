import type { HostContainer, HostMount } from '../../../../src/cli/import/discover/containers.ts';

export const hostContainer = (service: string, fields: Partial<HostContainer> = {}): HostContainer => ({
  id: `${service}-id`,
  name: `shop-${service}-1`,
  labels: {},
  service,
  isRunning: true,
  startedAt: '2026-01-01T00:00:00Z',
  exitCode: 0,
  restartPolicy: 'no',
  image: `${service}:1`,
  imageId: `sha256:${service}`,
  environment: new Map(),
  ports: [],
  mounts: [],
  ...fields,
});

export const bindMount = (source: string, target: string, isWritable = true): HostMount => ({
  type: 'bind',
  name: '',
  source,
  target,
  isWritable,
  isAttachedOnDemand: false,
});

export const volumeMount = (name: string, target: string): HostMount => ({
  ...bindMount(`/volumes/${name}`, target),
  type: 'volume',
  name,
});
