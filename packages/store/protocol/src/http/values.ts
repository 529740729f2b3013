import { z } from 'zod';
import type { RegionStatusWithLag } from './region-lag.ts';
import {
  valueTypes,
  type ConflictReason,
  type FieldKinds,
  type JsonFields,
  type Share,
  type ValueType,
} from '@skerry/api';

/** The JSON representation of each kind of field. */
interface JsonKinds {
  readonly bytes: string;
  readonly byteStrings: readonly string[];
  readonly chunk: string;
  readonly chunks: readonly string[];
  readonly integer: number;
  readonly count: number;
  readonly amount: number;
  /** A string, because the value may be too large for a JSON number to represent exactly. */
  readonly decimal: string;
  readonly boolean: boolean;
  readonly context: string;
  readonly contextOrNull: string | null;
  readonly shares: readonly Share[];
  readonly jsonObject: JsonFields;
  readonly names: string | readonly string[];
}

type Types = typeof valueTypes;

/**
 * The JSON form of a value of any type (docs/http.md). Bytes are sent as text. If any part of a value is not UTF-8, all
 * of its parts are base64, and `encoding` is set. Documents are always base64.
 */
export type HttpView = {
  [Type in ValueType]: { readonly type: Type; readonly encoding?: 'base64' } & {
    readonly [Name in keyof Types[Type]['view']]: JsonKinds[Types[Type]['view'][Name] & keyof JsonKinds];
  };
}[ValueType];

export interface HttpConflictsResponse {
  readonly entries: readonly {
    readonly id: string;
    readonly key: string;
    /** The field of a map that was written concurrently. */
    readonly field?: string;
    readonly reason: ConflictReason;
    /** The discarded value, or null if a delete was discarded. */
    readonly loser: HttpView | null;
    /** The deadline of the discarded value, if it had one. */
    readonly loserExpiresAtMs?: number;
    readonly loserVersion: string;
    /** Null if the region is unknown, or is no longer known. */
    readonly loserRegion: string | null;
    readonly winner: HttpView | null;
    readonly winnerVersion: string;
    readonly winnerRegion: string | null;
    readonly timeMs: number;
  }[];
  /** Pass this as `before` to get the next page. Null on the last page. */
  readonly next: string | null;
  /** The node had not applied everything that the session has seen. */
  readonly behind?: true;
}

export interface HttpRegionsResponse {
  readonly regions: readonly (Omit<RegionStatusWithLag, 'region' | 'nodes' | 'indirect'> & {
    readonly region: string;
    readonly indirect?: { readonly via: readonly string[] };
    readonly nodes: readonly {
      readonly node: string;
      readonly clientUrl: string;
      readonly peerUrl: string;
      readonly adminUrl: string;
    }[];
  })[];
}

const base64 = z.literal('base64').exactOptional();
const encoding = z.enum(['base64', 'text']).exactOptional();
export const kinds: { readonly [Kind in keyof JsonKinds]: z.ZodType<JsonKinds[Kind]> } = {
  bytes: z.string(),
  byteStrings: z.array(z.string()),
  chunk: z.string(),
  chunks: z.array(z.string()),
  integer: z.int(),
  count: z.int().min(0),
  amount: z.int().min(1),
  decimal: z.string(),
  boolean: z.boolean(),
  context: z.string(),
  contextOrNull: z.string('must be the context of a read, or null for a first write').nullable(),
  shares: z.array(z.strictObject({ region: z.string(), left: z.string() })),
  // `z.record` would copy the object without a field named `__proto__`.
  jsonObject: z
    .unknown()
    // A union would report only this form if a refinement rejected it, instead of listing all valid ones.
    .check(({ value, issues }) => {
      if (typeof value !== 'object' || value === null || Array.isArray(value))
        issues.push({ code: 'custom', message: 'must be a JSON object', input: value });
    })
    // openapi-python-client drops a body whose union has an unnamed object.
    .meta({ $ref: '#/components/schemas/MapFields' }) as z.ZodType<JsonFields>,
  names: z.union([z.string(), z.array(z.string())]),
};

type Described = Readonly<Record<string, keyof FieldKinds>>;

/** True for byte fields that are sent as text by default, and as base64 if `encoding` is set. */
function isText(kind: keyof FieldKinds | undefined): boolean {
  return kind === 'bytes' || kind === 'byteStrings';
}

