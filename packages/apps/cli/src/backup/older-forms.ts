import type { Role } from '../access/access-api.ts';
import type { BackupAccess } from './read.ts';

/** An access record without the parts that an older cluster lacks. It grants nothing that the whole record does not. */
export interface OlderForm {
  /** Null if nothing remains. */
  readonly record: object | null;
  /** The parts that it lacks, such as `the action "schema"`. */
  readonly omitted: readonly string[];
  /** The cluster version that has all of those parts. */
  readonly needs: string;
}

/** What each cluster version added to the access records, newest first. The fields of an issuer concern only the login. */
const additions = [
  { version: '0.6', actions: ['bypass'], issuerFields: [] },
  { version: '0.5', actions: ['schema'], issuerFields: ['clientSecret', 'promptConsent'] },
  { version: '0.4', actions: ['report'], issuerFields: [] },
] as const;

/** The forms to try, in order, if a cluster refuses the whole record. */
export function olderFormsOf({ kind, record }: BackupAccess): OlderForm[] {
  const forms: OlderForm[] = [];
  for (const { version, actions, issuerFields } of additions) {
    const { record: newer, omitted, needs } = forms.at(-1) ?? { record, omitted: [], needs: version };
    if (newer === null || (kind !== 'role' && kind !== 'issuer')) break;
    const older = kind === 'role' ? withoutActions(newer as Role, actions) : withoutFields(newer, issuerFields);
    if (older.omitted.length > 0) forms.push({ record: older.record, omitted: [...omitted, ...older.omitted], needs });
  }
  return forms;
}

function withoutActions(role: Role, actions: readonly string[]): Omit<OlderForm, 'needs'> {
  const rules = role.rules
    .map((rule) => ({ ...rule, allow: rule.allow.filter((action) => !actions.includes(action)) }))
    .filter(({ allow }) => allow.length > 0);
  const omitted = actions.flatMap((action) => {
    const prefixes = role.rules.flatMap(({ prefix, allow }) => (allow.includes(action) ? JSON.stringify(prefix) : []));
    return prefixes.length === 0 ? [] : `the action "${action}" on ${prefixes.join(', ')}`;
  });
  return { record: rules.length === 0 ? null : { ...role, rules }, omitted };
}

function withoutFields(record: object, names: readonly string[]): Omit<OlderForm, 'needs'> {
  return {
    record: Object.fromEntries(Object.entries(record).filter(([name]) => !names.includes(name))),
    omitted: names.flatMap((name) => (name in record ? `the setting ${name}` : [])),
  };
}
