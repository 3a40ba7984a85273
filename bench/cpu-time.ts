import { cpus } from 'node:os';

/** Returns the milliseconds for which the cores of this machine have been busy, divided by their number. */
export function busyMsPerCore(): number {
  const all = cpus();
  return (
    all.reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0) / all.length
  );
}
