import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { describeNodeState } from '../facts.ts';
import { Badge } from '../ui/badge.tsx';

export function NodeStateBadge({ node }: { node: Node }) {
  const { word, tone } = describeNodeState(node);
  return <Badge tone={tone}>{word}</Badge>;
}
