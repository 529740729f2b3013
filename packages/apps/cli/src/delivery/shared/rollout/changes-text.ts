import { describeEncrypted, hasPlaintext, plainTwinsOf, type ChangeStatus } from '@skerry/delivery';
import type { OutputOptions } from '../plan/plan-wording.ts';
import { patchOf, reviewJson, type Labels } from '../../../shared/history/patch.ts';
import { visible } from '../../../shared/output/format.ts';

/* The changes of a rollout, or of its undo. */

export function changesText(changes: readonly ChangeStatus[], labels: Labels, options: OutputOptions): string {
  const textOf = ({ key, action, from, to, hidden, omitted }: ChangeStatus): string => {
    if (omitted) return `${action} ${visible(key)}: a value was purged, or has not reached this region.\n`;
    if (hidden) return `${action} ${visible(key)}: the values are hidden. Use --show-secrets to print them.\n`;
    return patchOf({ key, from, to, version: null }, labels);
  };
  return withHiddenTwins(changes, options).map(textOf).join('');
}

/** Ciphertext is hidden like a secret value. */
export function changesJson(changes: readonly ChangeStatus[], options: OutputOptions): object[] {
  return withHiddenTwins(changes, options).map(({ key, action, from, to, hidden: isSecret, omitted }) => {
    const encrypted = isSecret || omitted ? null : describeEncrypted({ key, from, to });
    const hidden = isSecret || (encrypted !== null && (options.showSecrets !== true || hasPlaintext(encrypted)));
    return {
      key,
      action,
      hidden,
      ...(omitted && { omitted }),
      ...reviewJson({ key, from, to }, encrypted, hidden || omitted),
    };
  });
}

function withHiddenTwins(changes: readonly ChangeStatus[], { showSecrets }: OutputOptions): readonly ChangeStatus[] {
  if (showSecrets === true) return changes;
  const twins = plainTwinsOf(changes.map(({ key }) => key));
  return changes.map((change) => (twins.has(change.key) ? { ...change, from: null, to: null, hidden: true } : change));
}
