import { describe, expect, test } from 'vitest';
import type { ExecInput } from '../../../../src/generated/covey/v1/ExecInput.ts';
import type { ExecStart } from '../../../../src/generated/covey/v1/ExecStart.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { peerMethods } from '../../../../src/rpc/proto.ts';
import { app, createStallableNetwork, startContainer, useNodes } from './app-nodes.ts';
import {
  collectOutput,
  inputOf,
  openInputOf,
  readUntil,
  SLEEP_SCRIPT,
  sh,
  startExecCluster,
  stdin,
} from './exec-nodes.ts';

useNodes();

test('denies an operator direct access to Peer.ContainerExec, and passes on an error from the input stream', async () => {
  const { open, node1 } = await startExecCluster();
  const start = { start: { app, argv: ['sh'] } };
  const direct = node1.exchange(peerMethods.ContainerExec, inputOf(start), {});
  await expect(direct.next()).rejects.toMatchObject({
    code: 'denied',
    message: 'alice (operator) may not call /covey.v1.Peer/ContainerExec.',
  });
  await startContainer('node2', 'web', SLEEP_SCRIPT);
  const broken = open({ argv: ['/bin/cat'] }, async function* () {
    yield stdin('x');
    throw new CoveyError('failed', 'the disk is gone');
  });
  await expect(collectOutput(broken)).rejects.toMatchObject({ code: 'failed', message: 'the disk is gone' });
});

describe('exec fails', () => {
  test('if the container is ambiguous, or the service or app does not exist', async () => {
    await startContainer('node2', 'web', SLEEP_SCRIPT);
    const db = await startContainer('node2', 'db', SLEEP_SCRIPT);
    const { run } = await startExecCluster();
    const argv = sh('echo hi');
    await expect(run({ argv })).rejects.toMatchObject({
      code: 'invalid',
      message: `${app} has several services: db, web.`,
      hint: expect.stringContaining(' SERVICE -- COMMAND`'),
    });
    expect(await run({ argv, service: 'db' })).toMatchObject({ stdout: 'hi\n' });
    expect(await run({ argv, container: db })).toMatchObject({ stdout: 'hi\n' });
    await expect(run({ argv, service: 'mail' })).rejects.toMatchObject({
      code: 'not-found',
      hint: 'Choose one of these services: db, web.',
    });
    await expect(run({ argv, app: 'nope' })).rejects.toMatchObject({ message: 'There is no app nope.' });
  });

  test('if the container is not running', async () => {
    const name = await startContainer('node2', 'web', 'exit 0');
    await runCommand('docker', ['wait', name]);
    const { run: runExec } = await startExecCluster();
    await expect(runExec({ argv: ['/bin/sh'] })).rejects.toMatchObject({
      code: 'refused',
      message: `Cannot run the command, because no matching container is running on node2: ${name} is exited.`,
    });
  });

  test.each<[string, ExecStart, string]>([
    ['no program', { argv: [] }, 'Invalid exec request: argv'],
    ['an empty program name', { argv: [''] }, 'argv.0: must not be empty'],
    ['a NUL character in an argument', { argv: ['sh', 'a\0b'] }, 'argv.1: must not contain a NUL character'],
    [
      'a variable without a value',
      { argv: ['sh'], environment: ['A'] },
      'environment.0: must have the form NAME=value',
    ],
    ['an invalid user', { argv: ['sh'], user: 'a b' }, 'user: must be a valid user name or ID'],
    ['an invalid terminal size', { argv: ['sh'], size: { rows: 0, columns: 9 } }, 'size.rows: '],
  ])('if the request has %s', async (_, start, message) => {
    const { run } = await startExecCluster();
    await expect(run(start)).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining(message),
    });
  });

  test.each<[string, ExecInput, string]>([
    [
      'a second start message',
      { start: {} },
      'Only the first message of an exec request may contain the `start` field.',
    ],
    [
      'a resize to an invalid size',
      { resize: { rows: -1 } },
      'Invalid terminal size: rows and columns must be between 1 and 10000.',
    ],
  ])('if the input contains %s', async (_, input, message) => {
    await startContainer('node2', 'web', SLEEP_SCRIPT);
    const { run } = await startExecCluster();
    await expect(run({ argv: ['/bin/cat'] }, openInputOf(input))).rejects.toMatchObject({
      code: 'invalid',
      message,
    });
  });

  test('if the master is down, or becomes unreachable while the command runs', async () => {
    const withFailedMaster = await startExecCluster({ away: ['node2'] });
    await expect(withFailedMaster.run({ argv: ['sh'] })).rejects.toMatchObject({ code: 'refused' });
    await startContainer('node2', 'web', SLEEP_SCRIPT);
    const network = createStallableNetwork();
    const { open } = await startExecCluster(network.options);
    const outputs = open({ argv: sh('echo begun; cat') }, openInputOf());
    await readUntil(outputs, 'begun');
    network.stall();
    await expect(outputs.next()).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('node2'),
    });
  });
});
