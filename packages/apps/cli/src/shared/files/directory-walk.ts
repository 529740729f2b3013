// `kv import` and `kv export` select files as `skerry apply` does, so that both give a directory the same keys.
export {
  excluding,
  isManifestPath,
  manifestName,
  walkFolder,
  type FoundFile,
  type Skipped,
  type WalkOptions,
} from '@skerry/delivery';
