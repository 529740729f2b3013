import { runCi } from '../infra/lib/ci.mjs';
import { installPrograms } from '../infra/lib/install-programs.mjs';
import { extendPath, programsOfTier } from '../infra/lib/system-programs.mjs';

extendPath();
process.exitCode = await runCi(process.argv.slice(2), () => installPrograms(programsOfTier('system')));
