/** Protobuf's scalar types: which values each takes, and how they are written and read. */

import { type DescField, ScalarType } from "@bufbuild/protobuf";
import { type BinaryReader, WireType } from "@bufbuild/protobuf/wire";

import { whole } from "../avro/binary";
import type { Output } from "../output";
import { isText } from "../utf8";

export interface Scalar {
  wireType: WireType;
  /** Whether it has 64 bits, and so takes BigInts. */
  isLong: boolean;
  /** The value of a field that is not written. */
  zero: unknown;
  fits: (value: unknown) => boolean;
  write: (output: Output, value: never) => void;
  read: (input: BinaryReader) => unknown;
}

const { Varint, Bit32, Bit64, LengthDelimited } = WireType;

const isNumber = (value: unknown): value is number => typeof value === "number";
const isFloat = (value: unknown): boolean => isNumber(value) && (Number.isFinite(Math.fround(value)) || !Number.isFinite(value));
const isInt32 = (value: unknown): boolean => isNumber(value) && (value | 0) === value;
const isUint32 = (value: unknown): boolean => isNumber(value) && value >>> 0 === value;
/** These two get only BigInts and safe integers. */
const isInt64 = (value: unknown): boolean => typeof value !== "bigint" || BigInt.asIntN(64, value) === value;
const isUint64 = (value: unknown): boolean => (typeof value === "bigint" ? BigInt.asUintN(64, value) === value : (value as number) >= 0);
const isBoolean = (value: unknown): boolean => typeof value === "boolean";
const isBytes = (value: unknown): boolean => value instanceof Uint8Array;

function writeBytes(output: Output, bytes: Uint8Array): void {
  output.varint(bytes.length);
  output.fixed(bytes);
}

function scalar(wireType: WireType, fits: Scalar["fits"], write: Scalar["write"], read: Scalar["read"], zero: unknown = 0): Scalar {
  return { wireType, isLong: false, zero, fits, write, read };
}

function long(wireType: WireType, fits: Scalar["fits"], write: Scalar["write"], read: (input: BinaryReader) => bigint | string): Scalar {
  return { wireType, isLong: true, zero: 0, fits, write, read: (input) => whole(BigInt(read(input))) };
}

export const SCALARS: Record<ScalarType, Scalar> = {
  [ScalarType.DOUBLE]: scalar(Bit64, isNumber, (output, value) => output.double(value), (input) => input.double()),
  [ScalarType.FLOAT]: scalar(Bit32, isFloat, (output, value) => output.float(value), (input) => input.float()),
  [ScalarType.INT32]: scalar(Varint, isInt32, (output, value) => output.varint(value), (input) => input.int32()),
  [ScalarType.SINT32]: scalar(Varint, isInt32, (output, value) => output.long(value), (input) => input.sint32()),
  [ScalarType.SFIXED32]: scalar(Bit32, isInt32, (output, value) => output.fixed32(value), (input) => input.sfixed32()),
  [ScalarType.UINT32]: scalar(Varint, isUint32, (output, value) => output.varint(value), (input) => input.uint32()),
  [ScalarType.FIXED32]: scalar(Bit32, isUint32, (output, value) => output.fixed32(value), (input) => input.fixed32()),
  [ScalarType.INT64]: long(Varint, isInt64, (output, value) => output.varint(value), (input) => input.int64()),
  [ScalarType.SINT64]: long(Varint, isInt64, (output, value) => output.long(value), (input) => input.sint64()),
  [ScalarType.SFIXED64]: long(Bit64, isInt64, (output, value) => output.fixed64(value), (input) => input.sfixed64()),
  [ScalarType.UINT64]: long(Varint, isUint64, (output, value) => output.varint(value), (input) => input.uint64()),
  [ScalarType.FIXED64]: long(Bit64, isUint64, (output, value) => output.fixed64(value), (input) => input.fixed64()),
  [ScalarType.BOOL]: scalar(Varint, isBoolean, (output, value) => output.byte(Number(value)), (input) => input.bool(), false),
  [ScalarType.STRING]: scalar(LengthDelimited, isText, (output, value) => output.string(value, false), (input) => input.string(), ""),
  [ScalarType.BYTES]: scalar(LengthDelimited, isBytes, writeBytes, (input) => Buffer.from(input.bytes()), Buffer.alloc(0)),
};

/** The type of a field's values, unless they are messages. An enum's are numbers. */
export function scalarOf(field: Pick<DescField, "scalar">): Scalar {
  return SCALARS[field.scalar ?? ScalarType.INT32];
}

/** The wire type of one value of a field. */
export function wireTypeOf(field: DescField): WireType {
  if (!field.message) return scalarOf(field).wireType;
  return field.delimitedEncoding ? WireType.StartGroup : LengthDelimited;
}
