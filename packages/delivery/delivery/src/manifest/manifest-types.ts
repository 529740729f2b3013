import type { ValueFormat } from '@skerry/protocol';
import type { Amount, Stage } from '../rollout/records/settings.ts';
import type { Section } from './sections.ts';
import type { Template } from './templates.ts';

/* A manifest as it was written, before variables and defaults. `options.ts` describes each field. */

export interface RolloutSection extends Section {
  readonly stages?: readonly Stage[];
  /** In milliseconds, as is `deadline`. */
  readonly bake?: number;
  readonly deadline?: number;
  readonly tolerate?: Amount;
  readonly gate?: string;
  readonly hold?: boolean;
  readonly untested?: 'warn' | 'refuse';
  readonly includeUnhealthy?: boolean;
  readonly minInstances?: number;
}

export interface SchemaSection extends Section {
  readonly file?: Template;
  readonly format?: ValueFormat;
  readonly secret?: boolean;
}

/** One line of `schemas`. */
export interface SchemaRule extends Omit<SchemaSection, 'place'> {
  readonly pattern: Template;
}

/** The options of a target, whose defaults the top level gives. */
export interface SharedSection extends Section {
  readonly prune?: boolean;
  readonly exclude?: readonly Template[];
  readonly bytes?: boolean;
  readonly schemas?: readonly SchemaRule[];
  readonly unchecked?: readonly Template[];
  readonly generated?: readonly Template[];
  readonly unmanaged?: readonly Template[];
  readonly rollout?: RolloutSection | false;
}

export interface EntrySection extends SharedSection {
  readonly prefix?: Template;
  readonly from?: readonly Template[];
}

export interface Manifest extends SharedSection {
  readonly $schema?: null;
  /** An entry that is not a mapping is undefined, so that the others keep their positions. */
  readonly targets?: readonly (EntrySection | undefined)[];
}
