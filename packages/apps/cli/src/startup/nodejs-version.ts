/** Returns why the command cannot run on this version of Node.js, or null. See docs/internals/nodejs.md. */
export function nodejsRefusal(version: string): string | null {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major === 22 && minor === 7)
    return `Node.js ${version} corrupts non-ASCII text when it encodes UTF-8. Install Node.js 22.8 or later`;
  // These versions lack `process.getBuiltinModule`. 20.16 to 20.18 are untested, but have every required API.
  if (major < 20 || (major === 20 && minor < 16) || major === 21 || (major === 22 && minor < 3))
    return `Node.js ${version} lacks APIs that Skerry needs. Install the latest Node.js 20, 22, 24 or later`;
  return null;
}
