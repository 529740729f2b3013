import { equalBytes } from '@skerry/base';
import {
  changeRuleInputOf,
  encodeChangeRule,
  hasEnded,
  nameText,
  recordKey,
  schemaKeys,
  type ChangeRule,
} from '@skerry/delivery-records';
import { CliError, exitCode } from '@skerry/processes';
import { isTypedError } from '../../shared/base/typed-error.ts';
import { createTogether } from '../types/conditional-writes.ts';
import type { ApplyOptions } from '../types/apply-record.ts';
import { countOf, visible } from '../../shared/output/format.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import type { SchemaApi } from '../../delivery/shared/rules/schema-api.ts';
import type { Invocation } from '../../shared/invocation/command.ts';
import { ApiError } from '../../shared/invocation/http-api.ts';
import type { BackupRecord, BackupSchema } from './read.ts';
import { readRules } from './rules.ts';

export interface SavedDelivery {
  readonly applyRecords: readonly BackupRecord[];
  readonly schemaRecords: readonly BackupRecord[];
  readonly schemas: readonly BackupSchema[];
  readonly changeRules: readonly ChangeRule[];
}

export interface RestoredDelivery {
  readonly applyRecords: number;
  readonly schemas: number;
  /** The prefixes whose schemas, from a manifest, were restored. Absent if the backup has none. */
  readonly schemaRecords?: number;
  /** Both are absent if the backup has no protection, and no freeze that has not ended. */
  readonly protections?: number;
  readonly freezes?: number;
  /** The records, schemas and rules that the cluster lacks and did not accept. */
  readonly failed: number;
}

interface Target extends Invocation {
  readonly schemaApi: SchemaApi;
  readonly call: ApplyOptions;
}

/** Selects the records, schemas and rules that concern only keys with this prefix. It leaves out the freezes that have ended. */
export function deliveryUnder(saved: SavedDelivery, prefix: string): SavedDelivery {
  const { applyRecords, schemaRecords, schemas, changeRules } = saved;
  const lasting = changeRules.filter((rule) => !hasEnded(rule, Date.now()));
  return {
    applyRecords: applyRecords.filter((record) => record.prefix.startsWith(prefix)),
    schemaRecords: schemaRecords.filter((record) => record.prefix.startsWith(prefix)),
    schemas: schemas.filter(({ record }) => record.keys.every((pattern) => pattern.startsWith(prefix))),
    changeRules: lasting.filter(({ keys }) => keys.every((pattern) => pattern.startsWith(prefix))),
  };
}

/**
 * Writes the apply records that the cluster lacks, then the schemas, and last the protections and freezes. No mode replaces one: a newer
 * schema protects newer programs, and a newer record makes rewound values count as drift, so that the next pipeline run does not erase them.
 */
export async function restoreDelivery(saved: SavedDelivery, target: Target): Promise<RestoredDelivery> {
  const { terminal } = target;
  const restored = { applyRecords: 0, schemas: 0, failed: 0 };
  let schemaRecords = 0;
  const rules: ChangeRule[] = [];
  const spinner = new Spinner(terminal);
  const attempt = async (what: string, write: () => Promise<boolean>): Promise<number> => {
    spinner.show(`Restoring ${what}`);
    try {
      return Number(await write());
    } catch (error) {
      if (terminal.interrupted.aborted || !(error instanceof ApiError || isTypedError(error))) throw error;
      restored.failed++;
      spinner.end();
      terminal.err(`${visible(`Warning: ${what} was not restored: ${error.message}`)}\n`);
      return 0;
    }
  };
  try {
    for (const one of saved.applyRecords)
      restored.applyRecords += await attempt(`the apply record of ${JSON.stringify(one.prefix)}`, () =>
        addRecord(one, target),
      );
    for (const one of saved.schemas)
      restored.schemas += await attempt(`the schema ${one.name}`, () => addSchema(one, target));
    for (const one of saved.schemaRecords)
      schemaRecords += await attempt(`the schema record of ${JSON.stringify(one.prefix)}`, () =>
        addRecord(one, target),
      );
    for (const one of saved.changeRules)
      if ((await attempt(nameText(one), () => addRule(one, target))) > 0) rules.push(one);
  } finally {
    spinner.end();
  }
  if (restored.failed > 0)
    terminal.err(
      'The keys are restored. To add the rest once the cluster accepts it, restore again with --mode merge\n',
    );
  return {
    ...restored,
    ...(saved.schemaRecords.length > 0 && { schemaRecords }),
    ...(saved.changeRules.length > 0 && ruleCounts(rules)),
  };
}

