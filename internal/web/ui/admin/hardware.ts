// A server's sensors and, on an appliance, its clock, network and power.

import { type Board, getBoard, logsUrl, type PowerAction, power } from "../api/board.ts";
import { clockButton } from "../board/clock.ts";
import { clockFigures, healthFigures, showFigures, systemFigures } from "../board/figures.ts";
import { startNetwork } from "../board/network.ts";
import { button } from "../buttons.ts";
import { confirmed } from "../confirm.ts";
import { find } from "../dom.ts";
import { checkDownload } from "../download.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { count, number, plural, say, t, time } from "../i18n.ts";
import { showNodeTabs } from "./nodetabs.ts";
import { summarize } from "./summary.ts";
import "../words/board.ts";
import { whileSeen } from "../pages/common.ts";

const refreshInterval = 5000; // ms

const node = new URLSearchParams(location.search).get("node") ?? "";
const powerResult = find("#power-result");
let board: Board | undefined;
/** The node's name, if it is one of several. */
let nodeName = "";
let network: ReturnType<typeof startNetwork> | undefined;
/** Set from a reboot or shutdown until the board is up again. */
let stopping: { uptime: number } | undefined;

async function refresh(): Promise<void> {
  try {
    board = await getBoard(node);
  } catch (e) {
    if (!stopping) showFailure(find("#board-failure"), e, () => void refresh());
    return;
  }
  showFailure(find("#board-failure"), undefined);
  if (stopping && board.uptime < stopping.uptime) {
    stopping = undefined;
    say(powerResult, "board.restarted");
  }
  show(board);
  if (!board.appliance || board.helperError) return;
  if (network) await (await network)();
  else network = startNetwork(node);
}

function show(b: Board): void {
  find("#board").hidden = false;
  find("#undervoltage").hidden = !b.undervoltage;
  find("#hot").hidden = !b.throttled || b.undervoltage === true;
  find("#helper-error").hidden = b.helperError === "";
  showFigures(find("#health"), healthFigures(b));
  showFigures(find("#clock"), clockFigures(b));
  showFigures(find("#system"), systemFigures(b));
  const isStrained = Boolean(b.undervoltage || b.throttled);
  summarize(
    "#health",
    () => [
      b.temperature === null ? t("summary.noSensor") : t("board.celsius", { n: number(b.temperature) }),
      isStrained && t("summary.problem"),
    ],
    isStrained,
  );
  summarize("#clock", () => [
    time(new Date(b.time)),
    b.synchronized !== null && t(b.synchronized ? "board.clock.synchronized" : "board.clock.unsynchronized"),
  ]);
  summarize("#system", () => [b.model || b.system, b.version]);
  const controllable = b.appliance && b.helperError === "";
  find("#clock-actions").hidden = !controllable || b.synchronized === true;
  find("#maintenance").hidden = !controllable;
  find("#streams").hidden = b.streams === 0;
  count(find("#streams"), "board.streams", b.streams);
  find("#uploads").hidden = !b.uploads;
  count(find("#uploads"), "board.uploads", b.uploads ?? 0);
}

function powerButton(action: PowerAction): HTMLElement {
  const element = button(`board.${action}`, "danger", powerResult, async () => {
    const { streams, uploads = 0 } = await getBoard(node); // a stream may have started since the last refresh
    const warning = [
      streams > 0 && t(plural("board.streams", streams), { n: number(streams) }),
      uploads > 0 && action === "shutdown" && t(plural("board.uploads", uploads), { n: number(uploads) }),
    ]
      .filter(Boolean)
      .join(" ");
    const args = { warning, name: nodeName || t("board.this") };
    if (
      !(await confirmed({ title: `board.${action}.title`, text: `board.${action}.text`, args, yes: `board.${action}` }))
    )
      return;
    await power(node, action, warning !== "");
    stopping = { uptime: board?.uptime ?? 0 };
    powerResult.className = "outcome good";
    say(powerResult, `board.${action}.done`);
  });
  element.id = action;
  return element;
}

checkDownload(find("#logs")).href = logsUrl(node);
find("#logs").after(powerButton("reboot"), powerButton("shutdown"));
find("#clock-actions").append(
  clockButton(node, find("#clock-result"), () => {
    document.querySelector("#clock-notice")?.remove();
    void refresh();
  }),
);
document.addEventListener("shoal:language", () => void refresh());
showNodeTabs(find("#board-nodes"), node).then(
  (name) => (nodeName = name),
  reportOutage, // the selected board works without the list
);
whileSeen(refreshInterval, refresh);
