import { errorCodes, errorDetailTypes } from '@skerry/api';
import fc from 'fast-check';
import * as codec from '../wire/codec.ts';
import * as layouts from '../wire/layouts.ts';
import type { ClientMessage, RequestMessage, ServerMessage } from '../wire/messages.ts';
import * as programLayouts from '../wire/program-layouts.ts';
import type { Wire } from '../wire/message-pack.ts';
import { casesOf } from './coverage.ts';
import { messageShape, type Layouts, type RecordShape, type Sender, type Shape } from './shapes.ts';

/** The layouts and the codec of this version or of a release. */
export type Build = Layouts & Omit<typeof codec, 'checkOperation'>;

export const thisBuild: Build = { ...layouts, ...programLayouts, ...codec, errorCodes, errorDetailTypes };

/** Generates the valid messages of a build. `lengthMax` limits the length of texts and byte strings. */
export function messagesOf(build: Build, sender: Sender, lengthMax = 80): fc.Arbitrary<ClientMessage | ServerMessage> {
  const messages = valuesOf(messageShape(build, sender), lengthMax) as fc.Arbitrary<ClientMessage | ServerMessage>;
  return messages.filter((message) => message.kind !== 'request' || isAllowed(build, message));
}

/** The rules that relate the fields of a request to each other. */
function isAllowed({ isWrite, isRead }: Build, { operation, id, after }: RequestMessage): boolean {
  return (
    isWrite(operation) === (id !== undefined) && (after === undefined || 'partitions' in after || isRead(operation))
  );
}

function valuesOf(shape: Shape, lengthMax: number): fc.Arbitrary<unknown> {
  switch (shape.kind) {
    case 'scalar':
      return scalars(shape.name, lengthMax);
    case 'choice':
      return fc.constantFrom(...shape.values);
    case 'details': {
      const values = { string: texts(lengthMax), number: fc.nat() };
      return objects(Object.entries(shape.types).map(([name, type]) => [name, optional(values[type])]));
    }
    case 'optional':
      return optional(valuesOf(shape.of, lengthMax));
    case 'nullable':
      return fc.option(valuesOf(shape.of, lengthMax), { freq: 3 });
    case 'list': {
      const elements = valuesOf(shape.of, lengthMax);
      if (shape.of.kind !== 'union' || shape.of.name !== 'step') return fc.array(elements, { maxLength: 3 });
      return fc.array(elements, { maxLength: 6 }).map((flat) => nestSteps([...flat] as FlatStep[], flat.length));
    }
    case 'record':
      return objects([
        ...Object.entries(discriminantsOf(shape)).map(([key, value]) => [key, fc.constant(value)] as const),
        ...shape.fields.map(([key, of]) => [key, valuesOf(of, lengthMax)] as const),
      ]);
    case 'union':
      // An option with many cases needs more samples, but must not crowd out the small ones.
      return fc.oneof(
        ...shape.options.map((option) => ({
          arbitrary: valuesOf(option, lengthMax),
          weight: Math.ceil(casesOf(option).length ** 0.7),
        })),
      );
  }
}

function optional(values: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> {
  return fc.oneof(fc.constant(undefined), values);
}

/** Generates objects that lack the fields whose value is undefined. */
function objects(fields: readonly (readonly [string, fc.Arbitrary<unknown>])[]): fc.Arbitrary<object> {
  return fc
    .tuple(...fields.map(([, values]) => values))
    .map((values) =>
      Object.fromEntries(fields.flatMap(([key], at) => (values[at] === undefined ? [] : [[key, values[at]]]))),
    );
}

/** The properties that identify an alternative. Changes and views are declared with `typeUnion`. */
function discriminantsOf({ alternative }: RecordShape): Record<string, string | undefined> {
  if (alternative === undefined) return {};
  const [type, action] = alternative.kind.split('.');
  return ['change', 'view'].includes(alternative.union) ? { type, action } : { kind: alternative.kind };
}

interface FlatStep {
  readonly thenCount?: number;
  readonly otherwiseCount?: number;
}

/** Takes up to `count` steps from `flat`. The layout of a branch has counts where the message has nested steps. */
function nestSteps(flat: FlatStep[], count: number): object[] {
  const steps: object[] = [];
  while (steps.length < count && flat.length > 0) {
    const { thenCount, otherwiseCount = 0, ...step } = flat.shift() as FlatStep;
    if (thenCount === undefined) steps.push(step);
    else steps.push({ ...step, then: nestSteps(flat, thenCount % 3), otherwise: nestSteps(flat, otherwiseCount % 3) });
  }
  return steps;
}

function texts(maxLength: number): fc.Arbitrary<string> {
  return fc.oneof(fc.string({ maxLength }), fc.string({ unit: 'binary', maxLength }));
}

const names = fc.stringMatching(/^[A-Za-z0-9]([A-Za-z0-9._-]{0,10}[A-Za-z0-9])?$/);
const fixedScalars: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  true: fc.constant(true),
  number: fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0),
  integer: fc.maxSafeInteger(),
  decimal: fc.bigInt(-(2n ** 70n), 2n ** 70n).map(String),
  'empty text': fc.constant(''),
  'node name': names,
  'region name': names,
  'lease id': fc.stringMatching(/^[A-Za-z0-9._-]{1,64}$/),
  'client id': fc.bigInt(0n, 2n ** 128n - 1n).map((id) => id.toString(16).padStart(32, '0')),
};

function scalars(name: string, lengthMax: number): fc.Arbitrary<unknown> {
  if (name === 'text' || name === 'key') return texts(lengthMax);
  if (name === 'bytes') return fc.uint8Array({ maxLength: lengthMax });
  const bounds = /^integer (?:≥ )?(-?\d+)(?: to (\d+))?$/.exec(name);
  if (bounds !== null) {
    const [min, max] = [Number(bounds[1]), Number(bounds[2] ?? Number.MAX_SAFE_INTEGER)];
    return fc.oneof(
      fc.integer({ min, max: Math.min(max, min + 300) }),
      fc.constantFrom(min, max),
      fc.integer({ min, max }),
    );
  }
  const values = fixedScalars[name];
  if (values !== undefined) return values;
  throw new Error(
    `the type "${name}" has no generator: list a record in recordLayouts, export a union from layouts.ts, or add a scalar to fixedScalars`,
  );
}

export const clientMessages = messagesOf(thisBuild, 'client') as fc.Arbitrary<ClientMessage>;
export const serverMessages = messagesOf(thisBuild, 'server') as fc.Arbitrary<ServerMessage>;

/** Generates any value that a frame can hold, except -0, which the encoder does not distinguish from 0. */
export const wires: fc.Arbitrary<Wire> = fc.letrec<{ wire: Wire }>((tie) => ({
  wire: fc.oneof(
    { maxDepth: 4, withCrossShrink: true },
    fc.constantFrom<Wire>(null, true, false, 0, -1, 1, 1.5, 2 ** 31, 2 ** 32, 2 ** 53 - 1, -(2 ** 40), '', 'get'),
    fc.integer(),
    fc.double({ noNaN: true }).map((value) => value + 0),
    texts(80),
    fc.uint8Array({ maxLength: 300 }),
    fc.array(tie('wire'), { maxLength: 6 }),
  ),
})).wire;
