import type { CliCommand } from '../ui/code.tsx';

/** An API call, and the equivalent CLI command. */
export interface OperationCall {
  method: string;
  request: Record<string, unknown>;
  command: CliCommand;
  /** True for an `Up` whose command has `--protect` and `--ignore-label`. */
  hasLabelFlags?: boolean;
}
