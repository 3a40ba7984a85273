/**
 * The apps that a broken master gives to their slaves. From the start of its handover, an app must not run
 * here. That ends only when Consul has accepted a lease that does not release it, because until then its
 * slave may start it.
 */
export interface Handovers {
  /** Returns when the watchdog must kill the app, or undefined if it has no handover. */
  killAt(app: string): number | undefined;
  apps(): string[];
  begin(app: string, killAt: number): void;
  /** Allows the slave to take over. The app's processes must have stopped. */
  release(app: string, cause: string): void;
  /** Like `release`, but only in the unguarded lease that the peer writes when it stops. */
  releaseAtClose(app: string, cause: string): void;
  /** Cancels or finishes a handover. Docker must have stopped the app, so that it does not restart it. */
  end(app: string): void;
  /** Returns `released` for the next lease, and the function to call if Consul accepts that lease. */
  nextLease(isGuarded?: boolean): { released: Record<string, string>; accepted(): void };
}

type Handover = { at: number; cause?: string; waitsForClose?: true; isEnding?: true };

export function createHandovers(inherited: readonly string[]): Handovers {
  const all = new Map<string, Handover>(inherited.map((app) => [app, { at: Number.NEGATIVE_INFINITY }]));
  const change = (app: string, state: Omit<Handover, 'at'>) => {
    const current = all.get(app);
    if (current) all.set(app, { at: current.at, ...state });
  };
  return {
    killAt: (app) => all.get(app)?.at,
    apps: () => [...all.keys()],
    begin: (app, at) => void all.set(app, { at: Math.min(at, all.get(app)?.at ?? at) }),
    release: (app, cause) => change(app, { cause }),
    releaseAtClose: (app, cause) => change(app, { cause, waitsForClose: true }),
    end: (app) => {
      if (!all.get(app)?.isEnding) change(app, { isEnding: true });
    },
    nextLease: (isGuarded = true) => {
      const current = [...all].filter(([, { waitsForClose }]) => !(waitsForClose && isGuarded));
      return {
        released: Object.fromEntries(current.flatMap(([app, { cause }]) => (cause ? [[app, cause]] : []))),
        accepted: () => {
          for (const [app, state] of current) if (state.isEnding && all.get(app) === state) all.delete(app);
        },
      };
    },
  };
}
