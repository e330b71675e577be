/** Converts decimals, dates and times between the forms that programs use and those that Avro stores. */

import { whole } from "./binary";
import type { Logical } from "./schema";

const DAY = 86_400_000_000_000n;
const MILLISECOND = 1_000_000n;
const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;

/** The nanoseconds since 1970 of Dates that were read: a Date itself ends at milliseconds. */
const precise = new WeakMap<Date, bigint>();

/** Text for a decimal, a Date for a date or time. A time that no Date can hold stays a number. */
export function fromStored(logical: Logical, stored: unknown): unknown {
  if (logical.kind === "decimal") return decimalText(stored as Buffer, logical.scale);
  const number = BigInt(stored as number | bigint);
  const nanoseconds = number * (logical.kind === "date" ? DAY : logical.nanoseconds);
  const date = new Date(Number(floorDivided(nanoseconds, MILLISECOND)));
  if (Number.isNaN(date.getTime())) return stored;
  if (nanoseconds % MILLISECOND) precise.set(date, nanoseconds);
  return date;
}

/** The nanoseconds since 1970 of a valid Date; those that it was read with, unless it was changed since. */
function nanosecondsOf(date: Date): bigint {
  const milliseconds = BigInt(date.getTime());
  const read = precise.get(date);
  return read !== undefined && floorDivided(read, MILLISECOND) === milliseconds ? read : milliseconds * MILLISECOND;
}

/** A Date in the unit of its type, and whether that is all of it. */
export function storedTime(logical: Exclude<Logical, { kind: "decimal" }>, date: Date): [number | bigint, boolean] {
  const unit = logical.kind === "date" ? DAY : logical.nanoseconds;
  const nanoseconds = nanosecondsOf(date);
  return [whole(floorDivided(nanoseconds, unit)), nanoseconds % unit === 0n];
}

export function copyOfDate(date: Date): Date {
  const copy = new Date(date.getTime());
  if (precise.has(date)) precise.set(copy, precise.get(date)!);
  return copy;
}

/** The bytes of a decimal; undefined if the text is no number, or has more digits than the type allows. */
export function storedDecimal(text: string, precision: number, scale: number, size?: number): Buffer | undefined {
  const number = unscaled(text, precision, scale);
  if (number === undefined) return undefined;
  const length = size ?? (number ? ((number < 0n ? ~number : number).toString(2).length >> 3) + 1 : 1);
  return Buffer.from(BigInt.asUintN(8 * length, number).toString(16).padStart(2 * length, "0"), "hex");
}

function unscaled(text: string, precision: number, scale: number): bigint | undefined {
  const [, sign = "", integer = "", fraction = "", exponent = "0"] = DECIMAL.exec(text.trim()) ?? [];
  const digits = (integer + fraction).replace(/^0+(?=.)/, "");
  const zeros = Number(exponent) - fraction.length + scale;
  if (!digits) return undefined;
  if (digits === "0") return 0n;
  if (zeros > precision || !/^0*$/.test(zeros < 0 ? digits.slice(zeros) : "")) return undefined;
  const moved = zeros < 0 ? digits.slice(0, zeros) : digits + "0".repeat(zeros);
  return moved && moved.length <= precision ? BigInt(sign + moved) : undefined;
}

function decimalText(bytes: Buffer, scale: number): string {
  const number = bytes.length ? BigInt.asIntN(8 * bytes.length, BigInt(`0x${bytes.toString("hex")}`)) : 0n;
  const digits = String(number < 0n ? -number : number).padStart(scale + 1, "0");
  const point = digits.length - scale;
  return (number < 0n ? "-" : "") + digits.slice(0, point) + (scale ? `.${digits.slice(point)}` : "");
}

function floorDivided(number: bigint, divisor: bigint): bigint {
  return number / divisor - (number % divisor < 0n ? 1n : 0n);
}
