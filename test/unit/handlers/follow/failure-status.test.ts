import { expect, it } from 'vitest';
import { failedDeployStatus } from '../../../../src/handlers/follow/commit-statuses.ts';

it.each([
  ['web exited with 3.\n    password=secret\nThe step "start" failed on n1.', 'web exited with 3.'],
  // A step on an older peer, reported by a current coordinator.
  ['update.sh exited with 3: password=secret. The step "run" failed on n1.', 'update.sh exited with 3.'],
  ['web exited with 3. Its last output:\npassword=secret', 'web exited with 3.'],
  ['update.sh exited with 3: password=secret\nand more', 'update.sh exited with 3.'],
  ['update.sh was ended by SIGKILL: password=secret', 'update.sh was ended by SIGKILL.'],
  ['There is no such branch: next.', 'There is no such branch: next.'],
])('the commit status of the error %j contains no program output', (why, text) => {
  expect(failedDeployStatus({ why, reason: undefined }, false)).toEqual({ state: 'failure', text });
});
