import { previousRelease, storedClusterVersion } from '@skerry/replica';
import { openFolder } from './open-folder.ts';
import { readOnlyView } from './read-only-view.ts';

/**
 * True if the previous release can open a stopped node's directory, which is the case until the node has received the
 * finalization. It changes no data, and throws as `openStorage` does.
 */
export async function canDowngrade(folder: string): Promise<boolean> {
  const [{ environment, unlock }, version] = await openFolder(
    { folder, create: false },
    async (opened) => [opened, storedClusterVersion(await readOnlyView(opened))] as const,
  );
  await environment.close();
  unlock();
  return version <= previousRelease;
}
