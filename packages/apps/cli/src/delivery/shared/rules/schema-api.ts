import { isName } from '@skerry/base';
import type {
  HttpSchemaBody,
  HttpSchemaResponse,
  HttpSchemasResponse,
  HttpSchemaSummary,
  HttpViolationsResponse,
} from '@skerry/protocol';
import { CliError } from '@skerry/processes';
import type { Terminal } from '../../../shared/base/terminal.ts';
import { ApiError, callApi, type Api, type ApiRequest } from '../../../shared/invocation/http-api.ts';

/** The node responds only after it has validated stored values, each of which can take up to its time limit. */
const checkTimeoutMs = 600_000;

/** The HTTP routes of schemas. */
export class SchemaApi {
  readonly #api: Api;
  readonly #terminal: Terminal;

  constructor(api: Api, terminal: Terminal) {
    this.#api = api;
    this.#terminal = terminal;
  }

  /** The operators' schemas, followed by those that manifests gave to prefixes. */
  async list(): Promise<readonly HttpSchemaSummary[]> {
    return (await this.#call<HttpSchemasResponse>({ path: '/v1/schemas?prefixes=true' })).schemas;
  }

  get(name: string): Promise<HttpSchemaResponse> {
    return this.#call({ path: pathOf(name) });
  }

  /** Like {@link get}, but resolves to null if the schema does not exist. */
  find(name: string): Promise<HttpSchemaResponse | null> {
    return this.get(name).catch((error: unknown) => {
      if (error instanceof ApiError && error.problem.code === 'NOT_FOUND') return null;
      throw error;
    });
  }

  async set(
    name: string,
    body: HttpSchemaBody,
    options: { readonly allowExisting: boolean },
  ): Promise<HttpSchemaResponse> {
    const path = `${pathOf(name)}?allowExisting=${options.allowExisting}`;
    return this.#call({ method: 'PUT', path, body, timeoutMs: checkTimeoutMs, isQuiet: true });
  }

  delete(name: string): Promise<HttpSchemaResponse> {
    return this.#call({ method: 'DELETE', path: pathOf(name), isQuiet: true });
  }

  /** Checks the stored values against one schema, or against all. */
  async *violations(name: string | undefined, consistent: boolean): AsyncGenerator<HttpViolationsResponse> {
    const schema = name === undefined ? '' : `&schema=${checkedName(name)}`;
    for (let after: string | null = ''; after !== null;) {
      const path: string = `/v1/violations?consistent=${consistent}&after=${encodeURIComponent(after)}${schema}`;
      const page: HttpViolationsResponse = await this.#call({ path, timeoutMs: checkTimeoutMs });
      yield page;
      after = page.next;
    }
  }

  #call<Body>(order: ApiRequest): Promise<Body> {
    return callApi<Body>(this.#api, { terminal: this.#terminal }, order);
  }
}

function pathOf(name: string): string {
  return `/v1/schemas/${checkedName(name)}`;
}

/** A URL would resolve a name such as `..` to another route. The name of a schema from a manifest contains a slash. */
function checkedName(name: string): string {
  if (isName(name) || name.includes('/')) return encodeURIComponent(name);
  throw new CliError(
    `invalid schema name ${JSON.stringify(name)}: use 1 to 64 characters from A-Z a-z 0-9 . _ -, ` +
      'and start and end with a letter or digit',
  );
}
