import type { Client } from '@skerry/client';
import type { JSX } from 'preact';
import { contentOf } from '../../model/value.ts';
import { ContentOf } from '../../parts/content.tsx';
import { Preview } from '../../parts/shown.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { numberText } from '../../model/text.ts';
import { lineOf } from '../../model/views.ts';
import { ChangeButton, ChangeForm, send } from './change.tsx';
import type { OpenKey } from './open-key.ts';

export function CounterEditor({ total, ...open }: OpenKey & { readonly total: bigint }): JSX.Element {
  return (
    <>
      <p class="big">{numberText(total)}</p>
      <ChangeForm
        open={open}
        form="counter"
        initial={{ amount: '1' }}
        seen={null}
        write={(db, { amount }) => send((options) => db.counter(open.name).add(Number(amount), options))}
        verb="Add"
      >
        {(bind) => (
          <label>
            Add <input {...bind('amount')} type="number" step="1" required />
          </label>
        )}
      </ChangeForm>
    </>
  );
}

interface Share {
  readonly region: string;
  readonly left: bigint;
}

const shareColumns: readonly Column<Share>[] = [
  { heading: 'Region', cell: ({ region }) => region },
  { heading: 'Share', cell: ({ left }) => numberText(left), isNumber: true },
];

export function BoundedCounterEditor({
  total,
  shares,
  ...open
}: OpenKey & { readonly total: bigint; readonly shares: readonly Share[] }): JSX.Element {
  const { name, region } = open;
  const write = (db: Client, { action, amount }: Record<'action' | 'amount', string>): Promise<void> =>
    send(async (options) => {
      const result = await db.boundedCounter(name)[action === 'take' ? 'take' : 'add'](Number(amount), options);
      if (result.outcome === 'refused')
        throw new Error(`Nothing was taken: the share of ${region} is less than ${numberText(Number(amount))}.`);
      return result;
    });
  return (
    <>
      <p class="big">{numberText(total)}</p>
      <Table caption="Share of each region" columns={shareColumns} rows={shares} keyOf={(share) => share.region} />
      <ChangeForm {...{ open, write }} form="shares" initial={{ action: 'add', amount: '1' }} seen={null} verb="Apply">
        {(bind) => (
          <>
            <select {...bind('action')} aria-label="Operation">
              <option value="add">Add to {region}</option>
              <option value="take">Take from {region}</option>
            </select>
            <input {...bind('amount')} aria-label="Amount" type="number" min="1" step="1" required />
          </>
        )}
      </ChangeForm>
    </>
  );
}

export function FlagEditor({ enabled, ...open }: OpenKey & { readonly enabled: boolean }): JSX.Element {
  return (
    <>
      <p class="big">{enabled ? 'enabled' : 'disabled'}</p>
      <div class="buttons">
        <ChangeButton
          open={open}
          write={(db) => send((options) => db.flag(open.name)[enabled ? 'disable' : 'enable'](options))}
        >
          {enabled ? 'Disable' : 'Enable'}
        </ChangeButton>
      </div>
    </>
  );
}

/** The page renders at most this many elements, and shows only the number of the rest. */
const elementsMax = 500;

export function SetEditor({ elements, ...open }: OpenKey & { readonly elements: readonly Uint8Array[] }): JSX.Element {
  const { name } = open;
  return (
    <>
      {elements.length === 0 && <p>The set is empty.</p>}
      <ul class="elements">
        {elements.slice(0, elementsMax).map((element) => {
          const text = lineOf({ type: 'register', value: element });
          return (
            <li key={element.join()}>
              <Preview text={text} />{' '}
              <ChangeButton
                open={open}
                label={`Remove ${text.slice(0, 60)}`}
                write={(db) => send((options) => db.setOf(name, { as: 'bytes' }).remove(element, options))}
              >
                remove
              </ChangeButton>
            </li>
          );
        })}
      </ul>
      {elements.length > elementsMax && <p class="hint">And {numberText(elements.length - elementsMax)} more.</p>}
      <ChangeForm
        open={open}
        form="set"
        initial={{ element: '' }}
        seen={null}
        write={(db, { element }) => send((options) => db.setOf(name).add(element, options))}
        verb="Add"
      >
        {(bind) => (
          <label>
            Element <input {...bind('element')} required autocomplete="off" spellcheck={false} />
          </label>
        )}
      </ChangeForm>
    </>
  );
}

interface MultiProps extends OpenKey {
  readonly values: readonly Uint8Array[];
  /** The causal context of the values shown. A write with this context replaces exactly those values. */
  readonly context: string;
}

export function MultiEditor({ values, context, ...open }: MultiProps): JSX.Element {
  const replace = (db: Client, value: string | Uint8Array, seen: string): Promise<void> =>
    send((options) => db.multi(open.name, { as: 'bytes' }).set(value, { ...options, context: seen }));
  return (
    <>
      {values.length > 1 && (
        <p>These values were written concurrently. Keep one of them, or set a new value to replace them all.</p>
      )}
      <div class="siblings">
        {values.map((value) => (
          <div key={value.join()}>
            <ContentOf content={contentOf(value)} />
            {values.length > 1 && (
              <ChangeButton open={open} write={(db) => replace(db, value, context)}>
                Keep this value
              </ChangeButton>
            )}
          </div>
        ))}
      </div>
      <ChangeForm
        open={open}
        form="multi"
        initial={{ value: '' }}
        seen={context}
        write={(db, { value }, seen) => replace(db, value, seen)}
        verb="Set"
      >
        {(bind) => (
          <label>
            New value <input {...bind('value')} required autocomplete="off" spellcheck={false} />
          </label>
        )}
      </ChangeForm>
    </>
  );
}
