// Everything that the shop stores in Skerry. Each region runs one Shop, with its own client.
import { createHash, randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { hashPassword, isPassword } from './passwords.mjs';

export const initialStock = { tea: 600, mug: 90, lamp: 12 };
export const sessionMs = 3_600_000;
export const rateLimit = { requestsMax: 20, windowMs: 10_000 };
const cartMs = 86_400_000;
const orderMs = 30 * 86_400_000;

/** Needs only one node. Other calls need a quorum of this region's nodes. */
const local = { consistent: false };
/** Needs two of the three regions, and survives the loss of any one. */
const majority = { regions: 'majority' };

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

  /** Creates an account, and returns a session token. */
  async signUp({ name, password, address }) {
    await this.#limitRate(`address/${address}`);
    checkCredentials(name, password);
    const hash = await hashPassword(password);
    // A swap has one winner in all regions.
    const { outcome } = await this.#db.swap(`shop/user/${name}`, hash, null);
    if (outcome === 'refused') throw new ShopError(409, `The name ${name} is taken.`);
    return this.#startSession(name);
  }

  /** Returns a session token. */
  async signIn({ name, password, address }) {
    await this.#limitRate(`address/${address}`);
    checkCredentials(name, password);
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
    return Promise.all(Object.keys(initialStock).map(read));
  }

  /** Returns the region that serves this shop, and the regions that it cannot reach. */
  async links() {
    const regions = await this.#db.regions();
    const named = (wanted) => regions.filter(({ state }) => state === wanted).map(({ region }) => region);
    return { servedBy: named('self')[0], unreachable: named('down') };
  }

  async account(token) {
    const name = await this.#authenticate(token);
    const orders = [];
    for await (const { value } of this.#db.entries(`shop/order/${name}/`, local)) orders.push(JSON.parse(value));
    return { name, cart: await this.#cart(name), orders: orders.sort((a, b) => b.placedAtMs - a.placedAtMs) };
  }

  /** Each product is one field of a map, so concurrent changes of different products merge. */
  async setQuantity(token, { product, quantity }) {
    const name = await this.#beginAction(token);
    if (!Object.keys(initialStock).includes(product)) throw new ShopError(400, 'There is no such product.');
    if (!Number.isInteger(quantity) || quantity < 0 || quantity > 9)
      throw new ShopError(400, 'The quantity must be an integer from 0 to 9.');
    const cart = this.#db.map(`shop/cart/${name}`);
    const options = { ...local, expiresInMs: cartMs };
    await (quantity === 0 ? cart.remove(product, options) : cart.update({ [product]: quantity }, options));
  }

  /**
   * Orders the cart. The caller chooses the ID, so that it can repeat the call without ordering twice.
   * The order is `confirmed` once a second region has it. Until then, it would be lost with this region.
   */
  async checkOut(token, { id }) {
    const name = await this.#beginAction(token);
    check(id, /^[\w-]{1,64}$/, 'An order ID has 1 to 64 letters, digits or hyphens.');
    const existing = await this.#db.get(`shop/order/${name}/${id}`);
    const { region } = existing.value === null ? await this.#placeOrder(name, id, existing.region) : existing;
    // Only the region that committed the order can confirm it, even if this client has failed over since.
    const { valid } = await this.#db.inRegion(region).replicated({ blocking: false, timeoutMs: 2_000 });
    return { id, confirmed: valid };
  }

  async #placeOrder(name, id, region) {
    // A consistent read returns only what the region has committed, so the transaction finds these items.
    const items = (await this.#db.map(`shop/cart/${name}`).get()).value ?? {};
    const products = Object.keys(items);
    if (products.length === 0) throw new ShopError(409, 'Your cart is empty.');
    const key = `shop/order/${name}/${id}`;
    const sale = {
      if: [{ key, value: null }],
      then: [
        // A region takes only from its own share, so disconnected regions never sell the same item.
        ...products.map((product) => ({ boundedCounter: `shop/stock/${product}`, take: items[product] })),
        { set: key, value: JSON.stringify({ id, items, placedAtMs: this.#now() }), expiresInMs: orderMs },
        { map: `shop/cart/${name}`, remove: products, expiresInMs: cartMs },
      ],
    };
    for (const pauseMs of [0, 200, 400, 800]) {
      await sleep(pauseMs);
      // A regional condition never fails over by itself, so this names the region that serves the shop now.
      const response = await this.#db.inRegion(region).txn(sale, { scope: 'region' });
      if (!response.short?.length) return response;
      // This region's share is too small, and it has requested more from the others.
      const soldOut = (await this.stock()).find(({ product, total }) => total < items[product]);
      if (soldOut) throw new ShopError(409, `Not enough in stock: ${soldOut.product}.`);
    }
    throw new ShopError(409, 'The remaining stock is in another region. Try again later.');
  }

  async #cart(name) {
    return (await this.#db.map(`shop/cart/${name}`).get(local)).value ?? {};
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

  async #limitRate(caller) {
    const { requestsMax, windowMs } = rateLimit;
    const counter = this.#db.counter(`shop/rate/${caller}/${Math.floor(this.#now() / windowMs)}`);
    const { value } = await counter.add(1, { ...local, expiresInMs: 2 * windowMs });
    if (value > requestsMax) throw new ShopError(429, 'Too many requests. Wait a few seconds.');
  }
}

/** Keys stay readable in Skerry's history, so they hold only a hash of the token. */
function sessionKey(token) {
  return `shop/session/${createHash('sha256').update(token).digest('hex')}`;
}

function checkCredentials(name, password) {
  check(name, /^[a-z\d-]{3,24}$/, 'A name has 3 to 24 lowercase letters, digits or hyphens.');
  check(password, /^.{8,200}$/su, 'A password has 8 to 200 characters.');
}

function check(text, pattern, message) {
  if (typeof text !== 'string' || !pattern.test(text)) throw new ShopError(400, message);
}
