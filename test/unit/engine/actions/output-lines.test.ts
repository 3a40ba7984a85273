import { expect, it, onTestFinished, vi } from 'vitest';
import { createLineReporter } from '../../../../src/engine/actions/action.ts';
import { runCommand } from '../../../../src/lib/command.ts';

it('truncates a line that is larger than a gRPC message', async () => {
  const details: string[] = [];
  const onLine = createLineReporter((detail) => details.push(detail));
  await runCommand('sh', ['-c', 'printf %05000000d 0; echo; echo end'], { onLine });
  expect(Math.max(...details.map(({ length }) => length))).toBe(2_001);
  expect(details.at(-1)).toBe('end');
});

it('the error of a script ends with its last output, however long its lines are', async () => {
  const failing = runCommand('sh', ['-c', 'printf %05000000d 0; echo broken; exit 1'], {
    onLine: () => undefined,
  });
  const { message } = await failing.catch((thrown) => thrown);
  expect(message.length).toBeLessThan(4_000);
  expect(message).toMatch(/0broken$/);
});

it('a flood of lines is thinned out with a notice, and later lines are reported again', () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const details: string[] = [];
  const onLine = createLineReporter((detail) => details.push(detail));
  for (let count = 0; count < 100_000; count++) onLine('y');
  expect(details).toHaveLength(10_001);
  expect(details.at(-1)).toContain('some lines are not shown');
  vi.advanceTimersByTime(1_000);
  onLine('later');
  expect(details.at(-1)).toBe('later');
});
