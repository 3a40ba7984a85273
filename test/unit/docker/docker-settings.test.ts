import type Docker from 'dockerode';
import { expect, it, onTestFinished, vi } from 'vitest';
import { fetchDockerSettings } from '../../../src/docker/docker-call.ts';

it("shares Docker's settings for ten seconds, but not a failure to read them", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const info = vi.fn().mockRejectedValueOnce(new Error('down')).mockResolvedValue({ Driver: 'overlay2' });
  const docker = { info } as unknown as Docker;
  const fetchSettings = () => fetchDockerSettings(docker, new AbortController().signal);
  await expect(fetchSettings()).rejects.toThrow('down');
  expect(await Promise.all([fetchSettings(), fetchSettings()])).toEqual([
    { Driver: 'overlay2' },
    { Driver: 'overlay2' },
  ]);
  expect(info).toHaveBeenCalledTimes(2);
  vi.advanceTimersByTime(10_000);
  await fetchSettings();
  expect(info).toHaveBeenCalledTimes(3);
});
