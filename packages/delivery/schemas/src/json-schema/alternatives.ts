import { alternatives, pointerOf } from '../wording.ts';
import { mustBe, type Finding } from './findings.ts';

type Findings = readonly Finding[];

/**
 * Explains why a value matches no alternative of `anyOf` or `oneOf`, given the findings of each. It ignores
 * alternatives that the author cannot have meant, because they are for another type or a property such as `kind` rules
 * them out.
 */
export function explainAlternatives(rule: string, all: readonly Findings[]): Findings {
  const mismatches = all.map((findings) => findings.findLast(({ path, allowed }) => path.length === 0 && allowed));
  const fitting = all.filter((_, index) => mismatches[index] === undefined);
  if (fitting.length === 0)
    return [
      mustBe(
        [],
        rule,
        mismatches.flatMap((each) => each?.allowed ?? []),
      ),
    ];
  if (fitting.length === 1) return fitting.flat();

  const tags = fitting.map((findings) => findings.find(isWrongTag));
  const plausible = fitting.filter((_, index) => tags[index] === undefined);
  if (plausible.length === 1) return plausible.flat();
  const [tag] = tags;
  if (tag !== undefined && tags.every((each) => each?.path[0] === tag.path[0]))
    return [
      mustBe(
        tag.path,
        rule,
        tags.flatMap((each) => each?.allowed ?? []),
      ),
    ];

  const candidates = plausible.length > 0 ? plausible : fitting;
  const missing = candidates.flatMap(([first, second]) => (first?.path.length === 0 && !second && first.missing) || []);
  if (missing.length === candidates.length)
    return [{ path: [], rule, text: `must have the property ${alternatives(missing)}` }];

  const common = candidates[0]?.filter((one) => candidates.every((each) => each.some((other) => isSame(one, other))));
  if (common !== undefined && common.length > 0) return common;
  const [[closest] = []] = candidates.toSorted((a, b) => depthOf(b) - depthOf(a) || a.length - b.length);
  if (closest === undefined) return [];
  const hint = `, or another alternative of "${rule}" must match`;
  return [
    {
      path: closest.path,
      rule,
      text: closest.text.replace(/, or another alternative of "\w+" must match$/, '') + hint,
    },
  ];
}

function isWrongTag({ path, rule }: Finding): boolean {
  return path.length === 1 && typeof path[0] === 'string' && (rule === 'const' || rule === 'enum');
}

function isSame(a: Finding, b: Finding): boolean {
  return a.text === b.text && pointerOf(a.path) === pointerOf(b.path);
}

/** How far into the value an alternative matched. An unknown property is a fault of its object. */
function depthOf(findings: Findings): number {
  return Math.min(...findings.map(({ path, rule }) => path.length - (rule === 'additionalProperties' ? 1 : 0)));
}
