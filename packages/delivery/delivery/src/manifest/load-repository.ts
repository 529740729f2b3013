import { nearest } from '@skerry/base';
import { patternWarnings } from '@skerry/delivery-records';
import { alternatives, printable, quoted } from '@skerry/schemas';
import { DeliveryError } from '../errors.ts';
import { nodeFs, nodePath } from '../node-modules.ts';
import { valueBytesMaxDefault } from '../read-directory.ts';
import type { Repository, RepositoryOptions, Target } from '../repository/repository-types.ts';
import { findIgnoredIn } from '../worktree/generated.ts';
import { existingPrefixes, expand, type Outline } from './expand.ts';
import { readManifestFile } from './manifest-file.ts';
import { Mistakes } from './mistakes.ts';
import { manifestType } from './options.ts';
import { Exclusions, matchesAny, matchesAnyPattern, selectorOf } from './patterns.ts';
import { requireStages, rolloutOf, statedInstancesOf } from './rollout-choices.ts';
import { FileReader } from './target-files.ts';
import { SchemaReader } from './target-schemas.ts';
import { matcherOf } from './templates.ts';
import { parseDocument } from './yaml-document.ts';
import { coverOf, Inspection, type Findings, type Reading } from '../worktree/inspection.ts';
import type { WorkTree } from '../worktree/work-tree.ts';
import { withoutPlaintext } from './target-secrets.ts';

/** A target as the disk has it. */
interface LoadedTarget {
  readonly target: Target;
  readonly reading: Reading;
  readonly requiresEncryption: (path: string) => boolean;
}

/** Implements `readRepository`. Each step continues after a mistake with the parts of the manifest that are intact. */
export async function loadRepository(file: string, options: RepositoryOptions): Promise<Repository> {
  const { only = [], valueBytesMax = valueBytesMaxDefault, onProgress } = options;
  const source = readManifestFile(file);
  const mistakes = new Mistakes(file);
  const document = parseDocument(source.bytes, mistakes);
  const manifest = document && manifestType.read(document);
  if (!manifest) throw mistakes.toError();
  if (options.forRemoval === true) {
    const existing = new Set(existingPrefixes(manifest, source.checkout));
    if (!mistakes.isEmpty) throw mistakes.toError();
    const hasTarget = (prefix: string): boolean => existing.has(prefix);
    return { file: nodePath().resolve(file), targets: [], unusedPatterns: [], hasTarget, isAbandoned: () => false };
  }
  requireStages(manifest);
  const { outlines, generators } = expand(manifest, source.checkout);
  const selectors = only.map(selectorOf);
  const isSelected = (prefix: string): boolean => only.length === 0 || selectors.some((selects) => selects(prefix));
  const exclusions = new Exclusions(options.exclude ?? [], mistakes);
  const fileReader = new FileReader(source, { valueBytesMax, onProgress });
  const schemaReader = new SchemaReader(source.checkout, valueBytesMax);
  const known = new Set(generators.flatMap(({ names }) => names));
  const isGeneratedByFlag = matchesAnyPattern(options.generated ?? []);
  const manifestFile = { name: nodePath().basename(file), path: source.realPath, bytes: source.bytes };
  const loaded: LoadedTarget[] = [];
  // A pattern of `only` selects everything below it, with or without a final slash.
  const onlyPatterns = only.map((pattern) => pattern.replace(/\/$/, ''));
  const warnings = new Set(patternWarnings(onlyPatterns, []));
  for (const outline of outlines) {
    const { prefix, entry, variables, position } = outline;
    const flags = isSelected(prefix) ? (options.rollout ?? {}) : {};
    const rollout = rolloutOf(entry, { manifest, flags, mistakes });
    if (!isSelected(prefix)) continue;
    const { exclude = [], schemas = [], unchecked = [], unmanaged = [], bytes, prune } = { ...manifest, ...entry };
    const isExcluded = await exclusions.of(exclude, variables);
    const { reading, ...files } = fileReader.read(outline, { isExcluded, bytes: options.bytes ?? bytes ?? false });
    const paths = [...files.sources.keys()];
    const { requiresEncryption, ...checks } = schemaReader.read(outline, { schemas, unchecked, known, paths });
    const target: Target = {
      prefix,
      entry: position,
      variables,
      prune: options.prune ?? prune ?? false,
      rollout,
      statedInstances: statedInstancesOf(entry, manifest),
      isUnmanaged: matchesAny(unmanaged, variables),
      ...files,
      ...checks,
    };
    const isGenerated = matchesAny(entry.generated ?? manifest.generated ?? [], variables);
    const written = [
      schemas.map(({ pattern }) => pattern),
      unchecked,
      unmanaged,
      entry.generated ?? manifest.generated,
    ];
    for (const patterns of [...written.map((list) => list?.map(({ text }) => text)), options.generated])
      for (const warning of patternWarnings(patterns ?? [], paths)) warnings.add(warning);
    const isDeclared = (path: string): boolean => isGenerated(path) || isGeneratedByFlag(path);
    const others = [manifestFile, ...schemaReader.filesOf(target.schemas)];
    loaded.push({ target: { ...target, isDeclared }, requiresEncryption, reading: { ...reading, others, isDeclared } });
  }
  if (!mistakes.isEmpty) throw mistakes.toError();
  requireSelection(only, outlines);
  const { tree } = source.checkout;
  const targets = inspectTargets(tree, loaded);
  const prefixes = new Set(outlines.map(({ prefix }) => prefix));
  const generated = generators.map(matcherOf);
  return {
    file: nodePath().resolve(file),
    targets,
    ...(tree.problem !== null && { gitProblem: tree.problem }),
    findIgnored: findIgnoredIn(tree, nodeFs().realpathSync(nodePath().dirname(file))),
    unusedPatterns: targets.length === outlines.length ? schemaReader.unusedPatterns : [],
    ...(warnings.size > 0 && { patternWarnings: [...warnings] }),
    hasTarget: (prefix) => prefixes.has(prefix),
    isAbandoned: (prefix) => !prefixes.has(prefix) && isSelected(prefix) && generated.some((each) => each.test(prefix)),
  };
}

