// Everything that the shop stores in Skerry. Each region runs one Shop, with its own client.
import { createHash, randomBytes } from 'node:crypto';
import { update } from '@skerry/recipes';
import { hashPassword, isPassword } from './passwords.mjs';

export const initialStock = { tea: 600, mug: 90, lamp: 12 };
export const sessionMs = 3_600_000;
export const rateLimit = { requestsMax: 20, windowMs: 10_000 };
const products = Object.keys(initialStock);

/** Needs only one node. Other calls need a quorum of this region's nodes. */
const local = { consistent: false };
/** Needs two of the three regions, and survives the loss of any one. */
const majority = { regions: 'majority' };
/** Reads the latest swap, in a region that reaches a majority. */
const latest = { regions: 'global' };

/** An error whose message is meant for the user. */
export class ShopError extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

export class Shop {
  #db;
  #now;

  constructor(db, { now = Date.now } = {}) {
    this.#db = db;
    this.#now = now;
  }

  /** Stocks the products that are new. Call it in one region only, because each region decides this condition by itself. */
  async fillShelves() {
    for (const [product, amount] of Object.entries(initialStock)) {
      const key = `shop/stock/${product}`;
      const fill = { if: [{ key, value: null }], then: [{ boundedCounter: key, add: amount }] };
      await this.#db.txn(fill, { ...majority, scope: 'region' });
    }
  }

  /** Creates an account, and returns a session token. A repeated call finds its own password, and signs in. */
  async signUp({ name, password, address }) {
    await this.#admit(name, password, address);
    // A swap has one winner in all regions.
    const { outcome, value: hash } = await this.#db.swap(`shop/user/${name}`, await hashPassword(password), null);
    if (outcome === 'refused' && !(await isPassword(password, hash))) throw new ShopError(409, 'That name is taken.');
    return this.#startSession(name);
  }

  /** Returns a session token. */
  async signIn({ name, password, address }) {
    await this.#admit(name, password, address);
    const { value: hash } = await this.#db.get(`shop/user/${name}`, majority);
    if (hash === null || !(await isPassword(password, hash))) throw new ShopError(401, 'Wrong name or password.');
    return this.#startSession(name);
  }

  async signOut(token) {
    if (token) await this.#db.delete(sessionKey(token), majority);
  }

  /** Returns each product's stock in all regions, and the share that this region can sell by itself. */
  async stock() {
    const read = async (product) => {
      const { value } = await this.#db.boundedCounter(`shop/stock/${product}`).get(local);
      return { product, total: Number(value?.total ?? 0), here: Number(value?.here ?? 0) };
    };
    return Promise.all(products.map(read));
  }

  /** Returns the region that serves this shop, and the regions that it cannot reach. */
  async links() {
    const regions = await this.#db.regions();
    const named = (wanted) => regions.filter(({ state }) => state === wanted).map(({ region }) => region);
    return { servedBy: named('self')[0], unreachable: named('down') };
  }

