// Decides whether a version of Node.js still gets security fixes, by the schedule at https://github.com/nodejs/release.

/** @type {Readonly<Record<number, string>>} The last day of support of each major version that can build Skerry. */
const published = {
  20: '2026-04-30',
  21: '2024-06-01',
  22: '2027-04-30',
  23: '2025-06-01',
  24: '2028-04-30',
  25: '2026-06-01',
  26: '2029-04-30',
};

/**
 * Returns why this version gets no security fixes, or null if it gets them.
 * @param {string} version As in `process.versions.node`.
 * @param {Date} now
 */
export function supportProblem(version, now) {
  const major = Number(/^(\d+)\.\d+\.\d+$/.exec(version)?.[1]);
  if (Number.isNaN(major)) return 'is a prerelease, which gets no security fixes';
  // From 27, a major version appears in April of the year that it names, and is supported for three years.
  const lastDay = major >= 27 ? `${2003 + major}-04-30` : published[major];
  if (lastDay === undefined) return 'gets no security fixes';
  return now.toISOString().slice(0, 10) > lastDay ? `has had no security fixes since ${lastDay}` : null;
}
