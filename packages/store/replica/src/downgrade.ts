import type { StorageReader } from './ports/storage.ts';
import { initialVersion, type Release } from './state/cluster-version.ts';
import { decoded } from './state/record.ts';
import { versionKey } from './store/keys.ts';
import { announcementLayout } from './messages/announcement.ts';

/** The highest cluster version that the node has received, committed or not. No earlier release can open its directory. */
export function storedClusterVersion(storage: StorageReader): Release {
  return (decoded(announcementLayout, storage.get(versionKey))?.clusterVersion ?? initialVersion).release;
}
