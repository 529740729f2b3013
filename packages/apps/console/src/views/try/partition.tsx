import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { whyOf } from '../../parts/asked.ts';
import { State, type Tone } from '../../parts/state.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { secondsText, timeText } from '../../model/text.ts';
import { DiscardedWrites } from '../keys/discarded.tsx';
import { Whereabouts } from '../keys/whereabouts.tsx';
import type { DemonstrationProps } from './props.ts';
import { isCut, isCutOff, nameOf, type Side, sidesOf, targetsOf } from './sides.ts';

const keys = { consistent: 'console/partition/consistent', local: 'console/partition/not-consistent' } as const;
type Kind = keyof typeof keys;
const callNames: Readonly<Record<Kind, string>> = { consistent: 'consistent set', local: 'quorum-less set' };

/** The demonstration limits each call, although an application can wait indefinitely. */
const timeoutMs = 2_000;

/** A call on one side of the partition, and its outcome. */
interface Call {
  readonly side: string;
  readonly kind: Kind;
  readonly value: string;
  /** Null while the call is in progress. */
  readonly end: { readonly tone: Tone; readonly text: string; readonly tookMs: number } | null;
}

/** A demonstration that partitions the cluster, writes on both sides, heals it, and shows the outcome of each write. */
export function Partition({ cluster, databases, chaos }: DemonstrationProps): JSX.Element {
  const targets = targetsOf(cluster);
  const [chosen, setChosen] = useState('');
  const wanted = targets.find((each) => nameOf(each) === chosen) ?? targets[0];
  // The partition may have been made elsewhere, or before the page was reloaded.
  const cutOff = [wanted, ...targets].find((each) => each !== undefined && isCutOff(each, cluster));
  const target = cutOff ?? wanted;
  const [calls, setCalls] = useState<readonly Call[]>([]);
  const [problem, setProblem] = useState('');
  const cut = isCut(cluster);
  const isWritten = calls.length > 0 && calls.every(({ end }) => end !== null);
  if (target === undefined)
    return (
      <p>
        This demonstration needs two regions, or a region with three nodes. To start such a cluster, run: skerry dev
      </p>
    );
  const sides = sidesOf(target, cluster, databases);

  const order = (run: () => Promise<void>): void => {
    setProblem('');
    run().catch((error: unknown) => setProblem(whyOf(error)));
  };
  const write = (): void => {
    const begun = sides.flatMap((side) =>
      (['consistent', 'local'] as const).map((kind) => ({
        side,
        kind,
        value: `${side.name} at ${timeText(Date.now())}`,
      })),
    );
    setCalls(begun.map(({ side, kind, value }) => ({ side: side.name, kind, value, end: null })));
    begun.forEach(({ side, kind, value }, i) => {
      void make({ side, kind, value }, (end) =>
        setCalls((old) => old.map((call, at) => (at === i && call.value === value ? { ...call, end } : call))),
      );
    });
  };
  const columns: Column<Call>[] = [
    { heading: 'Side', cell: ({ side }) => side },
    { heading: 'Call', cell: ({ kind }) => callNames[kind] },
    {
      heading: 'Outcome',
      cell: ({ end }) =>
        end === null ? <State tone="quiet">waiting</State> : <State tone={end.tone}>{end.text}</State>,
    },
    {
      heading: 'Duration',
      cell: ({ end }) => (end === null ? '–' : secondsText(Math.max(1, Math.round(end.tookMs)) / 1_000)),
      isNumber: true,
    },
  ];
  const [side] = sides;
  return (
    <>
      <p>
        During a network partition, each region stays available as long as a majority of its nodes can reach each other.
        A node that is isolated from that majority accepts only calls with consistent: false. When the partition heals,
        the writes are merged, and discarded writes go to the conflict ledger. Isolate a region first. Then isolate a
        single node to see which calls need a quorum.
      </p>
      <section class="card" aria-labelledby="cut">
        <h2 id="cut">Cut, write, heal</h2>
        <p class="buttons">
          <label>
            Isolate{' '}
            <select
              value={nameOf(target)}
              disabled={cut}
              onChange={({ currentTarget }) => setChosen(currentTarget.value)}
            >
              {targets.map((each) => (
                <option key={nameOf(each)}>{nameOf(each)}</option>
              ))}
            </select>
          </label>
          <button
            type="button"
            disabled={cut}
            class={cut ? '' : 'main'}
            onClick={() => {
              setCalls([]);
              order(() => (target.kind === 'region' ? chaos.cutRegion(target.name) : chaos.cutNode(target.node)));
            }}
          >
            Cut
          </button>
          <button type="button" class={cut && !isWritten ? 'main' : ''} onClick={write}>
            Write on both sides
          </button>
          <button
            type="button"
            class={cut && isWritten ? 'main' : ''}
            disabled={!cut}
            onClick={() => order(() => chaos.heal())}
          >
            Heal
          </button>
        </p>
        <p role="status">
          {sayOf({ cut, isWritten, name: cut && cutOff === undefined ? 'Part of the cluster' : nameOf(target) })}{' '}
          {problem}
        </p>
        {calls.length > 0 && (
          <Table
            caption="Writes on both sides"
            columns={columns}
            rows={calls}
            keyOf={({ side: name, kind }) => `${name} ${kind}`}
          />
        )}
      </section>
      {calls.length > 0 && side !== undefined && (
        <>
          {(['consistent', 'local'] as const).map((kind) => (
            <Whereabouts
              key={kind}
              name={keys[kind]}
              region={side.region}
              cluster={cluster}
              databases={databases}
              title={`Value by region and node: ${callNames[kind]}`}
              writes={calls.filter(({ end }) => end !== null).length}
            />
          ))}
          {(['consistent', 'local'] as const).map((kind) => (
            <DiscardedWrites
              key={kind}
              name={keys[kind]}
              region={side.region}
              databases={databases}
              title={`Discarded writes: ${callNames[kind]}`}
            />
          ))}
        </>
      )}
    </>
  );
}

