import { nodeId, randomChance, randomInt, randomPick, utf8Encode, type NodeId } from '@skerry/base';
import { checkSum } from '@skerry/checkers';
import type { Answer, TxnOperation } from '@skerry/replica';
import { ask } from './retrying-read.ts';
import { textOf, type Caller } from './caller.ts';
import type { Entry } from './journal.ts';
import type { CallEnd } from './write-call.ts';

const openingBalance = 100;

/**
 * Runs one step of the bank test: a transfer between two accounts, or a read of all accounts, each in one transaction.
 * The sum of the balances stays constant if transactions are atomic. Each account is also checked as an individual key.
 */
export function useBank(client: Caller): void {
  const { world } = client.load;
  const accounts = Array.from({ length: world.plan.accounts ?? 0 }, (_, i) => `account${i}`);
  if (randomChance(client.random, 0.3)) return look(client, randomPick(client.random, accounts), null);
  // Only the first region makes transfers. Transfers in two regions could be concurrent, and one would lose the merge.
  if (world.index > 0 || randomChance(client.random, 0.4))
    return read(client, accounts, (values) => audit(client, values));
  const from = randomPick(client.random, accounts);
  const to = randomPick(
    client.random,
    accounts.filter((account) => account !== from),
  );
  read(client, [from, to], (values) => transfer(client, [from, to], values));
}

/**
 * Reads one account without a transaction. A transfer must be visible once it is acknowledged, including in the local
 * view of the node that acknowledged it (`at`).
 */
function look(client: Caller, key: string, at: NodeId | null): void {
  const { journal, world } = client.load;
  const consistent = at === null;
  const entry = journal.invoke(client.name, { op: 'get', key }, { consistent, region: world.index });
  client.begin();
  ask({
    world,
    random: client.random,
    pickNode: at === null ? client.pickNode : () => at,
    request: { operation: { kind: 'get', key, consistent }, ...client.patience(key, client.drawTimeoutMs()) },
    onAnswer: (answer, label) => {
      if (answer.kind === 'key' && !answer.timeout) {
        entry.label = label;
        journal.ok(entry, {
          outcome: 'read',
          value: textOf(answer.value),
          version: answer.version ?? undefined,
          behind: answer.behind,
        });
      }
      client.finish();
      return true;
    },
  });
}

function read(
  client: Caller,
  keys: readonly string[],
  onRead: (values: readonly (string | null)[], end: CallEnd) => void,
): void {
  const { journal, world } = client.load;
  const entries = keys.map((key) =>
    journal.invoke(client.name, { op: 'get', key }, { consistent: true, region: world.index, listed: true }),
  );
  const then = keys.map((key): TxnOperation => ({ kind: 'get', key }));
  client.write(keys[0] as string, { kind: 'txn', compares: [], then, otherwise: [] }, (end) => {
    const results = resultsOf(end);
    if (results === null) return;
    const values = results.map(({ value }) => textOf(value));
    for (const [i, entry] of entries.entries()) {
      noteWay(entry, end);
      journal.ok(entry, {
        outcome: 'read',
        value: values[i] ?? null,
        version: results[i]?.version ?? undefined,
      });
    }
    onRead(values, end);
  });
}

function audit(client: Caller, values: readonly (string | null)[]): void {
  const { region, inParts, sometimes, index } = client.load.world;
  if (inParts.has(region)) return;
  if (index > 0 && values.some((value) => value !== null)) sometimes.saw('money seen from another region');
  const reads = [{ process: client.name, balances: values.map(balanceIn) }];
  for (const { invariant, message } of checkSum(values.length * openingBalance, reads))
    client.load.onAnomaly(invariant, message);
}

function transfer(client: Caller, keys: readonly [string, string], values: readonly (string | null)[]): void {
  const { journal, world } = client.load;
  const [from = null, to = null] = values;
  const amount = randomInt(client.random, 1, 30);
  const after = [balanceIn(from) - amount, balanceIn(to) + amount].map((balance) => `${balance}/${client.newValue()}`);
  const entries = keys.map((key, i) =>
    journal.invoke(
      client.name,
      { op: 'set', key, value: after[i] as string },
      { consistent: true, region: world.index },
    ),
  );
  const compares = keys.map((key, i) => {
    const value = values[i] ?? null;
    return { kind: 'value' as const, key, equals: value === null ? null : utf8Encode(value) };
  });
  const then = keys.map((key, i) => ({ kind: 'set' as const, key, value: utf8Encode(after[i] as string) }));
  client.write(keys[0], { kind: 'txn', compares, then, otherwise: [] }, (end) => {
    const results = resultsOf(end);
    if (end.kind === 'noEffect') world.sometimes.saw('money transfer abandoned');
    for (const [i, entry] of entries.entries()) {
      // A transaction whose comparison failed is recorded as having had no effect.
      if (end.kind === 'noEffect' || results?.length === 0) journal.fail(entry);
      if (results === null || results.length === 0) continue;
      noteWay(entry, end);
      journal.ok(entry, { outcome: 'applied', version: results[i]?.version ?? undefined });
    }
    if (end.kind !== 'answer' || results === null || results.length === 0) return;
    world.sometimes.saw('money moved between partitions');
    if (randomChance(client.random, 0.3)) look(client, keys[1], nodeId(end.label.replace(/#.*/, '')));
  });
}

function resultsOf(end: CallEnd): Extract<Answer, { readonly kind: 'txn' }>['results'] | null {
  return end.kind === 'answer' && end.answer.kind === 'txn' ? end.answer.results : null;
}

function noteWay(entry: Entry, end: CallEnd): void {
  if (end.kind !== 'answer') return;
  entry.label = end.label;
  entry.retried = end.retried;
}

function balanceIn(value: string | null): number {
  return value === null ? openingBalance : Number.parseInt(value, 10);
}
