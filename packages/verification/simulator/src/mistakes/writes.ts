import { hashText, randomChance, randomPick, utf8Decode, utf8Encode, type SeededRandom } from '@skerry/base';
import { partView, visiblePart, type Value } from '@skerry/crdt';
import type { ValueChange, WriteOperation } from '@skerry/replica';
import type { World } from '../world.ts';

type View = NonNullable<ReturnType<typeof partView>>;

/** A write that leaves a mark of its own, so that any state shows whether it includes the write. */
export interface Write {
  readonly key: string;
  readonly operation: WriteOperation;
  readonly world: World;
  readonly isIn: (view: View | null) => boolean;
  /** `required`: every region must end with it. `possible`: it may be lost, or may never have been applied. */
  fate: 'required' | 'possible' | 'refused';
  /** Set on a register once some caller has begun to delete it. */
  deletion?: Write;
}

export const prefix = 'mistakes/';
/** Each of the writes of one counter adds a different power of two, so that a total also shows a write that counts twice. */
const writesPerKey = 40;
const sixtyDaysMs = 60 * 86_400_000;
const kinds = [
  'register',
  'expiring',
  'counter',
  'boundedCounter',
  'set',
  'map',
  'multiRegister',
  'flag',
  'document',
] as const;

/** The committed value of the key at each running node of the region. */
export function valuesIn({ machines, plan }: World, key: string): (Value | null)[] {
  const root = hashText(key) % plan.partitionCount;
  return [...machines.values()].flatMap(({ core }) => {
    const replica = core?.replicasForTests.find(
      ({ id, state }) => id % plan.partitionCount === root && state.owns(key),
    );
    return replica === undefined ? [] : [replica.state.read(key)?.value ?? null];
  });
}

export function viewsIn(world: World, key: string): (View | null)[] {
  return valuesIn(world, key).map((value) => {
    const part = value && visiblePart(value);
    return part && partView(part);
  });
}

export function totalOf(view: View | null): bigint {
  return view !== null && 'total' in view ? BigInt(view.total) : 0n;
}

export function amountOf({ operation }: Write): bigint {
  return operation.kind === 'update' && 'amount' in operation.change ? BigInt(operation.change.amount) : 0n;
}

/** Draws write `number`. A region with a wrong clock would set wrong deadlines, so only the others write values that expire. */
export function drawWrite(world: World, number: number, random: SeededRandom): Write {
  const kind = randomPick(random, world.index === 0 ? kinds.filter((one) => one !== 'expiring') : kinds);
  const text = `w${number}.`;
  const bytes = utf8Encode(text);
  const consistent = kind === 'boundedCounter' || randomChance(random, 0.7);
  const hasOwnKey = kind === 'register' || kind === 'expiring' || kind === 'flag';
  const key = `${prefix}${kind}/${hasOwnKey ? number : Math.floor(number / writesPerKey)}`;
  const write = (operation: WriteOperation, isIn: Write['isIn']): Write => ({
    key,
    operation,
    world,
    isIn,
    fate: 'possible',
  });
  const update = (change: ValueChange, isIn: Write['isIn']): Write =>
    write({ kind: 'update', key, change, consistent }, isIn);
  const isNamed = (view: View | null): boolean => textsIn(view).some((one) => utf8Decode(one)?.includes(text));
  const amount = 2 ** (number % writesPerKey);
  switch (kind) {
    case 'register':
      return write({ kind: 'set', key, value: bytes, consistent }, isNamed);
    case 'expiring':
      return write({ kind: 'set', key, value: bytes, consistent, expiry: { kind: 'in', ms: sixtyDaysMs } }, isNamed);
    case 'counter':
    case 'boundedCounter':
      return update({ type: kind, action: 'add', amount }, (view) => (totalOf(view) & BigInt(amount)) !== 0n);
    case 'set':
      return update({ type: kind, action: 'add', element: bytes }, isNamed);
    case 'map':
      return update({ type: kind, action: 'update', fields: utf8Encode(`{"${text}":1}`) }, isNamed);
    case 'multiRegister':
      return update({ type: kind, value: bytes, context: null }, isNamed);
    case 'flag':
      return update({ type: kind, action: 'enable' }, (view) => view?.type === 'flag' && view.enabled);
    case 'document':
      return update({ type: kind, action: 'change', bytes, operations: 1 }, isNamed);
  }
}

export function deletionOf({ key }: Write, world: World): Write {
  return {
    key,
    operation: { kind: 'delete', key, consistent: true },
    world,
    isIn: (view) => view === null,
    fate: 'possible',
  };
}

function textsIn(view: View | null): readonly Uint8Array[] {
  if (view?.type === 'register') return [view.value];
  if (view?.type === 'map') return [view.fields];
  if (view?.type === 'set') return view.elements;
  if (view?.type === 'document') return view.chunks;
  return view?.type === 'multiRegister' ? view.values : [];
}
