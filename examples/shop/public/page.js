// Stored text reaches the page only through `textContent`, so it is never parsed as HTML.
const form = document.querySelector('#sign-in');
const problem = document.querySelector('#problem');
const copyOf = (id) => document.getElementById(id).content.firstElementChild.cloneNode(true);
/** The ID stays the same until an order succeeds, so a second click after an error does not order twice. */
let orderId = crypto.randomUUID();

async function call(path, body) {
  const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(path, body && post);
  const result = await response.json();
  if (!response.ok) throw Object.assign(new Error(result.error), { status: response.status });
  return result;
}

class Column {
  #element = copyOf('region');
  #rows = new Map();
  #shownAtMs = 0;
  #actions = Promise.resolve();
  /** Null if the user is signed out. */
  account = null;

  constructor(region) {
    this.region = region;
    this.#element.ariaLabel = this.#find('h2').textContent = region;
    this.#find('.order').onclick = () => this.#act(() => this.#order());
    this.#find('.sign-out').onclick = () => changeSession(`${region}/sign-out`, {});
    document.querySelector('main').append(this.#element);
  }

  async refresh() {
    const startedAtMs = performance.now();
    const [status, account] = await Promise.allSettled([call(`${this.region}/status`), call(`${this.region}/account`)]);
    if (startedAtMs < this.#shownAtMs) return;
    this.#shownAtMs = startedAtMs;
    // Only a 401 signs the user out. After another failure, the column keeps what it knows.
    if (account.value || account.reason.status === 401) this.account = account.value ?? null;
    const [level, text] = stateOf(this.region, status.value);
    Object.assign(this.#find('.state'), { className: `state ${level}`, textContent: text });
    this.#find('.user').textContent = this.account ? `Signed in as ${this.account.name}` : 'Not signed in';
    for (const stock of status.value?.stock ?? []) this.#showProduct(stock);
    this.#find('.order').disabled = Object.keys(this.account?.cart ?? {}).length === 0;
    this.#find('ul').replaceChildren(...(this.account?.orders ?? []).slice(0, 3).map(orderItem));
    this.#find('.sign-out').hidden = !this.account;
    form.hidden = columns.some((column) => column.account);
  }

  #showProduct({ product, total, here }) {
    const row = this.#rows.get(product) ?? this.#addRow(product);
    const quantity = this.#quantityOf(product);
    for (const [name, value] of Object.entries({ total, here, quantity }))
      row.querySelector(`.${name}`).textContent = value;
    row.querySelector('.less').disabled = quantity === 0;
    row.querySelector('.more').disabled = !this.account;
  }

  #addRow(product) {
    const row = this.#find('tbody').appendChild(copyOf('product'));
    row.querySelector('th').textContent = product;
    const change = (by) => () =>
      this.#act(async () => {
        await call(`${this.region}/cart`, { product, quantity: this.#quantityOf(product) + by });
      });
    Object.assign(row.querySelector('.less'), { ariaLabel: `Remove ${product}`, onclick: change(-1) });
    Object.assign(row.querySelector('.more'), { ariaLabel: `Add ${product}`, onclick: change(1) });
    this.#rows.set(product, row);
    return row;
  }

  async #order() {
    const { confirmed } = await call(`${this.region}/orders`, { id: orderId });
    orderId = crypto.randomUUID();
    return confirmed ? 'Order confirmed.' : 'Order placed, but no other region has it yet.';
  }

  /** Runs the clicks one after another, so that each sees the result of the previous one. */
  #act(action) {
    this.#actions = this.#actions.then(async () => {
      const message = await action().catch((error) => error.message);
      await this.refresh();
      this.#find('.message').textContent = message ?? '';
    });
  }

  #quantityOf(product) {
    return this.account?.cart[product] ?? 0;
  }

  #find(selector) {
    return this.#element.querySelector(selector);
  }
}

function stateOf(region, status) {
  if (!status) return ['bad', 'Not responding'];
  if (status.servedBy !== region) return ['bad', `Failed over to ${status.servedBy}`];
  if (status.unreachable.length > 1) return ['bad', 'Cut off'];
  return status.unreachable.length > 0 ? ['warning', `Cannot reach ${status.unreachable[0]}`] : ['good', 'Connected'];
}

function orderItem({ items, placedAtMs }) {
  const item = document.createElement('li');
  const time = document.createElement('time');
  item.textContent = Object.entries(items)
    .map(([product, quantity]) => `${quantity} × ${product}`)
    .join(', ');
  time.textContent = new Date(placedAtMs).toLocaleTimeString();
  item.append(time);
  return item;
}

async function changeSession(path, body) {
  try {
    await call(path, body);
    problem.textContent = form.elements.password.value = '';
    await Promise.all(columns.map((column) => column.refresh()));
  } catch (error) {
    problem.textContent = error.message;
  }
}

form.onsubmit = (event) => {
  event.preventDefault();
  const { region, name, password } = form.elements;
  void changeSession(`${region.value}/${event.submitter.value}`, { name: name.value, password: password.value });
};

const columns = (await call('regions')).map((region) => new Column(region));
for (const column of columns) {
  form.elements.region.add(new Option(column.region));
  const poll = () => column.refresh().finally(() => setTimeout(poll, 1_000));
  void poll();
}