/** Each pattern must select a target, or a typo would let a pipeline succeed without applying anything. */
function requireSelection(only: readonly string[], outlines: readonly Outline[]): void {
  const prefixes = outlines.map(({ prefix }) => prefix);
  const details = only
    .filter((pattern) => !prefixes.some(selectorOf(pattern)))
    .map((pattern) => {
      const suggestion = nearest(pattern.replace(/\/?$/, '/'), prefixes);
      const remedy = suggestion === null ? `choose from ${alternatives(prefixes)}` : `did you mean ${suggestion}?`;
      return printable(`--only ${quoted(pattern)} matches no prefix; ${remedy}`, 1_000);
    });
  if (details.length > 0) throw new DeliveryError('BAD_MANIFEST', '--only names a target that does not exist', details);
}

/** Compares the targets with the commit, and checks their secrets. */
function inspectTargets(tree: WorkTree, loaded: readonly LoadedTarget[]): Target[] {
  const inspection = new Inspection(
    tree,
    loaded.map(({ reading }) => reading),
  );
  return loaded.map(({ target, reading, requiresEncryption }) =>
    withoutPlaintext(withFindings(target, inspection.findingsOf(reading)), requiresEncryption),
  );
}

/**
 * Applies the comparison with the commit to a target. A refused path becomes a problem, and its key is neither planned nor pruned.
 * A generated file and a private key become secrets.
 */
function withFindings(target: Target, { refused, generated, privateKeys, warnings }: Findings): Target {
  const { prefix } = target;
  const isRefused = coverOf(refused);
  const isHidden = (path: string): boolean => generated.has(path) || privateKeys.has(path);
  return {
    ...target,
    generated,
    privateKeys,
    warnings,
    files: new Map([...target.files].filter(([path]) => !isRefused(path))),
    problems: [
      ...refused.map(({ path, message, reason }) => ({ key: prefix + (path ?? ''), message, reason })),
      // A placeholder may also be binary or a broken link, which is only a symptom.
      ...target.problems.filter(({ key }) => !isRefused(key.slice(prefix.length))),
    ],
    isExcluded: (path) => isRefused(path) || target.isExcluded(path),
    isSecret: (path) => isHidden(path) || target.isSecret(path),
    check: (path, value, options) => target.check(path, value, isHidden(path) ? { secret: true } : options),
  };
}
