import type { Client } from '@skerry/client';
import { bindConfig, type Config, type StandardSchema } from '@skerry/config';
import { hungMs } from './deployment.ts';

export type Binding = Config<Readonly<Record<string, string>>>;

const schema: StandardSchema<Binding['value']> = {
  '~standard': { version: 1, vendor: 'faults', validate: (value) => ({ value: value as Binding['value'] }) },
};

/** Binds the keys under `prefix` as text, as an always healthy instance of its rollouts. */
export function bindInstance(db: Client, prefix: string, instance: string): Promise<Binding> {
  const rollout = { prefix, instance, health: () => true };
  return bindConfig(db, { prefix, schema, format: 'text', startTimeoutMs: hungMs, rollout });
}
