import type { DocumentConflict, DocumentHistory } from '@skerry/client';
import { documentPathText } from '@skerry/crdt';
import type { JSX } from 'preact';
import { numberText } from '../../model/text.ts';
import { contentOf } from '../../model/value.ts';
import { useAsked } from '../../parts/asked.ts';
import { ContentOf } from '../../parts/content.tsx';
import type { OpenKey } from './open-key.ts';

/** The view has just read the key, so the node's own state is recent enough, and needs no quorum. */
const local = { consistent: false, blocking: false, timeoutMs: 5_000 } as const;

/** Shows a document's content, how full its history is, and the values that lost concurrent assignments. */
export function DocumentValue({ read, ...open }: OpenKey & { readonly read: () => Promise<unknown> }): JSX.Element {
  const asked = useAsked(read, contentKeyOf(open));
  if (asked.state === 'waiting') return <p class="hint">Loading the document…</p>;
  if (asked.state === 'failed') return <p role="alert">The document cannot be read: {asked.why}.</p>;
  return (
    <>
      <Json value={asked.value} />
      <History {...open} />
      <p class="hint">To edit the document, use a client, or run: skerry doc edit</p>
    </>
  );
}

/** A merge can add operations without changing the version. */
function contentKeyOf({ entry }: OpenKey): readonly unknown[] {
  return [entry?.version, entry?.view?.type === 'document' && entry.view.operations];
}

function History(open: OpenKey): JSX.Element | null {
  const { name, region, databases } = open;
  const asked = useAsked(async () => {
    const document = (await databases.ofRegion(region)).document(name);
    return { history: (await document.get(local)).history, conflicts: (await document.conflicts(local)).value ?? [] };
  }, [name, region, ...contentKeyOf(open)]);
  if (asked.state === 'waiting') return null;
  if (asked.state === 'failed') return <p role="alert">The history cannot be read: {asked.why}.</p>;
  const { history, conflicts } = asked.value;
  return (
    <>
      {history !== undefined && <Fullness {...history} />}
      {conflicts.length > 0 && <Conflicts conflicts={conflicts} />}
    </>
  );
}

function Fullness({ percent, operations, operationsMax, bytes, bytesMax }: DocumentHistory): JSX.Element {
  return (
    <p class="hint">
      The history is {percent}% full: {numberText(operations)} of {numberText(operationsMax)} operations, and{' '}
      {numberText(bytes)} of {numberText(bytesMax)} bytes.
      {percent >= 80 && ' A full document is read-only. To start a new history, run: skerry doc copy'}
    </p>
  );
}

function Conflicts({ conflicts }: { readonly conflicts: readonly DocumentConflict[] }): JSX.Element {
  return (
    <>
      <p>These values lost concurrent assignments. They remain until their field is assigned again.</p>
      <Json value={Object.fromEntries(conflicts.map(({ path, lost }) => [documentPathText(path, Infinity), lost]))} />
    </>
  );
}

function Json({ value }: { readonly value: unknown }): JSX.Element {
  const text = JSON.stringify(value, (_, one: unknown) => (typeof one === 'bigint' ? Number(one) : one), 2);
  return <ContentOf content={contentOf(new TextEncoder().encode(text))} />;
}
