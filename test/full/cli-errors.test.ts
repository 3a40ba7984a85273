import { test } from 'vitest';
import { useCertificates } from '../integration/cli/runs.ts';
import { commandCases, expectErrorAsJson } from '../integration/cli/verbs.ts';

useCertificates();

test.each(Object.keys(commandCases))(
  '%s --json prints an error as JSON, with the same exit status',
  expectErrorAsJson,
);
