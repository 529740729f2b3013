/**
 * A simple reference model that checks a key's value after writes in several regions. It uses only the semantics of the
 * key's type (docs/concepts.md) and the responses that callers received. It shares no code with the store.
 */

/**
 * The change that a call requested. Values, elements of multi-value registers, fields and tokens are unique within a
 * run.
 */
export type Action =
  /** A null value deletes the key. */
  | { readonly type: 'register'; readonly value: string | null }
  | { readonly type: 'counter'; readonly amount: number }
  | { readonly type: 'set'; readonly action: 'add' | 'remove'; readonly element: string }
  | { readonly type: 'flag'; readonly enabled: boolean }
  /** Gives each of these fields the value. A null value removes them. */
  | { readonly type: 'map'; readonly names: readonly string[]; readonly value: string | null }
  /** Replaces exactly the values in `replaces`, which its caller had read. */
  | { readonly type: 'multi'; readonly value: string; readonly replaces: readonly string[] }
  /** Adds a field, removes a field that the caller had read, or inserts a token into the document's text. */
  | { readonly type: 'document'; readonly action: 'put' | 'take' | 'insert'; readonly name: string };

/** A write that took effect or may have. Writes that definitely had no effect are omitted. */
export interface Write {
  readonly key: string;
  readonly action: Action;
  /**
   * The region that received the write. A `pinned` session uses one node; other sessions use any node of their region.
   */
  readonly region: number;
  readonly session: number;
  readonly pinned: boolean;
  readonly consistent: boolean;
  /** The write took effect between `fromMs` and `toMs`. If its outcome is unknown, `toMs` is infinite. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly isApplied: boolean;
  /** The final version of a register write, or null if it is unknown. Later versions sort higher. */
  readonly version: string | null;
}

/** A period during which a region neither sent nor received anything. */
export interface Isolation {
  readonly region: number;
  readonly fromMs: number;
  readonly toMs: number;
}

/** A key's visible value. Callers use null for a key that does not exist. */
export type Shown =
  | { readonly type: 'register'; readonly value: string; readonly version: string }
  | { readonly type: 'counter'; readonly total: bigint }
  | { readonly type: 'set'; readonly elements: ReadonlySet<string> }
  | { readonly type: 'flag'; readonly enabled: boolean }
  | { readonly type: 'map'; readonly fields: ReadonlyMap<string, string> }
  | { readonly type: 'multi'; readonly values: ReadonlySet<string> }
  | { readonly type: 'document'; readonly fields: ReadonlySet<string>; readonly tokens: readonly string[] };

export interface KeyHistory {
  readonly type: Action['type'];
  /** The value that all regions held before the first write. */
  readonly before: Shown | null;
  readonly writes: readonly Write[];
  readonly isolations: readonly Isolation[];
}

/** Returns the ways in which the final value `after` contradicts the history. An empty list means that it is valid. */
export function judgeKey(history: KeyHistory, after: Shown | null): string[] {
  const other = [history.before, after].find((shown) => shown !== null && shown.type !== history.type);
  if (other !== undefined) return [`a ${history.type} is returned as a ${other?.type}`];
  switch (history.type) {
    case 'register':
      return judgeRegister(history, after as ShownOf<'register'> | null);
    case 'counter':
      return judgeCounter(history, after as ShownOf<'counter'> | null);
    case 'set':
      return judgeSet(history, after as ShownOf<'set'> | null);
    case 'flag':
      return judgeFlag(history, after as ShownOf<'flag'> | null);
    case 'map':
      return judgeMap(history, after as ShownOf<'map'> | null);
    case 'multi':
      return judgeMulti(history, after as ShownOf<'multi'> | null);
    case 'document':
      return judgeDocument(history, after as ShownOf<'document'> | null);
  }
}

type ShownOf<T extends Shown['type']> = Extract<Shown, { readonly type: T }>;
type ActionOf<T extends Action['type']> = Extract<Action, { readonly type: T }>;

/** Returns true if `earlier` was definitely visible where `later` took effect. */
function certainlySaw(later: Write, earlier: Write): boolean {
  if (!earlier.isApplied || earlier.toMs >= later.fromMs) return false;
  if (earlier.region === later.region && earlier.consistent && later.consistent) return true;
  // A node sees its own pending writes, and promotes them before it serves a consistent call for their key.
  return earlier.session === later.session && earlier.pinned && !earlier.consistent;
}

/** Returns true if `earlier` may have been visible where `later` took effect. */
function mayHaveSeen(later: Write, earlier: Write, isolations: readonly Isolation[]): boolean {
  if (later.toMs < earlier.fromMs) return false;
  if (later.region === earlier.region) return true;
  return !isolations.some(
    ({ region, fromMs, toMs }) =>
      (region === later.region || region === earlier.region) && earlier.fromMs >= fromMs && later.toMs <= toMs,
  );
}

