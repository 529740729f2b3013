import type { Operation } from '@skerry/api';
import { isWrite } from '../../packages/store/protocol/src/wire/codec.ts';
import type { UnionField } from '../../packages/store/protocol/src/wire/layout.ts';
import {
  answerLayout,
  clientControlLayout,
  compareLayout,
  expiryLayout,
  operationLayout,
  recordLayouts,
  serverControlLayout,
  txnOperationLayout,
  valueChangeLayout,
  valueViewLayout,
} from '../../packages/store/protocol/src/wire/layouts.ts';
import { operandLayout, stepLayout, stepResultLayout } from '../../packages/store/protocol/src/wire/program-layouts.ts';

/** The message layouts in `packages/store/protocol/README.md`. */
export function describeLayouts(): string {
  return [
    describeUnion('Client messages', clientControlLayout),
    describeUnion('Operations', operationLayout),
    describeWrites(),
    describeUnion('Changes', valueChangeLayout),
    describeUnion('Deadlines (expiry)', expiryLayout),
    describeUnion('Transaction compares', compareLayout),
    describeUnion('Transaction operations', txnOperationLayout),
    describeUnion('Program steps', stepLayout),
    describeUnion('Operands of conditions', operandLayout),
    describeUnion('Step results', stepResultLayout),
    describeUnion('Server messages', serverControlLayout),
    describeUnion('Responses', answerLayout),
    describeUnion('Views', valueViewLayout),
    describeRecords(),
  ].join('\n');
}

/** Derives the list from `isWrite`, which the node uses to check each request's ID. */
function describeWrites(): string {
  // `isWrite` reads only an operation's kind and, in a program, the kinds of its steps.
  const needsId = (kind: string, step: 'read' | 'put'): boolean =>
    isWrite({ kind, steps: [{ kind: step }] } as unknown as Operation);
  const items = Object.values(operationLayout.alternatives)
    .filter(({ kind }) => needsId(kind, 'put'))
    .map(({ kind }) => `- \`${kind}\`${needsId(kind, 'read') ? '' : ', if a step in any branch can write'}`);
  return `### Operations that need a write ID\n\n${items.join('\n')}\n`;
}

function describeRecords(): string {
  const items = recordLayouts.map(({ name, fields }) => `- ${name}: ${describeFields(fields)}`);
  return `### Records\n\n${items.join('\n')}\n`;
}

function describeUnion(title: string, layout: Pick<UnionField<never>, 'alternatives'>): string {
  // The array is indexed by tag, and has holes at unused tags.
  const items = Object.values(layout.alternatives).map(
    ({ kind, tag, fields }) => `- ${tag} **${kind}**: ${describeFields(fields)}`,
  );
  return `### ${title}\n\n${items.join('\n')}\n`;
}

function describeFields(fields: readonly (readonly [string, string])[]): string {
  if (fields.length === 0) return 'no fields';
  return fields.map(([key, type]) => `\`${key}: ${notationOf(type)}\``).join(', ');
}

const integerNotations: Readonly<Record<string, string>> = {
  'integer ≥ 0': 'uint',
  'integer ≥ 1': 'positive',
  [`integer 0 to ${2 ** 16 - 1}`]: 'uint16',
  [`integer 0 to ${2 ** 32 - 1}`]: 'uint32',
  [`integer 0 to ${2 ** 48 - 1}`]: 'uint48',
};

/** Converts the codec's name for a type to the short notation that the page defines. */
function notationOf(type: string): string {
  // Only a whole field can be absent, so this suffix applies to an array and not to its elements.
  const optional = /^(.+), nil if absent$/.exec(type)?.[1];
  if (optional !== undefined) return `${notationOf(optional)}?`;
  // Arrays come next: in "array of node name or nil", the elements are nullable, not the array.
  const element = /^array of (.+)$/.exec(type)?.[1];
  if (element !== undefined) return `[${notationOf(element)}]`;
  const present = /^(.+) or nil$/.exec(type)?.[1];
  if (present !== undefined) return `${notationOf(present)}?`;
  const choices = /^one of (.+)$/.exec(type)?.[1];
  if (choices !== undefined) return `enum(${choices.replaceAll(/\b\d+ /g, '')})`;
  return integerNotations[type] ?? type;
}
