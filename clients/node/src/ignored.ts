/** Finds settings that the client would accept and then not honour. */

import { SettingsError } from "./errors";
import type { Settings } from "./transport";

/** The consumer's settings that at-least-once delivery requires. */
export const FIXED = { "enable.auto.commit": true, "enable.auto.offset.store": false, "enable.partition.eof": true };

const REASONS = {
  dr_cb: "send() returns a promise of the delivery",
  dr_msg_cb: "send() returns a promise of the delivery",
  rebalance_cb: "this client assigns partitions itself",
  queue_non_empty_cb: "this client fetches messages itself",
  "delivery.report.only.error": "this client needs a report on each message",
  "statistics.interval.ms": "this client does not pass on librdkafka's statistics",
  "transactional.id": "this client has no transactions",
};
const OF_SASL = ["sasl.username", "sasl.password", "sasl.oauthbearer.client.id", "oauthbearer_token_refresh_cb"];

/** A setting as librdkafka reads it; empty if it is not set. */
export function textOf(value: unknown): string {
  const isPlain = typeof value === "string" || typeof value === "number" || typeof value === "boolean";
  return isPlain || Buffer.isBuffer(value) ? value.toString() : "";
}

/** Throws a SettingsError that names all such settings. A producer has no `group`. */
export function refuseIgnored(kafka: Settings, group?: string): void {
  const faults = Object.entries(REASONS)
    .filter(([name]) => kafka[name] && kafka[name] !== "false")
    .map(([name, reason]) => `remove ${name}: ${reason}`);
  const protocol = textOf(kafka["security.protocol"]).toUpperCase() || "PLAINTEXT";
  const login = OF_SASL.filter((name) => kafka[name]);
  if (login.length && !protocol.startsWith("SASL")) {
    faults.push(`security.protocol is ${protocol}, which ignores ${login.join(" and ")}: set it to SASL_SSL or SASL_PLAINTEXT, or remove the login`);
  }
  if (group !== undefined) faults.push(...consumerFaults(kafka, group));
  if (faults.length) throw new SettingsError(faults.join("; "));
}

function consumerFaults(kafka: Settings, group: string): string[] {
  const faults = Object.entries(FIXED)
    .filter(([name, needed]) => textOf(kafka[name] ?? needed) !== String(needed))
    .map(([name, needed]) => `${name} must be ${String(needed)} here`);
  const named = textOf(kafka["group.id"] ?? group);
  if (named !== group) faults.push(`group.id or consumer.groupId is ${named}, but the group is ${group}: remove it, or make them equal`);
  return faults;
}