/** Returns false if the prefix already has a record. */
async function addRecord(
  { kind, prefix, value }: BackupRecord,
  { db, checkOrigin, call, terminal }: Target,
): Promise<boolean> {
  const key = kind === 'applyRecord' ? recordKey('apply', prefix) : schemaKeys(prefix).current;
  // Reading first needs no right to write.
  const { value: present } = checkOrigin(await db.get(key, { ...call, as: 'bytes' }));
  if (present !== null && kind === 'schemaRecord' && !equalBytes(present, value))
    terminal.err(`Warning: the schemas of ${visible(JSON.stringify(prefix))} differ from the backup, and were kept\n`);
  if (present !== null) return false;
  const { valid, timeout } = await createTogether({ db, checkOrigin }, [{ key, value }], call);
  if (timeout) throw timedOut();
  return valid;
}

/** Returns false if a rule of this kind and name already exists. */
async function addRule(rule: ChangeRule, { db, checkOrigin, call, terminal }: Target): Promise<boolean> {
  const present = (await readRules(db, call)).find(({ kind, name }) => kind === rule.kind && name === rule.name);
  const { consistent: _, ...options } = call;
  if (present === undefined && !checkOrigin(await db.setChangeRule(changeRuleInputOf(rule), options)).valid)
    throw timedOut();
  if (present !== undefined && !equalBytes(encodeChangeRule(present), encodeChangeRule(rule)))
    terminal.err(`Warning: ${nameText(rule)} differs from the backup, and was kept\n`);
  return present === undefined;
}

function timedOut(): CliError {
  return new CliError('timeout: the restore is incomplete. To resume, restore with --mode merge', exitCode.timeout);
}

export function ruleCounts(rules: readonly ChangeRule[]): { readonly protections: number; readonly freezes: number } {
  const freezes = rules.filter(({ kind }) => kind === 'freeze').length;
  return { protections: rules.length - freezes, freezes };
}

/** Returns false if a schema with this name already exists. */
async function addSchema({ name, record }: BackupSchema, { schemaApi, terminal }: Target): Promise<boolean> {
  const present = await schemaApi.find(name);
  if (present === null) await schemaApi.set(name, record, { allowExisting: true });
  else if (contentOf(present) !== contentOf(record))
    terminal.err(`Warning: the schema ${name} differs from the backup, and was kept\n`);
  return present === null;
}

function contentOf({ keys, format, schema, secret }: BackupSchema['record']): string {
  return JSON.stringify([keys, format, schema, secret]);
}

/** False if the cluster has no schema that the token can see. */
export async function hasSchemas(schemaApi: SchemaApi): Promise<boolean> {
  try {
    return (await schemaApi.list()).length > 0;
  } catch (error) {
    // The HTTP API may be closed to this client. Validating needs only the connection.
    if (error instanceof CliError) return true;
    throw error;
  }
}

/** Formats the nonzero counts, such as `2 schemas`. */
export function deliveryTexts({
  schemas,
  schemaRecords = 0,
  applyRecords,
  protections = 0,
  freezes = 0,
}: Omit<RestoredDelivery, 'failed'>): string[] {
  return [
    ...(schemas === 0 ? [] : [countOf(schemas, 'schema')]),
    ...(schemaRecords === 0 ? [] : [countOf(schemaRecords, 'schema record')]),
    ...(applyRecords === 0 ? [] : [countOf(applyRecords, 'apply record')]),
    ...(protections === 0 ? [] : [countOf(protections, 'protection')]),
    ...(freezes === 0 ? [] : [countOf(freezes, 'freeze')]),
  ];
}
