// "Check this hall" (/my/hall-check?stream=ID). Only an administrator can load the server and the
// Wi-Fi. Others check the source and the line, and get the code of the phone test.
import { isLocal } from "../address.ts";
import { type Board, getBoard } from "../api/board.ts";
import { path } from "../api/call.ts";
import { button } from "../buttons.ts";
import { copyButton } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { type Budget, budgetUrl, type Check, checkUrl, command, getBudget, getCheck } from "../hallcheck/api.ts";
import { takePart } from "../hallcheck/connection.ts";
import { Equipment } from "../hallcheck/equipment.ts";
import { showEstimate } from "../hallcheck/estimate.ts";
import { writeReport } from "../hallcheck/report.ts";
import { spotItems } from "../hallcheck/spot.ts";
import { bitRate, type Key, number, remember, remembered, say, t } from "../i18n.ts";
import { addressFor } from "../share.ts";
import { text } from "../studio/text.ts";
import "../words/form.ts";
import "../words/hallcheck.ts";
import { isAdmin, startMyPage, whileSeen } from "./common.ts";

const bitRates = [128e3, 300e3, 500e3, 1e6, 1.5e6, 2e6, 3e6, 4e6, 6e6];
const defaultBitRate = 1e6;
const guestsKey = "shoal.hall.guests";

const admin = isAdmin(await startMyPage());
const stream = new URLSearchParams(location.search).get("stream") ?? "";
const [guestUrl, { qrCode }] = await Promise.all([addressFor(stream), import("../qr.ts")]);
const equipment = new Equipment(stream, admin);
const rateChoice = find<HTMLSelectElement>("#bit-rate");
const guestsField = find<HTMLInputElement>("#guests");
let estimate: Budget | undefined;
let board: Board | undefined;
let wasMeasuring = false;
let openKey = "";
/** The key of the check that this page has joined. */
let joinedKey = "";

/** Adds a button that refreshes the page after its action. */
function addAction(place: string, id: string, key: Key, kind: string, act: () => Promise<unknown>): HTMLElement {
  const failure = find(`${place} > .outcome`);
  const node = button(key, kind, failure, async () => {
    await act();
    await refresh();
    if (!node.offsetParent) find(id === "apply-budget" ? "#budget-text" : "#wifi-heading").focus();
  });
  node.id = id;
  failure.before(node);
  return node;
}

const start = addAction("#actions", "start", "hallcheck.start", "strong", async () => {
  if (admin) await command("POST", checkUrl);
  await equipment.check();
});
const measure = addAction("#actions", "measure", "hallcheck.measure", "strong", async () => {
  await command("POST", `${checkUrl}/measure`, { qualities: await equipment.qualities() });
});
const joinHere = addAction("#actions", "join-here", "hallcheck.here", "", async () => {
  joinedKey = openKey;
  void takePart(joinedKey, t("hallcheck.here.name")).then(() => {
    joinedKey = "";
  });
});
const cancel = addAction("#actions", "cancel", "form.cancel", "", () => command("DELETE", checkUrl));
const apply = addAction("#apply", "apply-budget", "hallcheck.apply", "strong", () =>
  command("PUT", budgetUrl, estimate),
);
if (admin) addAction("#budget", "remove-budget", "hallcheck.remove", "slim", () => command("DELETE", budgetUrl));

/** Shows the QR code of the phones' page, or nothing if the fragment is undefined. */
function showCode(fragment: string | undefined): void {
  refill(find("#code"), [fragment], () => {
    if (fragment === undefined) return [];
    if (!guestUrl) return [text("p", "qr.local", { class: "hint" })];
    const url = new URL(`/phone-test${fragment}`, guestUrl).href;
    return [qrCode(url), el("code", { class: "hint" }, url)];
  });
}

function showProgress(check: Check): void {
  const { phase, key, onAir, broadcasts, spots, unconnected, progress, failure } = check;
  const isInviting = phase === "waiting" && !onAir;
  const measuring = key !== "" && phase !== "waiting";
  find("#broadcast-running").hidden = !onAir;
  refill(find("#broadcasts"), broadcasts, () => broadcasts.map((name) => el("li", { dir: "auto" }, name)));
  find("#instruction").hidden = onAir && phase === "waiting";
  say(find("#instruction"), `hallcheck.phase.${phase}`);
  find("#stopped").hidden = !failure;
  if (failure) say(find("#stopped"), `hallcheck.stopped.${failure.reason}`, { name: failure.spot });
  Object.assign(find("#progress"), { hidden: !measuring, value: progress });
  showCode(isInviting ? `#${key}` : undefined);
  find("#android-hint").hidden = !isInviting;
  refill(find("#spots"), [spots, unconnected], () => spotItems(check));
  find("#unconnected").hidden = unconnected.length === 0;
  openKey = key;
  joinHere.hidden = !isInviting || joinedKey === key || spots.length > 0 || !isLocal(location.hostname);
  start.hidden = key !== "" || onAir;
  start.classList.toggle("strong", phase !== "done");
  measure.hidden = phase !== "waiting" || spots.length === 0 || onAir || equipment.busy;
  cancel.hidden = key === "";
  if (wasMeasuring && phase === "done") find("#answer").focus();
  wasMeasuring = measuring;
}

async function refreshCheck(budget: Budget | null): Promise<void> {
  const rate = Number(rateChoice.value);
  const check = await getCheck(rate);
  if (rate !== Number(rateChoice.value)) return;
  const phones = check.limits[0]?.phones ?? 0;
  estimate = { phones, bitRate: rate };
  apply.hidden = phones === 0 || (budget?.phones === phones && budget.bitRate === rate);
  showEstimate(check, rate, guestsField.validity.valid ? Number(guestsField.value) : 0);
  const hasJustEnded = wasMeasuring && check.phase === "done";
  showProgress(check);
  // The board is read after the measurement, because heat and a weak power supply show under load.
  if (hasJustEnded) await equipment.checkServer();
  board = check.phase === "done" ? (board ?? (await getBoard(""))) : undefined;
  const report = board ? writeReport(check, rate, board, equipment) : "";
  refill(find("#report"), report, () => [new Text(report)]);
}

async function refresh(): Promise<void> {
  try {
    const [budget] = await Promise.all([getBudget(), equipment.refresh()]);
    find("#budget").hidden = !budget;
    if (budget)
      say(find("#budget-text"), "hallcheck.budget", { n: number(budget.phones), rate: bitRate(budget.bitRate) });
    if (admin) await refreshCheck(budget);
    else start.hidden = !equipment.line?.connected;
    showFailure(find("#failure"), undefined);
  } catch (error) {
    showFailure(find("#failure"), error);
  }
}

for (const action of [start, measure, joinHere, cancel]) action.hidden = true;
if (stream) find<HTMLAnchorElement>("#to-stream").href = path`/studio/${stream}`;
if (!admin) {
  say(find("#instruction"), "hallcheck.notAdmin");
  showCode("");
  find("#android-hint").hidden = false;
}
find("#audience").hidden = !admin;
guestsField.value = remembered(guestsKey) ?? "";
guestsField.addEventListener("input", () => {
  remember(guestsKey, guestsField.value);
  void refresh();
});
rateChoice.append(...bitRates.map((rate) => new Option(bitRate(rate), String(rate), false, rate === defaultBitRate)));
rateChoice.addEventListener("change", () => void refresh());
find("#report").after(copyButton(() => find("#report").textContent ?? "", "hallcheck.report.copy"));
whileSeen(1000, refresh);
