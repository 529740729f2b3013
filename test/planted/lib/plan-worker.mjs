// Runs plans on the simulator of the working directory, for `Simulator`.
import { pathToFileURL } from 'node:url';

const entry = pathToFileURL('packages/verification/simulator/dist/index.js');
const { drawPlan, planFromJson, planToJson, RefusedOptions, runPlan } = await import(entry.href);

/** @param {import('./simulator.ts').SimulatorRequest} request */
async function serve({ source, mutation }) {
  Reflect.set(globalThis, 'skerryMutation', mutation);
  try {
    // A drawn plan passes through JSON too, so that it runs exactly as it will once it is stored.
    const plan = 'plan' in source ? source.plan : planToJson(drawPlan(source.seed, source.options));
    const { violations, unknown, sometimes } = await runPlan(planFromJson(plan), { stopsEarly: true });
    process.send?.({ plan, violations: violations.slice(0, 50), unknown, sometimes });
  } catch (error) {
    if (!(error instanceof RefusedOptions)) throw error;
    process.send?.({ refusal: /** @type {Error} */ (error).message });
  }
}

process.on('message', (request) => void serve(/** @type {import('./simulator.ts').SimulatorRequest} */ (request)));
