import { join } from 'node:path';
import { expectToFollowEverySwitch, WatchedDirectory } from '../../integration/agent/watched-directory.ts';
import { programPath } from '../lib/programs.ts';
import { compatTest } from '../lib/scenario.ts';

const applications = [
  { client: 'viper', program: 'viper', scripts: [] },
  { client: 'Python watchdog', program: 'watchdog', scripts: ['watchdog_application.py'] },
  { client: 'Python flagd provider', program: 'openfeature_provider_flagd', scripts: ['flagd_application.py'] },
];

for (const { client, program, scripts } of applications) {
  const row = { client, scenario: "follows every switch and return of an agent's files", needs: [program] };
  compatTest(row, 'skerry', async (sandbox) => {
    const skerry = await sandbox.skerry({ sizes: [1], protocols: [] });
    const command = [programPath(program), ...scripts.map((script) => join(import.meta.dirname, script))];
    const endpoint = skerry.region().nodes[0]?.clientUrl ?? '';
    await expectToFollowEverySwitch(await WatchedDirectory.start(sandbox, endpoint, command));
  });
}
