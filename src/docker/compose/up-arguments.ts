/** The options of `docker compose up`. */
export interface UpOptions {
  /** Recreates containers even if their configuration is unchanged. */
  forceRecreate?: boolean | undefined;
  /** Uses existing containers even if their configuration has changed. */
  noRecreate?: boolean | undefined;
  /** Creates the networks, volumes and containers, and starts nothing. */
  noStart?: boolean | undefined;
  /**
   * Starts only these services, in the order of their dependencies on each other. The containers of
   * other services are left alone. The list must not be empty.
   */
  only?: readonly string[] | undefined;
  /** Service -> its number of containers, instead of the declared one. */
  scale?: Readonly<Record<string, number>> | undefined;
  /** Uses the secret files as they are, instead of writing the current values to them. */
  keepSecretFiles?: boolean | undefined;
}

export const scaleArguments = (scale: UpOptions['scale'] = {}): string[] =>
  Object.entries(scale).flatMap(([service, count]) => ['--scale', `${service}=${count}`]);

export function upArguments({ forceRecreate, noRecreate, noStart, scale, only }: UpOptions): string[] {
  return [
    'up',
    noStart ? '--no-start' : '--detach',
    '--no-build',
    '--remove-orphans',
    ...(forceRecreate ? ['--force-recreate'] : []),
    ...(noRecreate && !forceRecreate ? ['--no-recreate'] : []),
    ...scaleArguments(scale),
    ...(only ? ['--no-deps', '--', ...only] : []),
  ];
}
