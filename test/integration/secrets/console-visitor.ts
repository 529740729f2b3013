import type { Page } from 'playwright-core';

/** Opens views of the console, and keeps all that the page shows and receives. */
export class ConsoleVisitor {
  readonly shown: string[] = [];
  readonly #received: Promise<Uint8Array | string>[] = [];
  readonly #page: Page;
  readonly #adminUrl: string;

  constructor(page: Page, adminUrl: string) {
    this.#page = page;
    this.#adminUrl = adminUrl;
    page.on('websocket', (socket) =>
      socket.on('framereceived', ({ payload }) => this.#received.push(Promise.resolve(payload))),
    );
    page.on('requestfinished', (request) => {
      if (request.resourceType() === 'fetch')
        this.#received.push(request.response().then(async (response) => (await response?.body()) ?? ''));
    });
  }

  received(): Promise<(Uint8Array | string)[]> {
    return Promise.all(this.#received);
  }

  /** Waits until the view contains `text`, opens each change that it lists, and waits until all parts have loaded. */
  async visit(view: string, argument: string, text: string): Promise<void> {
    const page = this.#page;
    const main = page.getByRole('main');
    // The previous view may contain the text too.
    await page.goto(`${this.#adminUrl}/#/events`);
    await main.getByRole('heading', { name: 'Events', level: 1 }).waitFor();
    await page.goto(`${this.#adminUrl}/#/${view}/${encodeURIComponent(argument)}`);
    await main.getByText(text).first().waitFor();
    for (const change of await main.locator('.changes > li').all()) {
      await change.locator('summary').click();
      await change.locator('.explained').first().waitFor();
    }
    await main
      .getByText(/^Reading.*…$/)
      .first()
      .waitFor({ state: 'detached' });
    this.shown.push(await page.content());
  }
}
