// A volunteer's phone in a hall check. internal/admin/hallcheck/phone.go has the protocol.
import { el, find } from "../dom.ts";
import { field, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { ScreenKeeper } from "../pocket/screen.ts";
import "../words/hallcheck.ts";
import type { Check, Spot } from "./api.ts";
import { spotResult } from "./spot.ts";

/** The close codes after which the phone does not reconnect. */
const refusals: Record<number, "ended" | "full" | "outside"> = { 4000: "ended", 4001: "full", 4003: "outside" };
const closeMeasuring = 4002;

// In ms.
const reportInterval = 20;
const idleReportInterval = 1000;
const reconnectDelay = 2000;
/** A timer that is this late means that the phone is overloaded. */
const busyDelay = 100;

const result = el("div", { id: "volunteer-result" });

/** Reports the received bytes until the socket closes. */
function acknowledge(socket: WebSocket): void {
  let received = 0;
  let busy = 0;
  let tickedAt = performance.now();
  let reported = { received, at: tickedAt };
  socket.addEventListener("message", ({ data }) => {
    if (data instanceof ArrayBuffer) received += data.byteLength;
  });
  const timer = setInterval(() => {
    const now = performance.now();
    if (now - tickedAt > busyDelay) busy += Math.round(now - tickedAt);
    tickedAt = now;
    const isDue = received > reported.received || now - reported.at > idleReportInterval;
    if (!isDue || socket.readyState !== WebSocket.OPEN) return;
    socket.send(JSON.stringify({ received, busy }));
    reported = { received, at: now };
  }, reportInterval);
  socket.addEventListener("close", () => clearInterval(timer));
}

/** Takes part until the link ends, and then calls done. */
function connect(key: string, spot: string, done: () => void): void {
  const url = `${location.origin.replace("http", "ws")}/phone-test/socket?${new URLSearchParams({ key, spot })}`;
  const socket = new WebSocket(url);
  socket.binaryType = "arraybuffer";
  acknowledge(socket);
  const step = find("#volunteer-step");
  let measured = false;
  socket.addEventListener("message", ({ data }) => {
    if (typeof data !== "string") return;
    const status: Spot & Pick<Check, "phase"> = JSON.parse(data);
    measured = status.phase === "done";
    say(step, status.phase === "waiting" ? "hallcheck.volunteer.waiting" : "hallcheck.volunteer.measuring");
    result.replaceChildren(el("h2", { dir: "auto" }, status.name), spotResult(status));
    step.before(result);
  });
  socket.addEventListener("close", ({ code }) => {
    const outcome = measured ? "done" : refusals[code];
    if (outcome) {
      say(step, `hallcheck.volunteer.${outcome}`);
      done();
      return;
    }
    say(step, code === closeMeasuring ? "hallcheck.volunteer.late" : "hallcheck.volunteer.lost");
    setTimeout(() => connect(key, spot, done), reconnectDelay);
  });
}

/** Asks for the spot's name and joins the check. The test of the locked screen is offered afterwards. */
export function volunteer(key: string): void {
  const form = find<HTMLFormElement>("#volunteer-form");
  const screen = new ScreenKeeper();
  say(find("h1"), "hallcheck.title");
  find("#intro").hidden = true;
  find("#intro-heading").hidden = false;
  find("#volunteer").hidden = false;
  onSubmit(form, {
    send: async () => {
      form.hidden = true;
      say(find("#volunteer-step"), "hallcheck.volunteer.lost");
      find("#volunteer-step").focus();
      void screen.set(true);
      connect(key, field(form, "spot").value, () => {
        void screen.set(false);
        find("#intro").hidden = false;
      });
    },
  });
}