/** Checks a register: the write with the latest timestamp wins. */
function judgeRegister({ before, writes }: KeyHistory, after: ShownOf<'register'> | null): string[] {
  const initial = before as ShownOf<'register'> | null;
  const isDelete = ({ action }: Write): boolean => (action as ActionOf<'register'>).value === null;
  const sets = writes.filter((write) => !isDelete(write));
  const deletes = writes.filter(isDelete);
  const settled = sets.filter(({ isApplied, version }) => isApplied && version !== null);
  const last = settled.reduce<Write | null>(
    (a, b) => (a === null || (b.version ?? '') > (a.version ?? '') ? b : a),
    null,
  );
  const lastVersion = [initial?.version ?? '', last?.version ?? ''].reduce((a, b) => (a > b ? a : b));
  if (after === null) {
    if (lastVersion === '' && sets.every(({ isApplied }) => !isApplied)) return [];
    const isAfterLast = (one: Write): boolean => {
      if (one.version !== null && one.isApplied) return one.version > lastVersion;
      return last === null || last.version !== lastVersion || !certainlySaw(last, one);
    };
    return deletes.some(isAfterLast)
      ? []
      : [`the key is missing, but it was last set at ${lastVersion} and not deleted after that`];
  }
  const writer = sets.find(({ action }) => (action as ActionOf<'register'>).value === after.value);
  const isInitial = initial?.value === after.value;
  if (writer === undefined && !isInitial) return [`the key holds ${after.value}, which no client wrote`];
  const problems: string[] = [];
  const known = writer?.version ?? (isInitial ? initial.version : null);
  if (known !== null && known !== after.version)
    problems.push(`${after.value} was written at version ${known}, but is stored at version ${after.version}`);
  if (after.version < lastVersion)
    problems.push(`the key holds ${after.value} at version ${after.version}, but was set later, at ${lastVersion}`);
  for (const one of deletes) {
    if (!one.isApplied) continue;
    const isLater =
      one.version === null ? writer === undefined || certainlySaw(one, writer) : one.version > after.version;
    if (isLater) problems.push(`the key holds ${after.value}, but was deleted after that write`);
  }
  return problems;
}

/** Checks a counter: its value is the sum of all increments. */
function judgeCounter({ before, writes }: KeyHistory, after: ShownOf<'counter'> | null): string[] {
  const amountOf = ({ action }: Write): bigint => BigInt((action as ActionOf<'counter'>).amount);
  const applied = writes.filter(({ isApplied }) => isApplied);
  let sums = new Set([(before as ShownOf<'counter'> | null)?.total ?? 0n]);
  sums = new Set([...sums].map((sum) => applied.reduce((total, write) => total + amountOf(write), sum)));
  for (const write of writes) {
    if (!write.isApplied) sums = new Set([...sums, ...[...sums].map((sum) => sum + amountOf(write))]);
  }
  const total = after?.total ?? 0n;
  if (sums.has(total)) return [];
  return [`its total is ${total}, not ${[...sums].slice(0, 8).join(' or ')}, with ${applied.length} increments`];
}

/** Checks an add-wins set: an addition stays unless a removal saw it. */
function judgeSet(history: KeyHistory, after: ShownOf<'set'> | null): string[] {
  const initial = (history.before as ShownOf<'set'> | null)?.elements ?? new Set<string>();
  const shown = after?.elements ?? new Set<string>();
  const elementOf = ({ action }: Write): string => (action as ActionOf<'set'>).element;
  const all = new Set([...initial, ...shown, ...history.writes.map(elementOf)]);
  return [...all].flatMap((element) => {
    const mine = history.writes.filter((write) => elementOf(write) === element);
    const isAdd = ({ action }: Write): boolean => (action as ActionOf<'set'>).action === 'add';
    const problem = judgeObservedRemove(
      { adds: mine.filter(isAdd), removes: mine.filter((write) => !isAdd(write)), wasThere: initial.has(element) },
      { isThere: shown.has(element), isolations: history.isolations },
    );
    return problem === null ? [] : [`${element} ${problem}`];
  });
}

/** Checks an enable-wins flag, which behaves like an add-wins set of one element. */
function judgeFlag(history: KeyHistory, after: ShownOf<'flag'> | null): string[] {
  const isEnable = ({ action }: Write): boolean => (action as ActionOf<'flag'>).enabled;
  const problem = judgeObservedRemove(
    {
      adds: history.writes.filter(isEnable),
      removes: history.writes.filter((write) => !isEnable(write)),
      wasThere: (history.before as ShownOf<'flag'> | null)?.enabled ?? false,
    },
    { isThere: after?.enabled ?? false, isolations: history.isolations },
  );
  return problem === null ? [] : [`the enabled state ${problem}`];
}

