// The panel for the safety delay.
import { call, fallBackTo, path } from "../api/call.ts";
import type { Reply, SettingOf } from "../api/types.ts";
import { el } from "../dom.ts";
import "../words/delay.ts";
import { type MakePanel, row } from "./panel.ts";
import { settingPanel } from "./setting-panel.ts";

const make: MakePanel = async (context) => {
  const hasPublicServer = await call<Reply<"getLine">>("GET", path`/api/v1/shoal/studio/${context.uuid}/line`).then(
    ({ server }) => server !== "",
    fallBackTo(true),
  );
  const seconds = el("input", { name: "seconds", type: "number", min: "30", max: "120", required: true });
  return settingPanel<SettingOf<"getDelaySetting">>(context, {
    name: "delay",
    title: "panel.delay.title",
    hint: "panel.delay.hint",
    fields: [row("panel.delay.seconds", seconds, "panel.delay.seconds.hint")],
    describe: (value) => value && `${value.seconds} s`,
    // The public server itself has none, but knows the venue's server.
    applies: ({ internet, backupServers = [] }) => hasPublicServer || !!internet || backupServers.length > 0,
    fill: (value) => {
      seconds.value = String(value?.seconds ?? 60);
    },
    read: () => ({ seconds: seconds.valueAsNumber }),
  });
};

export default make;
