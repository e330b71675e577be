/** Messages that come from no broker. */

import { Message, type MessageOf } from "../consuming/message";
import { plainMessage, withKey } from "../encoding";
import { coderOfHandle } from "../handleSchemas";
import type { Coder } from "../language";
import { notHeaders, notOptions } from "../mistakes";
import { BYTES, type Decoder } from "../consuming/reading";
import { type InputOf, type KeyOf, nameOf, notStream, type Stream, StreamHandle } from "../streamHandle";
import { type Header, type Headers, listed, type Rec } from "../transport";

export interface MessageOptions<Topic extends Stream = string, Key = unknown> {
  /** As the handler gets it. Default: null. */
  key?: Key;
  /** Text becomes a Buffer, as in Kafka. */
  headers?: Headers;
  /** The name of its stream, or a handle, which gives the message its types. Default: "test". */
  topic?: Topic;
  /** `deliver` keeps the order, and makes batches, within each partition. Default: 0. */
  partition?: number;
  /** `deliver` raises it if it is not above that of the message before. Default: 0. */
  offset?: string | number;
  /** Milliseconds since 1970. Default: the present time. */
  timestamp?: number;
  /** For calling a handler directly; `deliver` counts by itself. Default: 1. */
  attempt?: number;
}

type OptionsWith<Handle extends StreamHandle> = MessageOptions<Handle, NoInfer<KeyOf<Handle>> | null> & { topic: Handle };

const OPTIONS = ["key", "headers", "topic", "partition", "offset", "timestamp", "attempt"];

const coders = new WeakMap<StreamHandle, (Coder | undefined)[]>();

/** A message for a handler; null is a tombstone. Only with a handle as its topic is it checked, and gets its defaults. */
export function message<Value>(value: Value, options?: MessageOptions): Message<Value>;
export function message<Handle extends StreamHandle>(value: null, options: OptionsWith<Handle>): MessageOf<Handle, true>;
export function message<Handle extends StreamHandle>(value: NoInfer<InputOf<Handle>>, options: OptionsWith<Handle>): MessageOf<Handle>;
export function message<Value>(value: Value, options: MessageOptions<Stream> = {}): Message<Value> {
  const mistake = notOptions("the second argument", options, OPTIONS) ?? notHeaders(options.headers) ?? notStream(options.topic ?? "");
  if (mistake) throw new TypeError(`${mistake}. Call message(value, { ${OPTIONS.join(", ")} })`);
  const { key = null, headers = {}, topic = "test", partition = 0, offset = 0, timestamp = Date.now(), attempt = 1 } = options;
  const valueAs = (_: Buffer, { typeName }: { typeName: string }): Value => {
    if ((value as { $typeName?: string }).$typeName === typeName) return value;
    throw new TypeError(`valueAs needs a ${typeName}: pass one to message(), or use FakeProducer.messages()`);
  };
  const position = { topic: nameOf(topic), partition, offset: Number(offset), timestamp };
  if (topic instanceof StreamHandle) return byHandle(topic, value, key, { ...position, headers: stored(listed(headers)) }, attempt) as Message<Value>;
  const rawKey = typeof key === "string" || key instanceof Uint8Array ? Buffer.from(key) : null;
  const record = { ...position, key: rawKey, value: value === null ? null : Buffer.alloc(0), headers: stored(listed(headers)) };
  return new Message(value, record, { ...BYTES, key: () => key, valueAs }, attempt);
}

/** Writes a message by a handle's schemas, and reads it again. */
function byHandle(handle: StreamHandle, value: unknown, key: unknown, rest: Omit<Rec, "key" | "value">, attempt: number): Message {
  if (!coders.has(handle)) coders.set(handle, [coderOfHandle(handle, "value"), coderOfHandle(handle, "key")]);
  const [coder, ofKey] = coders.get(handle)!;
  if (!coder) {
    const encoded = plainMessage(handle.name, value, key);
    return new Message(encoded.value, { ...rest, ...encoded }, BYTES, attempt);
  }
  const encoded = withKey(handle.name, value, value === null ? null : { bytes: coder.write(value), coder }, key, ofKey);
  const decoder: Decoder = {
    ...BYTES,
    key: (topic, bytes) => (ofKey && bytes ? ofKey.read(bytes, ofKey) : BYTES.key(topic, bytes)),
    valueAs: (bytes, generated) => {
      if (!coder.readAs) throw new TypeError(`only Protobuf has generated code, and ${handle.name} has another language`);
      return coder.readAs(bytes, generated);
    },
  };
  return new Message(encoded.value && coder.read(encoded.value, coder), { ...rest, ...encoded }, decoder, attempt);
}

/** Headers as a consumer gets them. */
export function stored(headers: Header[]): Header[] {
  return headers.map(([name, content]) => [name, asBytes(content)]);
}

export function asBytes(content: Buffer | string | null | undefined): Buffer | null {
  return content === null || content === undefined ? null : Buffer.from(content);
}
