import type { Client, Entry } from '@skerry/client';
import type { Cluster } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useContext, useEffect, useRef, useState } from 'preact/hooks';
import type { Databases } from '../../io/databases.ts';
import { readKey } from '../../io/keys.ts';
import { isSecretKey } from '../../io/validation.ts';
import { typeNameOf, viewOf } from '../../model/views.ts';
import { latestOf, useAsked } from '../../parts/asked.ts';
import { Deadline } from '../../parts/deadline.tsx';
import { may, RightsContext, useMay } from '../../parts/rights.ts';
import { RuleNotices } from '../../parts/rules.tsx';
import { Shown } from '../../parts/shown.tsx';
import { ChangeList } from '../history/list.tsx';
import { Delete } from './delete.tsx';
import { DiscardedWrites } from './discarded.tsx';
import { ExpiryEditor } from './expiry.tsx';
import type { OpenKey } from './open-key.ts';
import { Value } from './value.tsx';
import { Whereabouts } from './whereabouts.tsx';

export interface KeyProps {
  readonly name: string;
  readonly region: string;
  readonly cluster: Cluster;
  readonly databases: Databases;
  /** Called when the key has appeared, or does not exist. */
  readonly onListingOutdated: () => void;
}

const everyMs = 2_000;

/** Shows one key: its value, its history, its value in each region and node, and its discarded writes. */
export function KeyView(props: KeyProps): JSX.Element {
  const rights = useContext(RightsContext);
  if (rights === 'waiting') return <p class="hint">Reading…</p>;
  // A listing omits a forbidden key, which would therefore look like a missing one.
  if (may(rights, 'read', props.name)) return <ReadableKey {...props} />;
  return (
    <section class="card" aria-labelledby="key-name">
      <h2 id="key-name" class="name">
        <Shown text={props.name} />
      </h2>
      <p role="alert">Your token may not read this key.</p>
    </section>
  );
}

function ReadableKey({ name, region, cluster, databases, onListingOutdated }: KeyProps): JSX.Element {
  const [reads, setReads] = useState(0);
  const refresh = (): void => setReads((count) => count + 1);
  const asked = useAsked(
    async () => {
      const db = await databases.ofRegion(region);
      const [read, isSecret] = await Promise.all([readCommittedOrLocal(db, name), isSecretKey(db, name)]);
      return { ...read, isSecret };
    },
    [name, region],
    { everyMs, again: reads },
  );
  const read = latestOf(asked);
  const exists = read && read.entry !== null;
  const isListed = useRef(true);
  useEffect(() => {
    if (exists === undefined || exists === isListed.current) return;
    isListed.current = exists;
    onListingOutdated();
  }, [exists]);
  return (
    <div class="key">
      <section class="card" aria-labelledby="key-name">
        <h2 id="key-name" class="name">
          <Shown text={name} />
        </h2>
        <RuleNotices database={() => databases.ofRegion(region)} name={name} isPrefix={false} />
        {asked.state === 'waiting' && <p class="hint">Reading…</p>}
        {asked.state === 'failed' && (
          <p class="between" role="alert">
            The key cannot be read: {asked.why}. {read !== undefined && 'The value below may be outdated.'}
          </p>
        )}
        {asked.state === 'here' && !asked.value.isCommitted && (
          <p class="between" role="status">
            {region} has no quorum. This is the local view of one node, and edits need a quorum.
          </p>
        )}
        {read !== undefined && <Content {...{ name, region, databases, refresh, ...read }} />}
      </section>
      <section class="card" aria-labelledby="key-history">
        <h2 id="key-history">History</h2>
        <ChangeList
          name={name}
          isPrefix={false}
          pageChanges={5}
          region={region}
          databases={databases}
          onWritten={refresh}
        />
      </section>
      <Whereabouts name={name} region={region} cluster={cluster} databases={databases} />
      <DiscardedWrites name={name} region={region} databases={databases} />
    </div>
  );
}

function Content(open: OpenKey): JSX.Element {
  const { name, entry } = open;
  const mayChange = useMay('change', name);
  return (
    <>
      <Facts entry={entry} />
      <Value {...open} />
      {!mayChange && <p class="hint">Your token may not change this key.</p>}
      {mayChange && entry !== null && entry.view?.type !== 'boundedCounter' && <ExpiryEditor {...open} />}
      {mayChange && entry !== null && <Delete {...open} />}
    </>
  );
}

async function readCommittedOrLocal(
  db: Client,
  key: string,
): Promise<{ readonly entry: Entry<Uint8Array> | null; readonly isCommitted: boolean }> {
  try {
    return { entry: await readKey(db, key, true), isCommitted: true };
  } catch {
    return { entry: await readKey(db, key, false), isCommitted: false };
  }
}

function Facts({ entry }: { readonly entry: Entry<Uint8Array> | null }): JSX.Element {
  const view = viewOf(entry);
  if (entry === null || view === null) return <p>The key does not exist.</p>;
  return (
    <dl class="facts">
      <dt>Type</dt>
      <dd>{typeNameOf(view)}</dd>
      <dt>Version</dt>
      <dd>
        <code>{entry.version}</code>
      </dd>
      {entry.expiresAtMs !== undefined && (
        <>
          <dt>Expires</dt>
          <dd>
            <Deadline atMs={entry.expiresAtMs} />
          </dd>
        </>
      )}
    </dl>
  );
}
