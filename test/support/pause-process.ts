/** Blocks this thread, so that its timers and sockets behave as after a pause of the machine. */
export function pauseProcess(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
