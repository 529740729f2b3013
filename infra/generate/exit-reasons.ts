import type { ErrorCode } from '@skerry/api';
import type { CommandReason } from '../../packages/apps/cli/src/delivery/shared/rollout/run.ts';
import { exitCodes as serverExitCodes } from '../../packages/apps/node/src/runtime/fatal.ts';
import type { ErrorReason } from '../../packages/delivery/delivery/src/errors.ts';
import type { ProblemReason } from '../../packages/delivery/delivery/src/plan-types.ts';
import type { AbortReason, EndReason } from '../../packages/delivery/delivery/src/rollout/records/reasons.ts';
import { exitCode } from '../../packages/shared/processes/src/exit-code.ts';

/* The keys of these tables are the product's types, so a new code or reason does not compile without a description. */

type Descriptions<Name extends string> = Readonly<Record<Name, string>>;

const commandCodes: Descriptions<keyof typeof exitCode> = {
  valid: 'Success.',
  failure: 'A usage error or a failure, including a refused connection.',
  refused: 'A missing key, a mismatch, a refusal or a failed rollout.',
  timeout: 'A timeout. A write may still take effect.',
  incomplete: 'An import, export, backup, restore or apply is incomplete.',
};

const serverCodes: Descriptions<keyof typeof serverExitCodes> = {
  storageCorrupt: 'Corrupt data. [Rebuild the node](../lost-disks.md#rebuild-a-node).',
  invariant: 'An internal error. Restart the node, and report the bug.',
  storageFailed: 'A failed or stalled disk, or a lost data directory. Repair it, and restart the node.',
  config: "An invalid setting or certificate, or another node's data directory. Check `--print-config`.",
};

const successes: Descriptions<Exclude<EndReason, AbortReason | 'unknown'> | 'no-instances'> = {
  passed: 'All stages passed.',
  forced: 'The promotion was forced.',
  held: 'The rollout waits for `skerry rollout promote`.',
  undone: 'The promotion was undone.',
  'no-instances': 'The change affects no instance, and was written directly.',
};

const aborts: Descriptions<AbortReason | 'unknown'> = {
  'instance-failed': 'An instance failed on the change.',
  'instance-disappeared': 'An instance disappeared without a clean stop.',
  'region-lost': "A selected instance's region was lost.",
  deadline: 'A stage missed its deadline.',
  'too-many-stops': 'Too many selected instances stopped.',
  'gate-failed': 'The gate failed.',
  'gate-timeout': 'The gate missed the deadline.',
  'nobody-selected': 'A stage selects no instance.',
  'region-unreachable': "A stage's region is unreachable.",
  untested: 'No instance tested a changed key, or an instance has no health check.',
  operator: 'An operator aborted it.',
  hotfix: 'A key was changed outside the rollout.',
  superseded: 'A concurrent rollout won.',
  unattended: 'Its command had stopped, and its deadline passed.',
  'abort-open': 'An apply passed `--abort-open`.',
  reverted: 'A later commit reverted the change.',
  restarted: 'A later apply restarted it with stricter settings.',
  frozen: 'A freeze covers a changed key.',
  purged: 'One of its values was purged.',
  unknown: 'An older CLI ended it.',
};

/** The page of errors describes the cluster's own codes. `rollout` never appears, because a `RolloutRefusal` has a reason. */
type Refusal = Exclude<CommandReason, EndReason | 'no-instances' | ErrorReason<ErrorCode | 'ROLLOUT'>> | 'protected';

