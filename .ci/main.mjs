import { runCi } from '../infra/lib/ci.mjs';
import { installPrograms } from '../infra/lib/install-programs.mjs';
import { extendPath, programsOfTier } from '../infra/lib/system-programs.mjs';

extendPath();
const [first = '', foreground = '', ...background] = process.argv.slice(2);
const install = () => installPrograms(programsOfTier('system'));
process.exitCode = await runCi({ first, install, foreground, background });
