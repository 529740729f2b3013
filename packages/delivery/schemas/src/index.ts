export { JobRunner } from './job-runner.ts';
export type * from './jobs.ts';
export { childOf, ParseError, type ParsedDocument } from './parsing/document.ts';
export { dotenvVariables, environmentBytesMax, environmentBytesOf } from './parsing/dotenv.ts';
export { parseJson } from './parsing/json.ts';
export { decodeValue } from './parsing/parse.ts';
export { parseYaml } from './parsing/yaml.ts';
export { cpuTimeLimit, runWithin } from './time-limit.ts';
export { alternatives, exactJson, printable, quoted, type Path } from './wording.ts';
