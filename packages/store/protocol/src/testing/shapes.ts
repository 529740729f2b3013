import type { Wire } from '../wire/message-pack.ts';

/*
 * Reads the structure of the messages from a build's layouts. It uses only the names of the fields' types, which every release has,
 * so the same generators serve this version and the recording of a release's frames.
 */

type NamedTypes = readonly (readonly [key: string, type: string])[];

interface Named {
  readonly name: string;
}

export interface UnionLayout extends Named {
  /** The array is indexed by tag, and has holes at unused tags. */
  readonly alternatives: readonly { readonly kind: string; readonly tag: number; readonly fields: NamedTypes }[];
}

/** The exports of a build's modules that describe its messages. The optional ones are missing in early releases. */
export interface Layouts {
  readonly clientControlLayout: UnionLayout;
  readonly serverControlLayout: UnionLayout;
  readonly recordLayouts: readonly (Named & { readonly fields: NamedTypes })[];
  readonly requestTag: number;
  readonly answerTag: number;
  readonly requestIdLayout: Named;
  readonly timeoutLayout: Named;
  readonly afterLayout?: Named;
  readonly regionCountLayout?: Named;
  readonly errorCodes: readonly string[];
  readonly errorDetailTypes?: Readonly<Record<string, 'string' | 'number'>>;
}

export interface RecordShape extends Named {
  readonly kind: 'record';
  readonly fields: readonly (readonly [key: string, shape: Shape])[];
  /** Present if the record is an alternative of a union. The tag then precedes the fields. */
  readonly alternative?: { readonly union: string; readonly kind: string; readonly tag: number };
}

export type Shape =
  | RecordShape
  | { readonly kind: 'scalar'; readonly name: string }
  | { readonly kind: 'choice'; readonly values: readonly Wire[]; readonly wires: readonly Wire[] }
  | { readonly kind: 'details'; readonly types: NonNullable<Layouts['errorDetailTypes']> }
  | { readonly kind: 'optional' | 'nullable' | 'list'; readonly of: Shape }
  | {
      readonly kind: 'union';
      readonly name: string;
      readonly options: readonly Shape[];
      /** Returns the index of the option that an encoded value belongs to. */
      readonly select: (wire: Wire) => number;
    };

export const senders = ['client', 'server'] as const;
export type Sender = (typeof senders)[number];

export function unionsOf(layouts: Layouts): UnionLayout[] {
  return Object.values(layouts).filter((value): value is UnionLayout => Object.hasOwn(Object(value), 'alternatives'));
}

/** The shape of all messages of a sender. Requests and responses have no layout, because `wire/codec.ts` writes them itself. */
export function messageShape(layouts: Layouts, sender: Sender): Shape {
  const { requestIdLayout, timeoutLayout, afterLayout, regionCountLayout } = layouts;
  const request = {
    requestId: requestIdLayout.name,
    timeoutMs: timeoutLayout.name,
    id: 'write id, nil if absent',
    operation: 'operation',
    after: `${afterLayout?.name ?? 'causality'}, nil if absent`,
    ...(regionCountLayout && { regions: `${regionCountLayout.name}, nil if absent` }),
  };
  const answer = { requestId: requestIdLayout.name, answer: 'answer' };
  const envelope =
    sender === 'client'
      ? { kind: 'request', tag: layouts.requestTag, fields: Object.entries(request) }
      : { kind: 'answer', tag: layouts.answerTag, fields: Object.entries(answer) };
  const { name, alternatives } = layouts[`${sender}ControlLayout`];
  return unionShape(layouts, { name, alternatives: alternatives.concat(envelope) });
}

/** The order matters: only a whole field is optional, and in "array of text or nil" the elements are nullable. */
const wrappers = [
  ['optional', /^(.+), nil if absent$/],
  ['list', /^array of (.+)$/],
  ['nullable', /^(.+) or nil$/],
] as const;

function shapeOf(layouts: Layouts, name: string): Shape {
  const irregular = irregularShape(layouts, name);
  if (irregular !== null) return irregular;
  for (const [kind, pattern] of wrappers) {
    const inner = pattern.exec(name)?.[1];
    if (inner !== undefined) return { kind, of: shapeOf(layouts, inner) };
  }
  if (name.startsWith('one of ')) {
    const values = name.match(/(?<=\d )[^,]+/g) ?? [];
    return { kind: 'choice', values, wires: [...values.keys()] };
  }
  const record = layouts.recordLayouts.find((layout) => layout.name === name);
  if (record !== undefined) return recordShape(layouts, name, record.fields);
  const union = unionsOf(layouts).find((layout) => layout.name === name);
  return union === undefined ? { kind: 'scalar', name } : unionShape(layouts, union);
}

/** The types whose structure does not follow from their name or from a record or union. */
function irregularShape(layouts: Layouts, name: string): Shape | null {
  const literals = (values: readonly Wire[]): Shape => ({ kind: 'choice', values, wires: values });
  switch (name) {
    case 'boolean':
      return literals([false, true]);
    case 'error code':
      return literals(layouts.errorCodes);
    case 'array of [name, value]':
      return { kind: 'details', types: layouts.errorDetailTypes ?? {} };
    case 'after or causality': {
      const options = [shapeOf(layouts, 'after'), shapeOf(layouts, 'causality')];
      return { kind: 'union', name, options, select: (wire) => (Array.isArray((wire as Wire[])[0]) ? 1 : 0) };
    }
    case layouts.regionCountLayout?.name: {
      const options = [shapeOf(layouts, 'integer ≥ 1'), literals(name.match(/\w+(?=")/g) ?? [])];
      return { kind: 'union', name, options, select: (wire) => (typeof wire === 'number' ? 0 : 1) };
    }
    default:
      return null;
  }
}

function recordShape(layouts: Layouts, name: string, fields: NamedTypes): RecordShape {
  return { kind: 'record', name, fields: fields.map(([key, type]) => [key, shapeOf(layouts, type)]) };
}

function unionShape(layouts: Layouts, { name, alternatives }: UnionLayout): Shape {
  const options = Object.values(alternatives).map(({ kind, tag, fields }) => ({
    ...recordShape(layouts, `${name}:${kind}`, fields),
    alternative: { union: name, kind, tag },
  }));
  const tags: Wire[] = options.map(({ alternative }) => alternative.tag);
  return { kind: 'union', name, options, select: (wire) => tags.indexOf((wire as Wire[])[0] ?? null) };
}
