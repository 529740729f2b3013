import { currentRelease, previousRelease, releaseText, type Release } from '@skerry/replica';
import { z } from 'zod';

export const currentClusterVersion: string = releaseText(currentRelease);

const expected = `must be the text "${releaseText(previousRelease)}" or "${currentClusterVersion}"`;

/** The setting is text, because the number 0.10 equals 0.1. */
export const clusterVersionSchema: z.ZodType<string> = z
  .string({ error: expected })
  .refine((text) => /^0\.[1-9]\d*$/.test(text) && minorOf(text) <= currentRelease, expected);

/**
 * The release that the setting `clusterVersion` selects, or null if it is not set. A node never runs below the previous
 * release, so a lower value, which a settings file may have kept from an earlier upgrade, selects that release.
 */
export function configuredRelease(clusterVersion: string | null): Release | null {
  return clusterVersion === null ? null : Math.max(minorOf(clusterVersion), previousRelease);
}

/** The release that a version such as `0.9` names. */
export function minorOf(version: string): number {
  return Number(version.slice('0.'.length));
}
