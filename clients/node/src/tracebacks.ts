/** The stack of a handler's error, for the log and the dead letter. */

import { isVerdict } from "./outages";

/** With the other headers, it stays below the 16 KiB by which a queue's size limit exceeds its stream's. */
export const MOST_BYTES = 8000;
/** Characters of each error's own text: a long one must not push the frames out. */
const LONGEST_TEXT = 1000;
const MOST_CAUSES = 5;
const CUT = "\n...";

/**
 * The stacks of an error and its causes; empty if it has none, or only judges the message. It leaves out the errors'
 * other properties: those of axios have the request's credentials.
 */
export function tracebackOf(error: unknown): string {
  if (isVerdict(error)) return "";
  const stacks = new Set<string>();
  let inner = error as { stack?: unknown; cause?: unknown } | null | undefined;
  for (let depth = 0; depth <= MOST_CAUSES && typeof inner?.stack === "string"; depth++) {
    stacks.add(withShortText(inner.stack));
    inner = inner.cause as typeof inner;
  }
  const bytes = Buffer.from([...stacks].join("\nCaused by: "));
  if (bytes.length <= MOST_BYTES) return bytes.toString();
  // In a stream, the decoder keeps back a character that is cut.
  return new TextDecoder().decode(bytes.subarray(0, MOST_BYTES - CUT.length), { stream: true }) + CUT;
}

function withShortText(stack: string): string {
  const frames = stack.indexOf("\n    at ");
  const end = frames < 0 ? stack.length : frames;
  return end <= LONGEST_TEXT ? stack : `${stack.slice(0, LONGEST_TEXT)}...${stack.slice(end)}`;
}
