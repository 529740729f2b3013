export { DirectoryInUseError, lockFileName, lockFolder, requireUnlocked } from './folder-lock.ts';
export { withLock } from './kernel-lock.ts';
