/** Prints what becomes of a message whose handler uses a real library: node outages.js LIBRARY URL TIMEOUT_MS [SQL] */
const { deliver, message } = require("../../clients/node/dist/testing");
const { axios, pg } = require("../node/libraries");

const [library, url, milliseconds, statement] = process.argv.slice(2);
const timeout = Number(milliseconds);
const database = { connectionString: url, connectionTimeoutMillis: timeout };

const HANDLERS = {
  async fetch() {
    const response = await fetch(url, { signal: AbortSignal.timeout(timeout) });
    if (!response.ok) throw new Error(`status ${response.status}`, { cause: response });
    await response.text();
  },
  axios: () => axios.get(url, { timeout, proxy: false }),
  "axios-signal": () => axios.get(url, { signal: AbortSignal.timeout(timeout), proxy: false }),
  async pg() {
    const client = new pg.Client(database).on("error", () => undefined);
    await client.connect().then(() => client.query(statement)).finally(() => client.end());
  },
  async "pg-pool"() {
    const pool = new pg.Pool(database).on("error", () => undefined);
    await pool.query(statement).finally(() => pool.end());
  },
};

deliver(HANDLERS[library], [message(1)], { attempts: 1, breaker: 1, watch: ({ kind, reason }) => console.log(`${kind}: ${reason}`) });
