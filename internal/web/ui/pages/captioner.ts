// The page on which a captioner types (/captioner#KEY). The key takes the place of a login.
import { call, failed, ignoreFailure } from "../api/call.ts";
import { el, find } from "../dom.ts";
import { say } from "../i18n.ts";
import { Transcript } from "../livecaptions/transcript.ts";
import "../words/livecaptions.ts";
import { nameTab, startPage, whileSeen } from "./common.ts";

type State = "live" | "rehearsal" | "off" | "revoked" | "offline";

/** Older text is of no use to viewers, and is given up. In ms. */
const maxAge = 8000;
const attemptTimeout = 3000;
const retryDelay = 500;

startPage();
const url = `/closedcaption?cid=${encodeURIComponent(location.hash.slice(1))}`;
const input = find<HTMLInputElement>("#caption-text");
const sent = new Transcript(find("#sent"));
let seq = Math.floor(Math.random() * 2 ** 30); // captioners may share a link
let sending = Promise.resolve();
let onAir = false;

function showState(state: State): void {
  if (state !== "offline") onAir = state === "live";
  say(find("#caption-state"), `captioner.state.${state}`);
  find("#caption-state").setAttribute("data-state", state);
  find("#caption-form").hidden = state === "revoked";
}

async function post(body: string): Promise<State> {
  const stop = new AbortController();
  setTimeout(() => stop.abort(), attemptTimeout);
  const response = await fetch(`${url}&seq=${seq}`, { method: "POST", body, signal: stop.signal }).catch(ignoreFailure);
  if (response?.status === 403) return "revoked";
  return (response?.headers.get("Caption-State") as State | null) ?? "offline";
}

async function deliver(text: string, deadline: number): Promise<void> {
  let state: State = "offline";
  seq++;
  while (state === "offline" && performance.now() < deadline) {
    state = await post(text);
    showState(state);
    if (state === "offline") await new Promise((resolve) => setTimeout(resolve, retryDelay));
  }
  if (state === "live" || state === "rehearsal") {
    sent.add([{ text }]);
  } else if (text.trim()) {
    const notice = el("p", { class: "outcome bad" });
    say(notice, "captioner.lost", { text: text.trim() });
    sent.add([{ text: "\n" }]);
    find("#sent").append(notice);
    sent.scrollToEnd();
  }
}

function send(text: string): void {
  // Text that was typed off the air is not retried, because the stream may go live meanwhile.
  const deadline = performance.now() + (onAir ? maxAge : retryDelay);
  input.value = "";
  sending = sending.then(() => deliver(text, deadline));
}

find("#caption-form").addEventListener("submit", (event) => {
  event.preventDefault();
  send(`${input.value}\n`);
  input.focus();
});
input.addEventListener("input", (event) => {
  const composing = event instanceof InputEvent && event.isComposing;
  if (find<HTMLInputElement>("#each-word").checked && !composing && /\S\s$/.test(input.value)) send(input.value);
});
addEventListener("hashchange", () => location.reload());
whileSeen(3000, async () => {
  try {
    const status = await call<{ name: string; language: string; state: State }>("GET", url);
    find("#name").textContent = status.name;
    nameTab(status.name);
    input.lang = status.language;
    showState(status.state);
  } catch (error) {
    showState(failed(error, 403) ? "revoked" : "offline");
  }
});
