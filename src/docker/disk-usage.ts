import type Docker from 'dockerode';
import { z } from 'zod';
import { unlessAborted } from '../lib/unless-aborted.ts';

/** Has a directory for each container, unless Docker's data directory was changed. The peer mounts it. */
export const DOCKER_CONTAINERS_DIR = '/var/lib/docker/containers';

const labelsSchema = z.record(z.string(), z.string()).nullish();

const usageSchema = z.object({
  Containers: z.array(z.object({ Labels: labelsSchema, SizeRw: z.number().optional() })).nullish(),
  Volumes: z
    .array(z.object({ Labels: labelsSchema, UsageData: z.object({ Size: z.number() }).nullish() }))
    .nullish(),
});

/** Returns the bytes in the containers and the local volumes of each Compose project. Docker scans every file for this. */
export async function readProjectDiskUsage(
  docker: Docker,
  abortSignal: AbortSignal,
): Promise<Map<string, number>> {
  const { Containers: containers, Volumes: volumes } = usageSchema.parse(
    await unlessAborted(docker.df(), abortSignal),
  );
  const parts = [
    ...(containers ?? []).map(({ Labels: labels, SizeRw: bytes }) => ({ labels, bytes })),
    ...(volumes ?? []).map(({ Labels: labels, UsageData: usage }) => ({ labels, bytes: usage?.Size })),
  ];
  const totals = new Map<string, number>();
  for (const { labels, bytes = 0 } of parts) {
    const project = labels?.['com.docker.compose.project'];
    // The size of another driver's volume is -1.
    if (project && bytes > 0) totals.set(project, (totals.get(project) ?? 0) + bytes);
  }
  return totals;
}
