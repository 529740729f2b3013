import type { StorageReader } from '../ports/storage.ts';
import { currentRelease, initialVersion, isBelowFloor, type Release } from '../state/upgrades/cluster-version.ts';
import { decoded } from '../state/encoding/record.ts';
import { versionKey } from '../store/keys.ts';
import { announcementLayout } from '../messages/announcement.ts';

/** True if the stored version is below the floor, unless this release has created the directory and is about to commit the floor. */
export function mayNeedMigration(storage: StorageReader): boolean {
  const { clusterVersion = initialVersion, lineage } = decoded(announcementLayout, storage.get(versionKey)) ?? {};
  return isBelowFloor(clusterVersion) && lineage !== currentRelease;
}

/** The highest cluster version that the node has received, committed or not. No earlier release can open its directory. */
export function storedClusterVersion(storage: StorageReader): Release {
  return (decoded(announcementLayout, storage.get(versionKey))?.clusterVersion ?? initialVersion).release;
}