  async account(token) {
    const name = await this.#authenticate(token);
    const items = (await this.#db.setOf(`shop/cart-items/${name}`).values(local)).value ?? [];
    // A region that is cut off lacks the orders that another region has decided for it.
    const here = await this.#db.get(ordersKey(name), local);
    const orders = parseOrders((here.behind ? await this.#db.get(ordersKey(name), latest) : here).value);
    return { name, cart: items.filter((item) => !orderWith(orders, [item])), orders };
  }

  /** An item is one unit of a product, such as `tea/ID`. The caller chooses the ID, so a repeated call changes nothing. */
  async changeCart(token, { item, remove }) {
    const name = await this.#beginAction(token);
    checkItems([item]);
    const cart = this.#db.setOf(`shop/cart-items/${name}`);
    await cart[remove ? 'remove' : 'add'](item, { ...local, expiresInMs: 86_400_000 });
  }

  /** Orders the items that the customer saw in the cart, and returns the order. Repeating the call returns the same order. */
  async checkOut(token, { items }) {
    const name = await this.#beginAction(token);
    checkItems(items);
    // A swap puts each item into one order, and names the only region that may take that order's stock.
    const { region } = await this.#db.get(ordersKey(name), latest);
    const placed = { name, items, region, placedAtMs: this.#now(), state: 'pending' };
    const orders = await this.#updateOrders(name, (all) =>
      orderWith(all, items) ? all : [...all, { number: all.length + 1, ...placed }],
    );
    const order = orderWith(orders, items);
    if (!items.every((item) => order.items.includes(item)))
      throw new ShopError(409, 'Some of these items are already ordered. Check your cart.');
    return (await this.#settle(order).catch(logFault)) ?? order;
  }

  /** Continues the orders that a crash, an outage or a small share has left pending. Any region can call it at any time. */
  async settlePending() {
    const settling = [];
    for await (const { value } of this.#db.entries('shop/orders/', local))
      settling.push(...parseOrders(value).map((order) => this.#settle(order).catch(logFault)));
    await Promise.all(settling);
  }

  /** Makes a pending order `confirmed` or `sold out`. It stays pending until its region's share covers it. */
  async #settle(order) {
    if (order.state !== 'pending') return order;
    const key = `shop/sale/${order.name}/${order.number}`;
    const wanted = order.items.map(productOf);
    const isSoldOut = ({ product, total }) => total < wanted.filter((each) => each === product).length;
    const takes = wanted.map((product) => ({ boundedCounter: `shop/stock/${product}`, take: 1 }));
    const then = (await this.stock()).some(isSoldOut)
      ? [{ set: key, value: 'sold out' }]
      : [...takes, { set: key, value: 'confirmed' }];
    // Only one region tests this condition, so it holds once. The customer sees the result after a majority has it.
    const there = this.#db.inRegion(order.region);
    await there.txn({ if: [{ key, value: null }], then }, { scope: 'region' });
    const { value: state } = await there.get(key, majority);
    if (state === null) return order;
    await this.#updateOrders(order.name, (all) => all.with(order.number - 1, { ...order, state }));
    return { ...order, state };
  }

  #updateOrders(name, change) {
    return update(this.#db, ordersKey(name), (text) => JSON.stringify(change(parseOrders(text)))).then(parseOrders);
  }

  async #startSession(name) {
    const token = randomBytes(32).toString('base64url');
    await this.#db.set(sessionKey(token), name, { ...majority, expiresInMs: sessionMs });
    return token;
  }

  async #authenticate(token) {
    if (!token) throw new ShopError(401, 'Sign in first.');
    // A new session may not have reached this region yet, so only a majority can report that it does not exist.
    const key = sessionKey(token);
    const name = (await this.#db.get(key, local)).value ?? (await this.#db.get(key, majority)).value;
    if (name === null) throw new ShopError(401, 'Your session has ended. Sign in again.');
    return name;
  }

  /** Authenticates the user, applies the rate limit, and renews the session. */
  async #beginAction(token) {
    const name = await this.#authenticate(token);
    await this.#limitRate(`user/${name}`);
    // Unlike a second `set`, `expire` cannot undo a sign-out in another region.
    await this.#db.expire(sessionKey(token), sessionMs, local);
    return name;
  }

  async #admit(name, password, address) {
    await this.#limitRate(`address/${address}`);
    check(name, /^[a-z\d-]{3,24}$/, 'A name has 3 to 24 lowercase letters, digits or hyphens.');
    check(password, /^.{8,200}$/su, 'A password has 8 to 200 characters.');
  }

  async #limitRate(caller) {
    const { requestsMax, windowMs } = rateLimit;
    const counter = this.#db.counter(`shop/rate/${caller}/${Math.floor(this.#now() / windowMs)}`);
    const { value } = await counter.add(1, { ...local, expiresInMs: 2 * windowMs });
    if (value > requestsMax) throw new ShopError(429, 'Too many requests. Wait a few seconds.');
  }
}

/** Keys stay readable in Skerry's history, so they hold only a hash of the token. */
export const sessionKey = (token) => `shop/session/${createHash('sha256').update(token).digest('hex')}`;
const ordersKey = (name) => `shop/orders/${name}`;
const productOf = (item) => item.split('/')[0];
const parseOrders = (text) => JSON.parse(text ?? '[]');

/** Finds the order that has any of the items. The items of a sold-out order return to the cart. */
function orderWith(orders, items) {
  return orders.find((order) => order.state !== 'sold out' && order.items.some((item) => items.includes(item)));
}

/** An outage is expected, and only delays an order. */
export function logFault(error) {
  if (!['later', 'otherNode'].includes(error.retry)) console.error(error);
}

function checkItems(items) {
  if (!Array.isArray(items) || items.length === 0 || items.length > 50 || new Set(items).size < items.length)
    throw new ShopError(400, 'An order has 1 to 50 items.');
  for (const item of items) check(item, new RegExp(`^(${products.join('|')})/[\\w-]{1,36}$`), 'There is no such item.');
}

function check(text, pattern, message) {
  if (typeof text !== 'string' || !pattern.test(text)) throw new ShopError(400, message);
}
