import { isName } from '@skerry/base';
import {
  isEncryptionFormat,
  type HttpSchemaBody,
  type HttpSchemaResponse,
  type HttpSchemasResponse,
  type HttpSchemaSummary,
  type HttpViolationsResponse,
} from '@skerry/protocol';
import { CliError } from '../base/exit-code.ts';
import type { Terminal } from '../base/terminal.ts';
import { ApiError, callApi, type Api, type ApiRequest } from '../session/http-api.ts';

/** The node responds only after it has validated stored values, each of which can take up to its time limit. */
const checkTimeoutMs = 600_000;

/** The HTTP routes of schemas. A node of an earlier release, which has none, fails each call with `UPGRADE_FIRST`. */
export class SchemaApi {
  readonly #api: Api;
  readonly #terminal: Terminal;

  constructor(api: Api, terminal: Terminal) {
    this.#api = api;
    this.#terminal = terminal;
  }

  /** The operators' schemas, followed by those that manifests gave to prefixes. */
  async list(): Promise<readonly HttpSchemaSummary[]> {
    const response = await this.#call<HttpSchemasResponse>({ path: '/v1/schemas?prefixes=true' }).catch(
      (error: unknown) => {
        // A node of 0.4 refuses the parameter.
        if (!(error instanceof ApiError) || error.problem.code !== 'UNKNOWN_FIELD') throw error;
        return this.#call<HttpSchemasResponse>({ path: '/v1/schemas' });
      },
    );
    return response.schemas;
  }

  get(name: string): Promise<HttpSchemaResponse> {
    return this.#call({ path: pathOf(name) });
  }

  async set(
    name: string,
    body: HttpSchemaBody,
    options: { readonly allowExisting: boolean },
  ): Promise<HttpSchemaResponse> {
    const path = `${pathOf(name)}?allowExisting=${options.allowExisting}`;
    try {
      return await this.#call({ method: 'PUT', path, body, timeoutMs: checkTimeoutMs });
    } catch (error) {
      // A node of 0.4 lists the formats that it knows.
      if (!isEncryptionFormat(body.format) || !(error instanceof ApiError) || !error.message.includes('"toml"'))
        throw error;
      const detail = `the format ${body.format} needs cluster version 0.5 or later; upgrade every node, then run skerry upgrade finalize`;
      throw new ApiError(error.status, { code: 'UPGRADE_FIRST', detail });
    }
  }

  delete(name: string): Promise<HttpSchemaResponse> {
    return this.#call({ method: 'DELETE', path: pathOf(name) });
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

  async #call<Body>(order: ApiRequest): Promise<Body> {
    try {
      return await callApi<Body>(this.#api, { terminal: this.#terminal }, order);
    } catch (error) {
      const lacksRoute = error instanceof ApiError && error.status === 404 && !error.message.includes('does not exist');
      if (!lacksRoute) throw error;
      throw new ApiError(error.status, { code: 'UPGRADE_FIRST', detail: 'schemas require version 0.4 on the node' });
    }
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
