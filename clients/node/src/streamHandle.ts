/** A stream with its types and the schemas of one version, as `messaging generate` writes it. */

import { notText } from "./mistakes";

/** A schema as the stack registers it. */
export interface SchemaDefinition {
  readonly type: "AVRO" | "PROTOBUF" | "JSON";
  readonly schema: string;
  /** The stream's message in a Protobuf file. */
  readonly message?: string;
  /** Every shared type that it needs, each after those that it uses. */
  readonly references?: readonly (SchemaDefinition & { readonly name: string; readonly subject: string })[];
}

export interface StreamDefinition {
  readonly name: string;
  /** The version in the catalogue's history. A registry may count differently. */
  readonly version: number;
  /** null in a plain topic, whose values are bytes. */
  readonly value: SchemaDefinition | null;
  /** null if keys are text. */
  readonly key: SchemaDefinition | null;
  /** The names of its dead letter queues. */
  readonly queues?: readonly string[];
  /** The most of any stack. */
  readonly partitions?: number;
  /** The topic's settings, by which the test kit refuses what brokers would. */
  readonly settings?: Readonly<Record<string, string>>;
}

declare const TYPES: unique symbol;

/**
 * Stands for a stream wherever its name is taken. Clients write and read with its schemas, whatever was registered
 * since. `Value` and `Key` are as a handler gets them; `Input` is as `send` takes it, where fields with defaults are optional.
 */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- without arguments, it stands for every handle
export class StreamHandle<Value = any, Key = any, Input = Value> {
  /** Exists only for the compiler: a wrong value must not widen the types. */
  declare readonly [TYPES]: (types: [Value, Key, Input]) => [Value, Key, Input];
  readonly name: string;
  readonly version: number;

  constructor(readonly definition: StreamDefinition) {
    if (typeof (definition as StreamDefinition | undefined)?.name !== "string") {
      throw new TypeError("a StreamHandle takes a stream's definition: import the handle from the module that `messaging generate` writes");
    }
    this.name = definition.name;
    this.version = definition.version;
  }

  /** Handles for the stream's dead letter queues, which are read with the stream's schemas. */
  get queues(): StreamHandle<Value, Key, Input>[] {
    return (this.definition.queues ?? []).map((name) => new StreamHandle({ ...this.definition, name, queues: [] }));
  }

  toString(): string {
    return this.name;
  }
}

/** A stream's handle, or its name. */
export type Stream = StreamHandle | string;

/** Matches a handle, for types that infer its `Value` and `Key`. */
export interface Typed<Value, Key> {
  [TYPES]: (types: never) => [Value, Key, unknown];
}

/** What `send` takes as a stream's value. For a choice of streams, it must fit each. */
export type InputOf<Given extends Stream> = Written<Given, 2>;

/** What `send` takes as a stream's key. */
export type KeyOf<Given extends Stream> = Written<Given, 1>;

type Written<Given extends Stream, Place extends 1 | 2> = (
  Given extends { [TYPES]: (types: never) => infer Types extends [unknown, unknown, unknown] } ? (part: Types[Place]) => void : (part: unknown) => void
) extends (part: infer Part) => void
  ? Part
  : never;

export function nameOf(stream: Stream): string {
  return stream instanceof StreamHandle ? stream.name : stream;
}

export function handleOf(stream: Stream): StreamHandle | undefined {
  return stream instanceof StreamHandle ? stream : undefined;
}

/** Says what is wrong with an argument that must be a stream. */
export function notStream(given: unknown): string | undefined {
  return given instanceof StreamHandle ? undefined : notText("topic", given)?.replace("a string", "a string or a stream's handle");
}
