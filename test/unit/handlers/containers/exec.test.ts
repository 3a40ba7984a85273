import { expect, it } from 'vitest';
import type { ExecInput__Output } from '../../../../src/generated/covey/v1/ExecInput.ts';
import { readExecStart } from '../../../../src/handlers/containers/exec.ts';

async function* streamOf(...inputs: ExecInput__Output[]) {
  yield* inputs;
}

it.each([[[]], [[{ stdin: Buffer.from('ls') }]]])(
  'rejects the input %j, whose first message has no start field',
  async (inputs) => {
    await expect(readExecStart(streamOf(...inputs))).rejects.toMatchObject({
      code: 'invalid',
      message: 'The first message of an exec request must contain the `start` field.',
    });
  },
);