/** Describes the current state and the next step. */
function sayOf({
  cut,
  isWritten,
  name,
}: {
  readonly cut: boolean;
  readonly isWritten: boolean;
  readonly name: string;
}): string {
  if (cut)
    return isWritten
      ? `${name} is isolated. Each side sees only its own writes, as the tables below show. Choose Heal to merge them.`
      : `${name} is isolated. Now write on both sides.`;
  return isWritten
    ? 'The network is fully connected. If both sides accepted a write to the same key, the later write wins everywhere, and the other appears under “Discarded writes” within seconds.'
    : `The network is fully connected. Choose Cut to isolate ${name}.`;
}

type End = NonNullable<Call['end']>;

/** Reports the call's outcome, and reports again when an undecided outcome is resolved. */
async function make(
  { side, kind, value }: { readonly side: Side; readonly kind: Kind; readonly value: string },
  tell: (end: End) => void,
): Promise<void> {
  const startedMs = performance.now();
  const end = (tone: Tone, text: string): void => tell({ tone, text, tookMs: performance.now() - startedMs });
  try {
    const db = await side.database();
    const { outcome, receipt, ticket } = await db.set(keys[kind], value, {
      consistent: kind === 'consistent',
      blocking: false,
      timeoutMs,
    });
    if (outcome === 'undecided') {
      end('soon', 'undecided until the quorum returns');
      if (ticket === undefined) return;
      const decided = await db.resolve(ticket);
      if (decided.outcome === 'applied') end('well', 'applied after the quorum returned');
      else end('wrong', 'not applied, confirmed by the quorum');
    } else if (outcome === 'notApplied') end('wrong', 'not applied: no quorum');
    else end('well', receipt === undefined ? 'applied' : 'accepted, with a receipt');
  } catch (error) {
    end('wrong', whyOf(error));
  }
}