/** Checks a map: each field exists like an element of a set, and holds a value that no later write of it has seen. */
function judgeMap({ before, writes, isolations }: KeyHistory, after: ShownOf<'map'> | null): string[] {
  const initial = (before as ShownOf<'map'> | null)?.fields ?? new Map<string, string>();
  const shown = after?.fields ?? new Map<string, string>();
  const actionOf = ({ action }: Write): ActionOf<'map'> => action as ActionOf<'map'>;
  const names = new Set([...initial.keys(), ...shown.keys(), ...writes.flatMap((write) => actionOf(write).names)]);
  return [...names].flatMap((name) => {
    const mine = writes.filter((write) => actionOf(write).names.includes(name));
    const writing = (value: string | null): Write[] => mine.filter((write) => actionOf(write).value === value);
    const value = shown.get(name);
    if (value === undefined) {
      const adds = mine.filter((write) => actionOf(write).value !== null);
      const history = { adds, removes: writing(null), wasThere: initial.has(name) };
      const problem = judgeObservedRemove(history, { isThere: false, isolations });
      return problem === null ? [] : [`the field ${name} ${problem}`];
    }
    const history = { adds: writing(value), removes: mine, wasThere: initial.get(name) === value };
    const isPossible = judgeObservedRemove(history, { isThere: true, isolations }) === null;
    return isPossible ? [] : [`the field ${name} holds ${value}, which was replaced or never written`];
  });
}

function judgeObservedRemove(
  {
    adds,
    removes,
    wasThere,
  }: { readonly adds: readonly Write[]; readonly removes: readonly Write[]; readonly wasThere: boolean },
  { isThere, isolations }: { readonly isThere: boolean; readonly isolations: readonly Isolation[] },
): string | null {
  if (isThere) {
    const removed = removes.some(({ isApplied }) => isApplied);
    const canBeOld = wasThere && !removed;
    const canBeNew = adds.some((add) => !removes.some((remove) => remove.isApplied && certainlySaw(remove, add)));
    return canBeOld || canBeNew ? null : 'is present, but every addition of it was observed by a removal';
  }
  if (wasThere && removes.length === 0) return 'is missing, but was not removed';
  const survivor = adds.find((add) => add.isApplied && !removes.some((remove) => mayHaveSeen(remove, add, isolations)));
  return survivor === undefined
    ? null
    : `is missing, but no removal can have observed the addition by session ${survivor.session}`;
}

/** Checks a multi-value register: a write replaces exactly the values that its caller had read. */
function judgeMulti({ before, writes }: KeyHistory, after: ShownOf<'multi'> | null): string[] {
  const initial = (before as ShownOf<'multi'> | null)?.values ?? new Set<string>();
  const shown = after?.values ?? new Set<string>();
  const actionOf = ({ action }: Write): ActionOf<'multi'> => action as ActionOf<'multi'>;
  const applied = writes.filter(({ isApplied }) => isApplied);
  const replaced = new Set(applied.flatMap((write) => actionOf(write).replaces));
  const mayBeReplaced = new Set(writes.flatMap((write) => actionOf(write).replaces));
  const mayBe = new Set([...initial, ...writes.map((write) => actionOf(write).value)]);
  const must = [...initial, ...applied.map((write) => actionOf(write).value)].filter(
    (value) => !mayBeReplaced.has(value),
  );
  return [
    ...[...shown].filter((value) => !mayBe.has(value)).map((value) => `the key holds ${value}, which no client wrote`),
    ...[...shown].filter((value) => replaced.has(value)).map((value) => `the key holds ${value}, which was replaced`),
    ...must.filter((value) => !shown.has(value)).map((value) => `${value} is missing, although no write replaced it`),
  ];
}

/** Checks a document: it contains every edit exactly once. */
function judgeDocument({ before, writes }: KeyHistory, after: ShownOf<'document'> | null): string[] {
  const initial = before as ShownOf<'document'> | null;
  const problems: string[] = [];
  const names = (action: ActionOf<'document'>['action'], only: readonly Write[] = writes): string[] =>
    only.flatMap((write) => {
      const edit = write.action as ActionOf<'document'>;
      return edit.action === action ? [edit.name] : [];
    });
  const applied = writes.filter(({ isApplied }) => isApplied);
  const fields = after?.fields ?? new Set<string>();
  const taken = new Set(names('take', applied));
  const mayBeTaken = new Set(names('take'));
  const mayBe = new Set([...(initial?.fields ?? []), ...names('put')]);
  for (const name of fields) {
    if (!mayBe.has(name)) problems.push(`the document has the field ${name}, which no client added`);
    if (taken.has(name)) problems.push(`the document has the field ${name}, which was removed`);
  }
  for (const name of [...(initial?.fields ?? []), ...names('put', applied)]) {
    if (!mayBeTaken.has(name) && !fields.has(name))
      problems.push(`the field ${name} is missing, although no operation removed it`);
  }
  const tokens = after?.tokens ?? [];
  const mayBeIn = new Set([...(initial?.tokens ?? []), ...names('insert')]);
  const found = new Set(tokens);
  if (found.size < tokens.length) problems.push(`its text has a token twice: ${tokens.join(' ')}`);
  for (const token of found) if (!mayBeIn.has(token)) problems.push(`its text has ${token}, which no client inserted`);
  for (const token of [...(initial?.tokens ?? []), ...names('insert', applied)]) {
    if (!found.has(token)) problems.push(`its text has lost ${token}`);
  }
  return problems;
}
