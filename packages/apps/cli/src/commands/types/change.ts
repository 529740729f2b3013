import type { TextEdits } from '@skerry/client';
import type { JsonFields, ValueType, valueTypes } from '@skerry/protocol';

export type TypedValueType = Exclude<ValueType, 'register'>;

/** The TypeScript type of each kind of argument of a change. */
interface Arguments {
  readonly bytes: Uint8Array;
  readonly integer: bigint;
  readonly amount: bigint;
  readonly contextOrNull: string | null;
  readonly jsonObject: JsonFields;
  readonly names: readonly string[];
}
type ChangesOf<Type extends Exclude<TypedValueType, 'document'>> = (typeof valueTypes)[Type]['changes'];

/** A change to a value that is not a register. */
export type Change =
  | {
      [Type in Exclude<TypedValueType, 'document'>]: {
        [Action in keyof ChangesOf<Type>]: { readonly type: Type } & (Action extends ''
          ? unknown
          : { readonly action: Action }) & {
            readonly [Name in keyof ChangesOf<Type>[Action]]: Arguments[ChangesOf<Type>[Action][Name] &
              keyof Arguments];
          };
      }[keyof ChangesOf<Type>];
    }[Exclude<TypedValueType, 'document'>]
  | { readonly type: 'document'; readonly edit: DocumentEdit }
  | {
      readonly type: 'document';
      readonly content: Readonly<Record<string, unknown>>;
      readonly base?: object;
    }
  /** Automerge changes that were made elsewhere. `operations` counts them, if they are a whole document. */
  | { readonly type: 'document'; readonly changes: Uint8Array; readonly operations?: number };

/** Changes the draft in place. */
export type DocumentEdit = (draft: Record<string, unknown>, text: TextEdits) => void;
