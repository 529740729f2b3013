import type { BypassOptions, Client } from '@skerry/client';
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { withBypass } from '../../io/bypass.ts';
import { contentOf } from '../../model/value.ts';
import { whyOf } from '../../parts/asked.ts';
import { ContentOf } from '../../parts/content.tsx';
import { fieldOf } from '../../parts/field.ts';
import { Preview } from '../../parts/shown.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { numberText } from '../../model/text.ts';
import { lineOf } from '../../model/views.ts';
import type { OpenKey } from './open-key.ts';
import { outcomeTexts } from './outcome.ts';

const patience = { blocking: false, timeoutMs: 5_000 } as const;

/** The editors use only the outcome of a write's response. */
type Write = (db: Client, options: typeof patience & BypassOptions) => Promise<{ readonly outcome?: string }>;

/**
 * Returns the last error, and a function that performs a write. Changes to these types merge with concurrent changes,
 * so they need no version check.
 */
export function useChange({ databases, region, refresh }: OpenKey): readonly [string, (write: Write) => void] {
  const [problem, setProblem] = useState('');
  const change = async (write: Write): Promise<void> => {
    try {
      const db = await databases.ofRegion(region);
      const { outcome } = await withBypass((bypass) => write(db, { ...patience, ...bypass }));
      setProblem(outcome === 'notApplied' || outcome === 'undecided' ? outcomeTexts[outcome] : '');
    } catch (error) {
      setProblem(whyOf(error));
    }
    refresh();
  };
  return [problem, (write) => void change(write)];
}

interface ChangeFormProps {
  readonly problem: string;
  readonly onSubmit: (form: HTMLFormElement) => void;
  readonly children: ComponentChildren;
}

export function ChangeForm({ problem, onSubmit, children }: ChangeFormProps): JSX.Element {
  return (
    <form
      class="buttons"
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit(event.currentTarget);
      }}
    >
      {children}
      {problem !== '' && <p role="alert">{problem}</p>}
    </form>
  );
}

export function CounterEditor(props: OpenKey & { readonly total: bigint }): JSX.Element {
  const [problem, change] = useChange(props);
  const add = (form: HTMLFormElement): void => {
    const amount = Number(fieldOf(form, 'amount'));
    change((db, options) => db.counter(props.name).add(amount, options));
  };
  return (
    <>
      <p class="big">{numberText(props.total)}</p>
      <ChangeForm problem={problem} onSubmit={add}>
        <label>
          Add <input name="amount" type="number" step="1" defaultValue="1" required />
        </label>
        <button type="submit">Add</button>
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

export function BoundedCounterEditor(
  props: OpenKey & { readonly total: bigint; readonly shares: readonly Share[] },
): JSX.Element {
  const [problem, change] = useChange(props);
  const { name, region, total, shares } = props;
  const submit = (form: HTMLFormElement): void => {
    const amount = Number(fieldOf(form, 'amount'));
    const action = fieldOf(form, 'action') === 'take' ? 'take' : 'add';
    change(async (db, options) => {
      const result = await db.boundedCounter(name)[action](amount, options);
      if (result.outcome === 'refused')
        throw new Error(`Nothing was taken: the share of ${region} is less than ${numberText(amount)}.`);
      return result;
    });
  };
  return (
    <>
      <p class="big">{numberText(total)}</p>
      <Table caption="Share of each region" columns={shareColumns} rows={shares} keyOf={(share) => share.region} />
      <ChangeForm problem={problem} onSubmit={submit}>
        <select name="action" aria-label="Operation">
          <option value="add">Add to {region}</option>
          <option value="take">Take from {region}</option>
        </select>
        <input name="amount" aria-label="Amount" type="number" min="1" step="1" defaultValue="1" required />
        <button type="submit">Apply</button>
      </ChangeForm>
    </>
  );
}

export function FlagEditor(props: OpenKey & { readonly enabled: boolean }): JSX.Element {
  const [problem, change] = useChange(props);
  const { name, enabled } = props;
  return (
    <>
      <p class="big">{enabled ? 'enabled' : 'disabled'}</p>
      <ChangeForm
        problem={problem}
        onSubmit={() =>
          change((db, options) => (enabled ? db.flag(name).disable(options) : db.flag(name).enable(options)))
        }
      >
        <button type="submit">{enabled ? 'Disable' : 'Enable'}</button>
      </ChangeForm>
    </>
  );
}

/** The page renders at most this many elements, and shows only the number of the rest. */
const elementsMax = 500;

export function SetEditor(props: OpenKey & { readonly elements: readonly Uint8Array[] }): JSX.Element {
  const [problem, change] = useChange(props);
  const { name, elements } = props;
  const add = (form: HTMLFormElement): void => {
    const element = fieldOf(form, 'element');
    change((db, options) => db.setOf(name).add(element, options));
    form.reset();
  };
  return (
    <>
      {elements.length === 0 && <p>The set is empty.</p>}
      <ul class="elements">
        {elements.slice(0, elementsMax).map((element) => {
          const text = lineOf({ type: 'register', value: element });
          return (
            <li key={element.join()}>
              <Preview text={text} />{' '}
              <button
                type="button"
                class="plain"
                aria-label={`Remove ${text.slice(0, 60)}`}
                onClick={() => change((db, options) => db.setOf(name, { as: 'bytes' }).remove(element, options))}
              >
                remove
              </button>
            </li>
          );
        })}
      </ul>
      {elements.length > elementsMax && <p class="hint">And {numberText(elements.length - elementsMax)} more.</p>}
      <ChangeForm problem={problem} onSubmit={add}>
        <label>
          Element <input name="element" required autocomplete="off" spellcheck={false} />
        </label>
        <button type="submit">Add</button>
      </ChangeForm>
    </>
  );
}

interface MultiProps extends OpenKey {
  readonly values: readonly Uint8Array[];
  /** The causal context of the values shown. A write with this context replaces exactly those values. */
  readonly context: string;
}

export function MultiEditor(props: MultiProps): JSX.Element {
  const [problem, change] = useChange(props);
  const { name, values, context } = props;
  const set = (form: HTMLFormElement): void => {
    const value = fieldOf(form, 'value');
    change((db, options) => db.multi(name).set(value, { ...options, context }));
    form.reset();
  };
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
              <button
                type="button"
                onClick={() =>
                  change((db, options) => db.multi(name, { as: 'bytes' }).set(value, { ...options, context }))
                }
              >
                Keep this value
              </button>
            )}
          </div>
        ))}
      </div>
      <ChangeForm problem={problem} onSubmit={set}>
        <label>
          New value <input name="value" autocomplete="off" spellcheck={false} />
        </label>
        <button type="submit">Set</button>
      </ChangeForm>
    </>
  );
}
