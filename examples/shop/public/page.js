// Stored text reaches the page only through `textContent`, so it is never parsed as HTML.
const form = document.querySelector('#sign-in');
const problem = document.querySelector('#problem');
const copyOf = (id) => document.getElementById(id).content.firstElementChild.cloneNode(true);
const productOf = (item) => item.split('/')[0];
const noResponse = 'The shop did not respond. Your change may have been saved, and repeating an order is safe.';
const orderMessages = {
  pending: 'Order received. The list shows its state.',
  confirmed: 'Order confirmed.',
  'sold out': 'Not enough in stock.',
};

async function call(path, body) {
  const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const { status, result } = await fetch(path, { ...(body && post), signal: AbortSignal.timeout(30_000) })
    .then(async (response) => ({ status: response.status, result: await response.json() }))
    .catch(() => ({ result: { error: noResponse } }));
  if (status !== 200) throw Object.assign(new Error(result.error), { status });
  return result;
}

class Column {
  #element = copyOf('region');
  #rows = new Map();
  #shownAtMs = 0;
  #openActions = 0;
  /** Null if the user is signed out, and undefined until that is known. */
  account;

  constructor(region) {
    this.region = region;
    this.#element.ariaLabel = this.#find('h2').textContent = region;
    this.#find('.order').onclick = () => this.#act('orders', { items: this.account.cart });
    this.#find('.sign-out').onclick = () => changeSession(`${region}/sign-out`, {});
    document.querySelector('main').append(this.#element);
  }

  async refresh() {
    const startedAtMs = performance.now();
    const [status, account] = await Promise.allSettled([call(`${this.region}/status`), call(`${this.region}/account`)]);
    if (startedAtMs < this.#shownAtMs) return;
    this.#shownAtMs = startedAtMs;
    // Only a 401 signs the user out. After another failure, the column keeps what it knows.
    if (account.value || account.reason.status === 401) this.#showAccount(account.value ?? null);
    const [level, text] = stateOf(this.region, status.value);
    Object.assign(this.#find('.state'), { className: `state ${level}`, textContent: text });
    for (const { product, total, here } of status.value?.stock ?? []) {
      const row = this.#rows.get(product) ?? this.#addRow(product);
      row.querySelector('.total').textContent = total;
      row.querySelector('.here').textContent = here;
    }
    this.#showCart();
  }

  #showAccount(account) {
    if (account?.name !== this.account?.name) this.#find('.message').textContent = '';
    this.account = account;
    this.#find('.user').textContent = account ? `Signed in as ${account.name}` : 'Not signed in';
    this.#find('ul').replaceChildren(...(account?.orders ?? []).map(orderItem).reverse());
    this.#find('.sign-out').hidden = !account;
    form.hidden = columns.some((column) => column.account);
  }

  /** An order or a removal names the items that are shown, so its button waits until they are current. */
  #showCart() {
    for (const [product, row] of this.#rows) {
      row.querySelector('.quantity').textContent = this.account ? this.#itemsOf(product).length : '';
      row.querySelector('.less').disabled = this.#openActions > 0 || this.#itemsOf(product).length === 0;
      row.querySelector('.more').disabled = !this.account;
    }
    this.#find('.order').disabled = this.#openActions > 0 || !this.account?.cart.length;
  }

  #addRow(product) {
    const row = this.#find('tbody').appendChild(copyOf('product'));
    row.querySelector('th').textContent = product;
    const remove = () => this.#act('cart', { item: this.#itemsOf(product)[0], remove: true });
    const add = () => this.#act('cart', { item: `${product}/${crypto.randomUUID()}` });
    Object.assign(row.querySelector('.less'), { ariaLabel: `Remove ${product}`, onclick: remove });
    Object.assign(row.querySelector('.more'), { ariaLabel: `Add ${product}`, onclick: add });
    this.#rows.set(product, row);
    return row;
  }

  async #act(action, body) {
    this.#openActions++;
    this.#find('.message').textContent = '';
    this.#showCart();
    const { state, message } = await call(`${this.region}/${action}`, body).catch((error) => error);
    await this.refresh();
    this.#openActions--;
    this.#find('.message').textContent ||= message ?? orderMessages[state] ?? '';
    this.#showCart();
  }

  #itemsOf(product) {
    return this.account?.cart.filter((item) => productOf(item) === product) ?? [];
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

function orderItem({ items, placedAtMs, state }) {
  const item = copyOf('order');
  const [contents, time, label] = item.children;
  const groups = [...Map.groupBy(items, productOf)];
  contents.textContent = groups.map(([product, units]) => `${units.length} × ${product}`).join(', ');
  time.textContent = new Date(placedAtMs).toLocaleTimeString();
  Object.assign(label, { className: state, textContent: state });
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

form.onsubmit = async (event) => {
  event.preventDefault();
  const { region, name, password } = form.elements;
  event.submitter.disabled = true;
  await changeSession(`${region.value}/${event.submitter.value}`, { name: name.value, password: password.value });
  event.submitter.disabled = false;
};

const columns = (await call('regions')).map((region) => new Column(region));
for (const column of columns) {
  form.elements.region.add(new Option(column.region));
  const poll = () => column.refresh().finally(() => setTimeout(poll, 1_000));
  void poll();
}
