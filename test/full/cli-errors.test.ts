import { test } from 'vitest';
import { commandCases, expectErrorAsJson } from '../integration/cli/command-cases.ts';
import { useCertificates } from '../integration/cli/run-cli.ts';

useCertificates();

test.each(Object.keys(commandCases))(
  '%s --json prints an error as JSON, with the same exit status',
  expectErrorAsJson,
);
