import type { Client, ValueChange } from '@skerry/client';
import type { Command } from 'commander';
import type { ReadOptions, WriteOptions } from '../../shared/cluster/call-options.ts';
import type { ViewResult } from '../../shared/cluster/results.ts';
import type { Shown } from '../../shared/output/shown.ts';
import type { CliContext, Invocation } from '../../shared/invocation/command.ts';
import type { Change, TypedValueType } from './change.ts';
import type { ExportedValue } from './records.ts';

export type ChangeOf<Type extends TypedValueType> = Extract<Change, { readonly type: Type }>;
type StoredOf<Type extends TypedValueType> = Extract<ExportedValue, { readonly type: Type }>;

/** The CLI's support for one value type. Each type has its own file, and an entry in `registry.ts`. */
export interface CliType<OneChange, OneStored> {
  command(context: CliContext): Command;
  readonly read: (client: Client, key: string, options: ReadOptions) => Promise<ViewResult>;
  /** Replaces `read` in imports and restores, if reading is costly. */
  readonly readStored?: (client: Client, key: string, options: ReadOptions) => Promise<ViewResult>;
  update(
    client: Client,
    { key, change }: { readonly key: string; readonly change: OneChange },
    options: WriteOptions,
  ): Promise<ViewResult>;
  /** Adds the cause to the message about a refused update. */
  explainRefusal?(invocation: Invocation, change: OneChange, result: ViewResult): Promise<void>;
  /** Returns the changes that turn the current value `now` (null if the key does not exist) into the exported value. */
  changesTo(stored: OneStored, now: Shown | null): readonly OneChange[];
  /** Converts one of those changes for the protocol, if its form differs there. Returns null if `now` already has it. */
  toValueChange?(change: OneChange, now: Shown | null): ValueChange | null | Promise<ValueChange | null>;
  /** Returns the changes that reinstate the loser of a merge, or a string that explains why that is impossible. */
  restore(loser: Shown): readonly OneChange[] | string;
}

export type CliTypeOf<Type extends TypedValueType> = CliType<ChangeOf<Type>, StoredOf<Type>>;

/** Callers must pass it only changes and values of its own type. */
export type AnyType = CliType<Change, ExportedValue>;

/** The context of the subcommands of one value type. */
export interface TypeContext {
  readonly cli: CliContext;
  readonly type: AnyType;
}
