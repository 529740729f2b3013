import fc from 'fast-check';

/** Left alone, fast-check draws a seed from the clock, and one commit passes today and fails tomorrow. */
const given = process.env['PROPERTY_SEED'] ?? '1';
if (!/^-?\d+$/.test(given)) throw new Error(`PROPERTY_SEED is ${JSON.stringify(given)}, and must be a whole number`);

fc.configureGlobal({ seed: Number(given) });
