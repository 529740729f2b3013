import { spellingOf, isRecord } from '@skerry/base';
import { alternatives, quoted } from '@skerry/schemas';
import type { Place } from './mistakes.ts';
import { refuseType, type JsonSchema, type OptionType } from './option-types.ts';

export interface Option<T> {
  readonly type: OptionType<T>;
  /** The option's description in the JSON Schema, which editors show. */
  readonly about: string;
  readonly required?: true;
}

/** The valid options of one mapping in the manifest. An option with a mistake is absent. */
export interface Section {
  readonly place: Place;
}

/** The table that describes each field of a section. */
export type Options<Values extends Section> = {
  readonly [Name in Exclude<keyof Values, 'place'>]: Option<Exclude<Values[Name], undefined>>;
};

interface SectionRules {
  /** Completes "must be …". */
  readonly expected: string;
  /** Says where an option of another section belongs, or returns null if no section has it. */
  readonly homeOf: (name: string) => string | null;
  /** Matches the keys that may hold anything. */
  readonly ignored?: RegExp;
}

/** The flags of `plan` and `apply` that describe one run, and so have no option in the manifest. */
const flags =
  `abort-open allow-mass-delete allow-older bypass check drift endpoint force message no-atomic no-stages offline only output
  parallel region remove retry show-secrets skip-schema timeout token token-file wait-regions yes`.split(/\s+/);

/** A mapping with a fixed set of options. */
export function section<Values extends Section>(table: Options<Values>, rules: SectionRules): OptionType<Values> {
  const options = Object.entries<Option<unknown>>(table);
  const byName = new Map(options);
  const suggested = [...byName.keys()].filter((name) => name !== '$schema');
  const required = options.filter(([, option]) => option.required).map(([name]) => name);
  const schema: JsonSchema = {
    type: 'object',
    properties: Object.fromEntries(
      options.map(([name, { type, about }]) => [name, { description: about, ...type.schema }]),
    ),
    ...(rules.ignored && { patternProperties: { [rules.ignored.source]: {} } }),
    ...(required.length > 0 && { required }),
    additionalProperties: false,
  };
  const read = (place: Place): Values | undefined => {
    if (!isRecord(place.value)) return refuseType(place, rules.expected);
    const values: Record<string, unknown> = { place };
    const meant = new Set<string | null>();
    for (const name of Object.keys(place.value)) {
      if (rules.ignored?.test(name) === true) continue;
      const option = byName.get(name);
      meant.add(option === undefined ? refuseUnknown(place.child(name), suggested, rules) : name);
      const value = option?.type.read(place.child(name));
      if (value !== undefined) values[name] = value;
    }
    for (const name of required) if (!meant.has(name)) place.refuse(`"${name}" is missing. ${byName.get(name)?.about}`);
    return values as unknown as Values;
  };
  return { schema, read };
}

/** Returns the option that was suggested instead, if any. */
function refuseUnknown(place: Place, names: readonly string[], { homeOf }: SectionRules): string | null {
  const { name } = place;
  const home = homeOf(name);
  const flag = flags.find((each) => [spellingOf(name), `no${spellingOf(name)}`].includes(spellingOf(each)));
  const suggestion = home === null ? place.suggest(name, names) : null;
  if (home !== null) place.refuse(`${quoted(name)} is not an option here; it belongs ${home}`);
  else if (/[^\S ]/.test(name)) place.refuse(`${quoted(name)} has a non-breaking or wide space; use ordinary spaces`);
  else if (/^\w+:\S/.test(name)) place.refuse(`${quoted(name)} needs a space after its colon`);
  else if (suggestion !== null && flag === undefined)
    place.refuse(`unknown option ${quoted(name)}; did you mean "${suggestion}"?`);
  else if (flag === undefined) place.refuse(`unknown option ${quoted(name)}; use ${alternatives(names)}`);
  else place.refuse(`${quoted(name)} is not an option of the manifest; pass --${flag} on the command line`);
  return suggestion;
}
