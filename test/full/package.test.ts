import { pathToFileURL } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { run } from '../../lab/run.ts';
import { root } from '../../lab/settings.ts';
import { useCertificates } from '../integration/cli/run-cli.ts';
import {
  expectWorks,
  install,
  installNode,
  runInstalled,
  tempDir,
  useInstallDirectory,
} from '../integration/peer/installed.ts';

useCertificates();
useInstallDirectory();

const TIMEOUT_MS = 600_000;
let prefix: string;
beforeAll(async () => {
  const clone = `${tempDir}/clone`;
  await run(['git', 'clone', '--quiet', root, clone]);
  // npm 11 advises this flag after every install.
  prefix = await install(`git+${pathToFileURL(clone)}`, 'prefix', '--allow-scripts=covey');
}, TIMEOUT_MS);

test.each([20, 22, 24, 26])(
  'the package installed from git works with Node %i',
  async (major) => {
    await expectWorks(prefix, await installNode(major));
  },
  TIMEOUT_MS,
);

test.each([16, 18])(
  'the CLI exits with a one-line error on Node %i, which is too old',
  async (major) => {
    const { exitCode, stdout, stderr } = await runInstalled(prefix, await installNode(major), ['apps']);
    expect({ exitCode, stdout, stderr }).toEqual({
      exitCode: 1,
      stdout: '',
      stderr: expect.stringMatching(
        /^covey needs Node 20\.12 or later, and this is [\d.]+: install a newer one$/,
      ),
    });
  },
  TIMEOUT_MS,
);