const refusals: Descriptions<Refusal> = {
  invalid: 'A file, an option or the size is invalid.',
  'bad-manifest': 'The manifest has a mistake.',
  'bad-prefix': 'The prefix is invalid.',
  'bad-directory': 'The directory is invalid.',
  'bad-cursor': 'The cursor is malformed, or from another region or prefix.',
  'bad-record': 'This release cannot read the apply record.',
  'too-many-files': 'The prefix has too many files.',
  'not-atomic': 'The change needs several transactions (`--no-atomic`).',
  'mass-delete': 'The change prunes most keys (`--allow-mass-delete`).',
  drift: 'A key was changed outside of `apply` (`--drift`).',
  protected: 'A protection requires a rollout, other stages or a global call (`--bypass`).',
  open: 'Another rollout is open (`--abort-open`).',
  'not-open': 'The rollout is not open.',
  'missing-instances': 'Too few instances are registered or reachable (`--min-instances`).',
  rejected: 'The same change was aborted, or has failed (`--retry`).',
  'instances-registered': 'Instances still read the prefix to remove (`--force`).',
  'older-commit': 'A newer commit was applied (`--allow-older`).',
  diverged: 'The stored values are from another branch (`--allow-older`).',
  'other-manifest': 'They are from another manifest (`--allow-older`).',
  'no-commit': 'Files without a commit would replace or prune keys (`--allow-older`).',
  'stored-state': 'A stored key or record is in the way.',
  changed: 'A key changed after the plan. Retry.',
  unreviewed: 'The target changed after your confirmation. Retry.',
  busy: 'The prefix kept changing. Retry.',
  lag: 'This region lacks a needed version.',
  incomplete: 'Stages remain, or only some keys were written.',
  'later-apply': 'Another apply followed the rollout to undo.',
  'not-kept': 'The values to restore are gone.',
  'earlier-skipped': 'An earlier target was skipped.',
  'earlier-held': 'An earlier target is held.',
  'earlier-failed': 'An earlier target failed.',
  'not-confirmed': 'The confirmation was not given.',
  interrupted: 'The command was interrupted.',
  error: 'Any other failure.',
};

const problems: Descriptions<ProblemReason> = {
  submodule: 'A submodule is absent, or at another commit.',
  'sparse-checkout': 'A sparse checkout omits the path.',
  'not-checked-out': 'Git has checked out no files.',
  unmerged: 'The path has a conflict, or a merge is unfinished.',
  placeholder: 'The file is a placeholder, such as an LFS pointer.',
  'hidden-edit': '`skip-worktree` or `assume-unchanged` hides an edit.',
  'ignored-secret': 'An ignored or untracked file looks like a secret.',
  plaintext: 'A file that must be encrypted is not.',
};

/** The text of `docs/reference/exit-reasons.md`. */
export function describeExitReasons(): string {
  return `# Exit codes and reasons

<!-- Generated by \`npm run generate\` from infra/generate/exit-reasons.ts. -->

## Exit codes

${codeList(exitCode, commandCodes)}

### Server exit codes

- ${exitCode.valid}: A graceful stop.
- ${exitCode.failure}: A failed start, such as a port in use, or a certificate that has expired or is not valid yet.
${codeList(serverExitCodes, serverCodes)}
- 137: The out-of-memory killer, or the watchdog for a [bad write](../bad-writes.md), which logs its reason.

### Agent exit codes

An agent that has run a command exits with the command's status. Otherwise:

- ${exitCode.valid}: It was stopped, or \`--once\` has delivered a version, possibly from its disk.
- ${exitCode.failure}: A usage error or a refused token.
- ${exitCode.refused}: The prefix is empty, or the version was refused.
- ${exitCode.timeout}: Skerry did not respond, and the disk has no version.
- 126, 127: The program cannot be run, or was not found.

## Reasons in JSON output

With \`-o json\`, the field \`reason\` reports how \`apply\` or \`rollout\` ended. With a manifest, \`results\` has a \`state\` and a \`reason\` for each target,
and a plan predicts it in \`skip\`. A reason can also be an [error code](errors.md) in lower case with hyphens, such as \`timeout\`. Later releases may add reasons.

### Success

${reasonList(successes)}

### Aborted rollouts

${reasonList(aborts)}

### Refusals and failures

The flag in parentheses overrides the refusal.

${reasonList(refusals)}

### Refused files

These reasons appear in \`problems\`.

${reasonList(problems)}
`;
}

function codeList<Name extends string>(codes: Readonly<Record<Name, number>>, texts: Descriptions<Name>): string {
  return (Object.keys(codes) as Name[]).map((name) => `- ${codes[name]}: ${texts[name]}`).join('\n');
}

function reasonList(texts: Descriptions<string>): string {
  return Object.entries(texts)
    .map(([reason, text]) => `- \`${reason}\`: ${text}`)
    .join('\n');
}
