const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

/** Returns the sentences that state how long an operation held requests, and why. */
export const waitText = ({
  heldMs,
  causeMs,
  cause,
}: {
  heldMs: number;
  causeMs: number;
  cause: string;
}): string => `Requests waited up to ${seconds(heldMs)}. Largest cause (${seconds(causeMs)}): ${cause}.`;
