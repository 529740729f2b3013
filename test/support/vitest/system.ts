// Every Node process parses these certificates when it starts, which can double the cost of a short command. Only tests that
// install packages need them, and those pass them on.
const extraCas = process.env['NODE_EXTRA_CA_CERTS'];
if (extraCas !== undefined) process.env['SKERRY_TEST_EXTRA_CA_CERTS'] = extraCas;
delete process.env['NODE_EXTRA_CA_CERTS'];
