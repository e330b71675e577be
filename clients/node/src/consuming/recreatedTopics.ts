/**
 * Detects that a topic was deleted and created again while a consumer read it.
 *
 * librdkafka keeps its offsets in the deleted topic, and so can skip the first messages of the new one. It reports no
 * error: only its debug log says that the topic's id has changed.
 */

import type { Settings } from "../transport";

/** An id that is not known yet is zero, which Base64 writes as 22 times A. */
const CHANGED_ID = /Topic (\S+) changed id from (?!A{22})\S+ to (?!A{22})/;

/** Adds the debug logs about topics, messages (for damage.ts) and the group (for joinState.ts) to a consumer's settings. */
export function withTopicLog(settings: Settings): Settings {
  return { ...settings, debug: [settings["debug"], "topic,msg,cgrp"].filter(Boolean).join(",") };
}

/** The topic that a line of that log shows to be recreated, if any. */
export function recreatedTopic(line: string): string | undefined {
  return CHANGED_ID.exec(line)?.[1];
}
