import { isRecord } from '@skerry/base';
import { valueFormats } from '@skerry/protocol';
import type {
  EntrySection,
  Manifest,
  RolloutSection,
  SchemaRule,
  SchemaSection,
  SharedSection,
} from './manifest-types.ts';
import * as types from './option-types.ts';
import type { JsonSchema, OptionType } from './option-types.ts';
import { section, type Options } from './sections.ts';

/* The options of a manifest. The reader and the published JSON Schema both come from these tables. */

const rolloutOptions: Options<RolloutSection> = {
  stages: {
    type: types.stages,
    about:
      'The stages, each a total of instances or a region, as in [1, 25%, region:north, 100%]. Without stages, changes are applied directly.',
  },
  bake: { type: types.duration, about: 'How long each instance must stay healthy, as in 2m. The default is 60s.' },
  deadline: {
    type: types.duration,
    about: 'How long an instance may take to become healthy. The default is the bake time plus 60s.',
  },
  tolerate: {
    type: types.amount,
    about: 'How many selected instances may disappear without a clean stop, as in 2 or 10%. The default is 0.',
  },
  gate: {
    type: types.command,
    about: 'A shell command that must exit with 0 after each stage. Variables are not substituted in it.',
  },
  hold: {
    type: types.boolean,
    about: 'Stops after the last stage, and leaves the promotion to skerry rollout promote.',
  },
  untested: {
    type: types.oneOf(['warn', 'refuse']),
    about:
      'What to do if an instance would get a changed key that none has tested, or has no health check. The default is refuse.',
  },
  includeUnhealthy: {
    type: types.boolean,
    about: 'Tests a change on unhealthy instances first. They must recover within the deadline.',
  },
  minInstances: {
    type: types.count,
    about:
      'How many instances must be registered for a change to start. The default is 1 once the prefix has had an instance. Use 0 for a service that scales to zero.',
  },
};

const rolloutSection = section<RolloutSection>(rolloutOptions, {
  expected: 'a mapping such as { stages: [1, 100%] }, or false',
  homeOf,
});

const rollout: OptionType<RolloutSection | false> = {
  schema: { anyOf: [rolloutSection.schema, { const: false }] },
  read: (place) => (place.value === false ? false : rolloutSection.read(place)),
};

const schemaOptions: Options<SchemaSection> = {
  file: { type: types.path, about: 'The JSON Schema, in JSON or YAML. Without it, only the syntax is checked.' },
  format: {
    type: types.oneOf(valueFormats),
    about:
      "How the values are parsed; dotenv checks variables as strings, and age and sops require encrypted files. The default follows the key's extension, and is otherwise json.",
  },
  secret: { type: types.boolean, about: 'Hides the values in plans, error messages and the console.' },
};

const schemaSection = section<SchemaSection>(schemaOptions, {
  expected: 'the path of a schema, or a mapping with "file", "format" or "secret"',
  homeOf,
});

const schemas: OptionType<readonly SchemaRule[]> = {
  schema: { type: 'object', additionalProperties: { anyOf: [types.path.schema, schemaSection.schema] } },
  read: (place) => {
    if (!isRecord(place.value))
      return types.refuseType(place, "a mapping from patterns to schemas, such as { '**app.yaml': schema.json }");
    return Object.keys(place.value).flatMap((text) => {
      const child = place.child(text);
      const pattern = types.readKeyPattern(text, child);
      const file = typeof child.value === 'string' ? types.path.read(child) : undefined;
      const rule = typeof child.value === 'string' ? file && { file } : schemaSection.read(child);
      return pattern === undefined || rule === undefined ? [] : [{ pattern, ...rule }];
    });
  },
};

const sharedOptions: Options<SharedSection> = {
  prune: { type: types.boolean, about: 'Deletes the keys of earlier applies whose files are gone.' },
  exclude: {
    type: types.listOf(types.ignorePattern),
    about: 'Files and directories to leave out, as patterns of .gitignore. Their keys are never pruned.',
  },
  bytes: { type: types.boolean, about: 'Allows files that are not UTF-8 text. Files named NAME.age do not need it.' },
  schemas: {
    type: schemas,
    about:
      'The schema for each pattern of keys below the prefix. "*" matches within one segment, and "**" matches anything.',
  },
  unchecked: {
    type: types.listOf(types.keyPattern),
    about:
      'Patterns of the .json, .yaml, .yml and .toml files that need not parse. Schemas still apply to them, and encrypted files are still checked.',
  },
  generated: {
    type: types.listOf(types.keyPattern),
    about:
      'Patterns of the files that are stored although they look like unencrypted secrets, such as a private key or the decrypted copy of an encrypted file.',
  },
  unmanaged: {
    type: types.listOf(types.keyPattern),
    about: 'Patterns of the keys that may exist without a file, and then do not fail skerry plan --check.',
  },
  rollout: {
    type: rollout,
    about:
      "How a change reaches the instances, or false to apply it directly. A target's fields replace those of the top level one by one.",
  },
};

const entryOptions: Options<EntrySection> = {
  prefix: {
    type: types.prefix,
    about: 'The prefix of the keys, such as prod/{service}/. It must use every variable of the last path in "from".',
    required: true,
  },
  from: {
    type: types.listOf(types.path, 1),
    about:
      'The directories with the files, relative to the manifest. A later one replaces files of the same name, and the last one binds the variables.',
    required: true,
  },
  ...sharedOptions,
};

const entrySection = section<EntrySection>(entryOptions, {
  expected: 'a list of entries with "prefix" and "from"',
  homeOf,
});

const targets: OptionType<readonly (EntrySection | undefined)[]> = {
  schema: { type: 'array', items: entrySection.schema, minItems: 1 },
  read: (place) => {
    if (!Array.isArray(place.value)) return types.refuseType(place, 'a list whose entries start with "- prefix:"');
    if (place.value.length === 0)
      return place.refuse('"targets" is an empty list; add an entry with "prefix" and "from"');
    return place.value.map((_, at) => entrySection.read(place.child(at)));
  },
};

const topOptions: Options<Manifest> = {
  $schema: { type: { schema: {}, read: () => null }, about: 'The location of this JSON Schema, for editors.' },
  ...sharedOptions,
  targets: {
    type: targets,
    about: 'The prefixes to apply, in order, each with "prefix" and "from".',
    required: true,
  },
};

export const manifestType: OptionType<Manifest> = section<Manifest>(topOptions, {
  expected: 'a mapping with "targets"',
  homeOf,
  ignored: /^x-/,
});

function homeOf(name: string): string | null {
  if (Object.hasOwn(rolloutOptions, name)) return 'under "rollout"';
  if (Object.hasOwn(schemaOptions, name)) return 'under a pattern in "schemas"';
  if (Object.hasOwn(sharedOptions, name)) return 'at the top level, or directly in an entry of "targets"';
  if (Object.hasOwn(entryOptions, name)) return 'directly in an entry of "targets"';
  return Object.hasOwn(topOptions, name) || name.startsWith('x-') ? 'at the top level' : null;
}

/** The JSON Schema for editors. It describes the form of a manifest, and knows nothing of its variables and directories. */
export function manifestJsonSchema(): JsonSchema {
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Skerry manifest',
    description: 'The targets of a repository, for skerry plan and skerry apply.',
    ...manifestType.schema,
  };
}
