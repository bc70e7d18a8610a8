// "Test this phone" (/phone-test): checks playback on a phone that is left untouched and then locked.
// The result stays on the phone. With a hall check's key as the fragment, the phone first joins that check.
import { copyButton } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { volunteer } from "../hallcheck/volunteer.ts";
import { type Key, span, t } from "../i18n.ts";
import { type CheckName, Checks, type Result } from "../phonetest/checks.ts";
import { showOnLockScreen } from "../pocket/lockscreen.ts";
import { text } from "../studio/text.ts";
import "../words/phonetest.ts";
import { startPage } from "./common.ts";

const features = ["MediaSource", "ManagedMediaSource", "RTCPeerConnection", "WebTransport", "WakeLock", "MediaSession"];

startPage();
const preview = find<HTMLVideoElement>("#preview");
const report = find("#report");
const checks = new Checks(preview, instruct);

function instruct(key: Key, secondsLeft?: number): void {
  refill(find("#step"), key, () => [text("span", key)]);
  find("#remaining").textContent = secondsLeft ? span(Math.ceil(secondsLeft)) : "";
  preview.hidden = key !== "phonetest.step.playing";
  find("#skip").hidden = key !== "phonetest.step.untouched" && key !== "phonetest.step.lock";
}

function showResult(name: CheckName, { verdict, detail }: Result): void {
  const outcome = text("strong", `phonetest.verdict.${verdict}`);
  const row = el("li", { "data-verdict": verdict }, text("span", `phonetest.check.${name}`), outcome);
  if (verdict === "failed") row.append(text("p", `phonetest.advice.${name}`, { class: "hint" }));
  find("#results").append(row);
  report.append(`\n${name}: ${verdict} (${detail})`);
}

/** Leaves out the server's address, because bug reports are public. */
function describeBrowser(): string {
  return [
    "Shoal phone test",
    `browser: ${navigator.userAgent}`,
    `secure context: ${isSecureContext}`,
    `features: ${features.filter((name) => name in window).join(", ")}`,
  ].join("\n");
}

async function run(): Promise<void> {
  find("#intro").hidden = true;
  find("#step").focus();
  report.textContent = describeBrowser();
  showOnLockScreen(t("phonetest.title"), "");
  await checks.run(showResult);
  instruct("phonetest.step.done");
  find("#outcome").hidden = false;
  find("#step").focus();
}

if (/^#[A-Z2-7]+$/.test(location.hash)) volunteer(location.hash.slice(1));
// Scanning the code of a new check may change only the fragment.
addEventListener("hashchange", () => location.hash !== "#main" && location.reload());
find("#start").addEventListener("click", () => void run());
find("#skip").addEventListener("click", () => checks.skip());
find("#again").before(copyButton(() => report.textContent ?? "", "phonetest.copy"));
