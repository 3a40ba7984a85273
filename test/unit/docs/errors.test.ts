import { readFileSync } from 'node:fs';
import { status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { root } from '../../../docs/generate/root.ts';
import { exitCodes } from '../../../src/cli/exit.ts';
import { ERROR_REASONS, type ErrorCode } from '../../../src/lib/errors.ts';
import { GRPC_STATUS_BY_CODE } from '../../../src/rpc/status.ts';

const page = readFileSync(`${root}docs/reference/errors.md`, 'utf8');
const codes = Object.keys(GRPC_STATUS_BY_CODE) as ErrorCode[];

test('the errors reference lists exactly the error codes, with their gRPC and exit statuses', () => {
  const rows = [...page.matchAll(/^\| \[`([a-z-]+)`\]\(#\1\) \| `(\w+)` \| (\d+) \| .+\. \|$/gm)];
  expect(rows.map(([, code, grpcStatus, exitStatus]) => [code, grpcStatus, Number(exitStatus)])).toEqual(
    codes.map((code) => [code, status[GRPC_STATUS_BY_CODE[code]], exitCodes[code]]),
  );
});

test('the errors reference has a section for each error code', () => {
  const runbooks = page.split(/^## /m).find((part) => part.startsWith('Runbooks by code')) ?? '';
  expect([...runbooks.matchAll(/^### (.+)$/gm)].map(([, heading]) => heading)).toEqual(codes);
});

test.each(ERROR_REASONS)('the errors reference documents the reason %s', (reason) => {
  expect(page).toContain(`\`${reason}\``);
});
