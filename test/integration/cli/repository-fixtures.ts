import { afterAll, test as base, beforeAll, expect, type TestAPI } from 'vitest';
import type { CommandResult } from '../../support/harness/cli.ts';
import { until } from '../../support/harness/until.ts';
import { rights, Site } from './repository-site.ts';

/** Starts a site for the calling file. Each test gets it with a new checkout: as `empty`, or as `site` after the first apply. */
export function testWithSite(): TestAPI<{ empty: Site; site: Site }> {
  let shared: Site;
  beforeAll(async () => {
    shared = await Site.start();
  });
  afterAll(() => shared.stop());

  return base.extend<{ empty: Site; site: Site }>({
    // oxlint-disable-next-line no-empty-pattern -- vitest reads the dependencies of a fixture from this pattern
    empty: async ({}, use) => {
      await use(shared);
      await shared.reset();
    },
    site: async ({ empty }, use) => {
      expectExit(await empty.apply(rights.schemas), 0);
      await use(empty);
    },
  });
}

export const search: { readonly app: string; readonly schema: string } = {
  app: 'services/search/base/default/app.yaml',
  schema: 'services/search/schema.json',
};
export const mailerApp = 'services/mailer/base/default/app.yaml';

/** Returns all that the command printed. */
export function expectExit({ code, out, err }: CommandResult, expected: number): string {
  expect(code, out + err).toBe(expected);
  return out + err;
}

/** Whether the node's schemas accept this value of a key. */
export async function accepts(site: Site, key: string, value: string): Promise<boolean> {
  const [result] = await site.db.validate([{ key, value }]);
  return result?.violations.length === 0;
}

/** A busy node may respond to a write of schemas before it enforces them. */
export async function untilEnforced(
  site: Site,
  key: string,
  { valid, invalid }: { valid: string; invalid: string },
): Promise<void> {
  await until('the schema', async () => (await accepts(site, key, valid)) && !(await accepts(site, key, invalid)));
}

/** Renames a required field of `search` in its schema and its file, so that neither version passes the other's schema. */
export function renameField({ checkout }: Site): { readonly before: string; readonly after: string } {
  const before = checkout.read(search.app);
  checkout.write(search.schema, checkout.read(search.schema).replaceAll('pageSize', 'resultsMax'));
  return { before, after: checkout.edit(search.app, 'pageSize', 'resultsMax') };
}