function shape(fields: Described, how: z.ZodType): Record<string, z.ZodType> {
  return Object.fromEntries(
    Object.entries(fields).flatMap(([name, kind]): [string, z.ZodType][] =>
      isText(kind)
        ? [
            [name, kinds[kind]],
            ['encoding', how],
          ]
        : [[name, kinds[kind]]],
    ),
  );
}

export const httpViewSchema: z.ZodType<HttpView> = z.discriminatedUnion(
  'type',
  Object.entries(valueTypes).map(([type, { view }]) =>
    z.strictObject({ type: z.literal(type), ...shape(view, base64) }),
  ) as never,
);

/**
 * Returns the schema of the request body that changes a value of this type. The body has the action as a key, whose
 * value is the action's first field (or true if it has none), and then the remaining fields. A type without actions
 * takes just its fields, and a flag takes `enabled`.
 */
export function httpBodySchema(type: ValueType): z.ZodType<Readonly<Record<string, unknown>>> {
  const { changes } = valueTypes[type];
  if ('enable' in changes) return z.strictObject({ enabled: z.boolean() });
  const all = Object.entries<Described>(changes);
  const bodies = all.map(([action, fields]) => {
    if (action === '') return z.strictObject(shape(fields, encoding));
    const [first, ...rest] = Object.entries(fields);
    if (first === undefined) return z.strictObject({ [action]: z.literal(true) });
    return z.strictObject(shape(Object.fromEntries([[action, first[1]], ...rest]), encoding));
  });
  const [only] = bodies;
  if (bodies.length === 1 && only !== undefined) return only;
  const samples = all.map(([action, fields]) => sampleOf(action, fields));
  const isEncoded = all.some(([, fields]) => Object.values(fields).some(isText));
  return z.union(bodies, {
    error: `must be ${samples.join(' or ')}${isEncoded ? ', optionally with "encoding": "base64"' : ''}`,
  });
}

/** Returns an example body for error messages, such as `{"add": integer}`. */
function sampleOf(action: string, fields: Described): string {
  const [first, ...rest] = Object.entries(fields);
  const said = [[action, first === undefined ? 'true' : saying(first)], ...rest.map((one) => [one[0], saying(one)])];
  return `{${said.map(([name, what]) => `"${name}": ${what}`).join(', ')}}`;
}

function saying([name, kind]: readonly [string, keyof FieldKinds]): string {
  switch (kind) {
    case 'integer':
      return 'integer';
    case 'count':
      return 'count';
    case 'amount':
      return 'positive integer';
    case 'chunk':
      return 'base64';
    case 'jsonObject':
      return 'object';
    case 'names':
      return '[name, ...]';
    case 'context':
      return 'text';
    default:
      return name;
  }
}

export const httpConflictsResponseSchema: z.ZodType<HttpConflictsResponse> = z.strictObject({
  entries: z.array(
    z.strictObject({
      id: z.string(),
      key: z.string(),
      field: z.string().exactOptional(),
      reason: z.enum(['superseded', 'overwrote', 'otherType', 'siblingLimit', 'documentDeleted', 'rejected']),
      loser: httpViewSchema.nullable(),
      loserExpiresAtMs: z.int().exactOptional(),
      loserVersion: z.string(),
      loserRegion: z.string().nullable(),
      winner: httpViewSchema.nullable(),
      winnerVersion: z.string(),
      winnerRegion: z.string().nullable(),
      timeMs: z.int(),
    }),
  ),
  next: z.string().nullable(),
  behind: z.literal(true).exactOptional(),
});
export const httpRegionsResponseSchema: z.ZodType<HttpRegionsResponse> = z.strictObject({
  regions: z.array(
    z.strictObject({
      region: z.string(),
      state: z.enum(['self', 'up', 'down', 'evicted']),
      nodes: z.array(
        z.strictObject({ node: z.string(), clientUrl: z.string(), peerUrl: z.string(), adminUrl: z.string() }),
      ),
      partitions: z.array(
        z.strictObject({
          partition: z.int(),
          head: z.int(),
          applied: z.int(),
          lagMs: z.number().nullable(),
          lagKnown: z.boolean(),
          unacknowledged: z.int(),
        }),
      ),
      clockOffsetMs: z.number().nullable(),
      unconfirmed: z
        .strictObject({ writes: z.int().min(0).nullable(), oldestMs: z.int().min(0).nullable() })
        .exactOptional(),
      synchronized: z.boolean().exactOptional(),
      indirect: z.strictObject({ via: z.array(z.string()) }).exactOptional(),
      nonVoting: z.literal(true).exactOptional(),
    }),
  ),
});
