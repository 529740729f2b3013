/* The forms and buttons that change a key in one step. They appear only if the caller may change the key. */
import type { BypassOptions, Client } from '@skerry/client';
import type { ComponentChildren, JSX } from 'preact';
import { withBypass } from '../../io/bypass.ts';
import { settleDraft, useDraft } from '../../io/drafts.ts';
import { patience, requireDecided, UndecidedError } from '../../io/write.ts';
import { useAction } from '../../parts/action.ts';
import { Failure } from '../../parts/failure.tsx';
import { useMay } from '../../parts/rights.ts';
import type { OpenKey } from './open-key.ts';

type Write = (options: typeof patience & BypassOptions) => Promise<{ readonly outcome?: string }>;

/** Sends a write that needs no condition, because it merges with concurrent changes. Throws if it fails. */
export async function send(write: Write): Promise<void> {
  requireDecided(await withBypass((bypass) => write({ ...patience, ...bypass })));
}

/** A write would have replaced something that the user had not seen. The message shows it, and so does `current`. */
export class ChangedError<Seen> extends Error {
  readonly current: Seen;

  constructor(message: string, current: Seen) {
    super(message);
    this.current = current;
  }
}

type Fields = Readonly<Record<string, string>>;

interface FormDraft<Seen> {
  readonly fields: Fields;
  readonly text: string;
  readonly seen: Seen;
  /** Set while the outcome of the write is unknown, so that a reload does not invite adding to a counter twice. */
  readonly isSent?: true;
}

/** The properties that connect an input to the draft. */
interface Bound {
  readonly value: string;
  readonly onInput: (event: { readonly currentTarget: { readonly value: string } }) => void;
}

interface ChangeFormProps<F extends Fields, Seen> {
  readonly open: OpenKey;
  /** Distinguishes the forms of one key. */
  readonly form: string;
  readonly initial: F;
  /** What the page shows now. `write` receives it as it was when the typing began, because later changes are easy to miss. */
  readonly seen: Seen;
  readonly write: (db: Client, fields: F, seen: Seen) => Promise<void>;
  /** The label of the button that submits. */
  readonly verb: string;
  readonly children: (bind: (name: keyof F) => Bound) => ComponentChildren;
}

/** A form that keeps its input until the write has succeeded. */
export function ChangeForm<F extends Fields, Seen>(props: ChangeFormProps<F, Seen>): JSX.Element | null {
  return useMay('change', props.open.name) ? <Form {...props} /> : null;
}

function Form<F extends Fields, Seen>(props: ChangeFormProps<F, Seen>): JSX.Element {
  const { open, form, initial, write, verb, children } = props;
  const place = { key: open.name, form };
  const [draft, setDraft] = useDraft<FormDraft<Seen>>(place);
  const { isRunning, error, run } = useAction();
  const fields = { ...initial, ...draft?.fields };
  const { seen } = draft ?? props;
  const bind = (name: keyof F): Bound => ({
    value: fields[name] ?? '',
    onInput: ({ currentTarget }) => {
      const typed = { ...fields, [name]: currentTarget.value };
      const isInitial = Object.keys(initial).every((each) => typed[each] === initial[each]);
      setDraft(isInitial ? null : { fields: typed, text: Object.values(typed).join('\n'), seen });
    },
  });
  const submit = async (): Promise<void> => {
    const sent = draft && ({ ...draft, isSent: true } as const);
    settleDraft(place, draft, sent);
    try {
      await write(await open.databases.ofRegion(open.region), fields, seen);
      settleDraft(place, sent, null);
    } catch (thrown) {
      const next = draft && thrown instanceof ChangedError ? { ...draft, seen: thrown.current as Seen } : draft;
      if (!(thrown instanceof UndecidedError)) settleDraft(place, sent, next);
      throw thrown;
    } finally {
      open.refresh();
    }
  };
  return (
    <form
      class="buttons"
      onSubmit={(event) => {
        event.preventDefault();
        run(submit);
      }}
    >
      {children(bind)}
      <button type="submit" aria-disabled={isRunning}>
        {verb}
      </button>
      <Failure error={error} />
      {draft?.isSent === true && !isRunning && error === null && (
        <p role="status" class="between">
          This change was sent, and may have been applied. Check the value before you repeat it.
        </p>
      )}
    </form>
  );
}

interface ChangeButtonProps {
  readonly open: OpenKey;
  readonly write: (db: Client) => Promise<void>;
  /** The full name of a small button in a list. */
  readonly label?: string;
  readonly children: ComponentChildren;
}

export function ChangeButton({ open, write, label, children }: ChangeButtonProps): JSX.Element | null {
  const { isRunning, error, run } = useAction();
  if (!useMay('change', open.name)) return null;
  return (
    <>
      <button
        type="button"
        class={label === undefined ? undefined : 'plain'}
        aria-label={label}
        aria-disabled={isRunning}
        onClick={() => run(() => open.databases.ofRegion(open.region).then(write).finally(open.refresh))}
      >
        {children}
      </button>
      <Failure error={error} />
    </>
  );
}
