import { randomUUID } from 'node:crypto';
import type { DeployRequest__Output as DeployRequest } from '../generated/covey/v1/DeployRequest.ts';
import type { MigrateRequest__Output as MigrateRequest } from '../generated/covey/v1/MigrateRequest.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';

/** The calls that a try-out is made of. Errors: theirs. */
export interface TryOutCalls {
  /** Gives the name of the app. */
  deploy(request: DeployRequest): Promise<string>;
  follow(app: string): Promise<unknown>;
  migrate(request: MigrateRequest): Promise<unknown>;
}

export interface TryOut {
  /** What is copied. */
  of: { name: string; repo: string; master: string; slave: string; volumes: readonly string[] };
  branch: string;
  /** What stands before its hosts. Empty: it is made of the branch. */
  label: string;
  /** When it goes, in unix milliseconds; 0: it stays. */
  until: number;
  /** Undefined: where it is, or at first where the data of `of` is. */
  master: string | undefined;
  /** Otherwise it is there, and has data of its own. */
  isNew: boolean;
  /** False: a new one begins with empty volumes. */
  data: boolean;
  wait: boolean;
}

/**
 * A deploy of the branch, then what is pushed to it, then the data of the app. Gives the name of
 * the copy. Where the data fails it runs all the same: the error says how to bring that later.
 */
export async function makeTryOut(calls: TryOutCalls, wanted: TryOut): Promise<string> {
  const { of, branch, label, until, isNew, data, wait } = wanted;
  const master = wanted.master ?? (isNew ? of.slave || of.master : '');
  const made = await calls.deploy({
    repo: of.repo,
    branch,
    master,
    slave: '',
    trial: { of: of.name, label, until },
    update: false,
    sameCommit: false,
    newestImages: false,
    fromReplica: false,
    wait,
    planOnly: false,
    requestId: randomUUID(),
  });
  await calls.follow(made);
  if (isNew && data && of.volumes.length > 0) await bringData(calls, of.name, made, wait);
  return made;
}

async function bringData(calls: TryOutCalls, from: string, to: string, wait: boolean): Promise<void> {
  const named = (name: string) => ({ name, repo: '', branch: '' });
  const how = { noUpdate: false, wait, planOnly: false, requestId: randomUUID() };
  try {
    await calls.migrate({ source: named(from), target: named(to), ...how });
  } catch (cause) {
    const { code, message } = asCoveyError(cause);
    throw new CoveyError(
      code,
      `Preview ${to} is running, but copying the data of ${from} failed: ${message}`,
      {
        cause,
        hint: `Run \`covey migrate ${from} ${to}\` to copy the data.`,
      },
    );
  }
}
